/* SPDX-License-Identifier: Apache-2.0
 * The write-ahead log of the node's database: checkpoints on a thread, and reserved space. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/container/db.h"
#include "agent/container/wal.h"
#include "common/io/remove.h"

static struct {
    uv_loop_t loop;
    char dir[64], path[96];
    sqlite3 *sql;
    struct wal *wal;
    struct sw_err err;
} t;

static void run(const char *text)
{
    assert_int_equal(sqlite3_exec(t.sql, text, NULL, NULL, NULL), SQLITE_OK);
}

static void open_db(void)
{
    assert_int_equal(node_db_open(&t.sql, t.path, &t.err), 0);
    run("CREATE TABLE IF NOT EXISTS t(b BLOB)");
    t.wal = wal_new(t.sql, &t.loop, NULL);
}

static void close_db(void)
{
    wal_free(t.wal);
    node_db_close(t.sql);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
}

static int setup(void **state)
{
    (void)state;
    (void)snprintf(t.dir, sizeof(t.dir), "/tmp/swarm-wal-XXXXXX");
    assert_non_null(mkdtemp(t.dir));
    (void)snprintf(t.path, sizeof(t.path), "%s/worker.db", t.dir);
    assert_int_equal(uv_loop_init(&t.loop), 0);
    open_db();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    close_db();
    assert_int_equal(uv_loop_close(&t.loop), 0);
    return sw_remove_tree(t.dir, &t.err);
}

static struct stat stat_of(const char *suffix)
{
    char path[128];
    struct stat st = { .st_size = -1 };

    (void)snprintf(path, sizeof(path), "%s%s", t.path, suffix);
    (void)stat(path, &st);
    return st;
}

static void add_rows(int n)
{
    for (int i = 0; i < n; i++)
        run("INSERT INTO t VALUES(zeroblob(100000))");
}

static int count_rows(void)
{
    sqlite3_stmt *s = NULL;
    int n;

    assert_int_equal(sqlite3_prepare_v2(t.sql, "SELECT count(*) FROM t", -1, &s, NULL), SQLITE_OK);
    assert_int_equal(sqlite3_step(s), SQLITE_ROW);
    n = sqlite3_column_int(s, 0);
    (void)sqlite3_finalize(s);
    return n;
}

static void log_is_reused_after_a_checkpoint(void **state)
{
    (void)state;
    for (int i = 0; i < 100; i++) { /* 10 MB */
        add_rows(1);
        (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    }
    assert_in_range(stat_of("-wal").st_size, 3000000, 4 << 20);
    assert_true(stat_of("").st_size > 7000000);
    assert_int_equal(stat_of("-shm").st_size, -1);
}

static void commits_and_closing_do_not_wait_for_a_checkpoint(void **state)
{
    (void)state;
    add_rows(80); /* the loop does not run, so the checkpoint stays in progress */
    close_db();
    open_db();
    assert_int_equal(count_rows(), 80);
}

static void reserved_space_is_kept_over_a_restart(void **state)
{
    (void)state;
    if (stat_of("-wal").st_blocks * 512 < 4 << 20)
        skip(); /* the file system of /tmp cannot preallocate */
    close_db();
    assert_true(stat_of("-wal").st_blocks * 512 >= 4 << 20);
    open_db();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(log_is_reused_after_a_checkpoint, setup, teardown),
        cmocka_unit_test_setup_teardown(commits_and_closing_do_not_wait_for_a_checkpoint, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(reserved_space_is_kept_over_a_restart, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

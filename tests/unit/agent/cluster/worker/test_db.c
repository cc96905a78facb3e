/* SPDX-License-Identifier: Apache-2.0
 * The local file of a node: whose it is, and what one bad row spoils. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/base/problem/problem.h"
#include "agent/cluster/worker/db.h"
#include "common/io/remove.h"
#include "proto/pb.h"

struct fixture {
    char dir[64];
    char path[96];
    sqlite3 *file;
    struct db db;
    struct sw_err err;
    unsigned seen;
    char ids[8][16];
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));

    assert_non_null(f);
    (void)snprintf(f->dir, sizeof(f->dir), "/tmp/swarm-worker-db-XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    assert_int_equal(chmod(f->dir, 0755), 0);
    (void)snprintf(f->path, sizeof(f->path), "%s/worker.db", f->dir);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    db_close(&f->db);
    node_db_close(f->file);
    assert_int_equal(sw_remove_tree(f->dir, &f->err), 0);
    free(f);
    return 0;
}

static void open_db(struct fixture *f)
{
    assert_int_equal(node_db_open(&f->file, f->path, &f->err), 0);
    assert_int_equal(db_open(&f->db, f->file, &f->err), 0);
}

static void put(struct fixture *f, uint64_t key, const char *container)
{
    Swarm__V1__AssignedTask t = SWARM__V1__ASSIGNED_TASK__INIT;
    Swarm__V1__TaskStatus s = SWARM__V1__TASK_STATUS__INIT;
    char id[16];

    (void)snprintf(id, sizeof(id), "task%d", (int)key);
    t.key = key;
    t.id = id;
    s.state = SWARM__V1__TASK_STATE__TASK_RUNNING;
    assert_int_equal(db_put(&f->db, &t), 0);
    assert_int_equal(db_status(&f->db, key, &s), 0);
    assert_int_equal(db_container(&f->db, key, container, "image"), 0);
}

static void visit(void *arg, Swarm__V1__AssignedTask *t, Swarm__V1__TaskStatus *s,
                  const char *container_id, const char *image_id)
{
    struct fixture *f = arg;

    assert_string_equal(image_id, "image");
    assert_int_equal(s->state, SWARM__V1__TASK_STATE__TASK_RUNNING);
    (void)snprintf(f->ids[f->seen++], sizeof(f->ids[0]), "%s %s", t->id, container_id);
    pb_free(t);
    pb_free(s);
}

static mode_t mode_of(const struct fixture *f, const char *suffix)
{
    char path[128];
    struct stat st;

    (void)snprintf(path, sizeof(path), "%s%s", f->path, suffix);
    assert_int_equal(stat(path, &st), 0);
    return st.st_mode & 0777;
}

static void rows_survive_a_restart(void **state)
{
    struct fixture *f = *state;

    open_db(f);
    put(f, 1, "one");
    put(f, 2, "two");
    put(f, 3, "three");
    assert_int_equal(db_erase(&f->db, 2), 0);
    db_close(&f->db);
    node_db_close(f->file);
    open_db(f);
    assert_int_equal(db_each(&f->db, visit, f, &f->err), 0);
    assert_int_equal(f->seen, 2);
    assert_string_equal(f->ids[0], "task1 one");
    assert_string_equal(f->ids[1], "task3 three");
}

/* A full disk may have taken the one and have room for the other. */
static void a_container_without_its_task_is_not_kept(void **state)
{
    struct fixture *f = *state;

    open_db(f);
    assert_true(db_container(&f->db, 1, "one", "image") < 0);
}

static void nobody_else_may_read_it(void **state)
{
    struct fixture *f = *state;

    (void)umask(022);
    open_db(f);
    put(f, 1, "one");
    assert_int_equal(mode_of(f, ""), 0600);
    assert_int_equal(mode_of(f, "-wal"), 0600);
}

static void one_bad_row_hides_no_other_and_is_told(void **state)
{
    struct fixture *f = *state;

    open_db(f);
    put(f, 1, "one");
    put(f, 2, "two");
    put(f, 3, "three");
    assert_int_equal(sqlite3_exec(f->file,
                                  "UPDATE tasks SET assigned = x'ffff' WHERE key = 1;"
                                  "UPDATE tasks SET status = x'ffff' WHERE key = 2",
                                  NULL, NULL, NULL),
                     SQLITE_OK);
    assert_int_equal(db_each(&f->db, visit, f, &f->err), SW_E_CORRUPT);
    assert_int_equal(f->seen, 1);
    assert_string_equal(f->ids[0], "task3 three");
    assert_non_null(strstr(f->err.msg, "2 unreadable rows"));
}

static void failed_write_is_a_node_problem_until_a_write_succeeds(void **state)
{
    Swarm__V1__AssignedTask t = SWARM__V1__ASSIGNED_TASK__INIT;
    struct fixture *f = *state;

    open_db(f);
    put(f, 1, "one");
    assert_false(problem_is_set("database", 0));
    assert_int_equal(sqlite3_exec(f->file, "PRAGMA query_only=1", NULL, NULL, NULL), SQLITE_OK);
    t.key = 2;
    assert_true(db_put(&f->db, &t) < 0);
    node_db_recheck(f->file);
    assert_true(problem_is_set("database", 0));
    assert_int_equal(sqlite3_exec(f->file, "PRAGMA query_only=0", NULL, NULL, NULL), SQLITE_OK);
    node_db_recheck(f->file);
    assert_false(problem_is_set("database", 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(rows_survive_a_restart, setup, teardown),
        cmocka_unit_test_setup_teardown(a_container_without_its_task_is_not_kept, setup, teardown),
        cmocka_unit_test_setup_teardown(failed_write_is_a_node_problem_until_a_write_succeeds,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(nobody_else_may_read_it, setup, teardown),
        cmocka_unit_test_setup_teardown(one_bad_row_hides_no_other_and_is_told, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 * The directories of containers, and the lookups that work before adoption is complete. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/cluster/worker/db.h"
#include "agent/cluster/worker/worker.h"
#include "agent/daemon/upgrade/upgrade.h"
#include "common/io/file.h"
#include "common/io/remove.h"

#define NOBODY 65534

struct fixture {
    char dir[64];
    uv_loop_t loop;
    struct ctr_table *ctr_table;
    struct worker *worker;
    struct sw_err err;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));

    assert_non_null(f);
    (void)umask(022);
    (void)snprintf(f->dir, sizeof(f->dir), "/tmp/swarm-worker-XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    assert_int_equal(chmod(f->dir, 0711), 0); /* as /var/lib/swarm */
    assert_int_equal(uv_loop_init(&f->loop), 0);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    worker_free(f->worker);
    ctr_table_free(f->ctr_table);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    assert_int_equal(sw_remove_tree(f->dir, &f->err), 0);
    free(f);
    return 0;
}

static void open_worker(struct fixture *f)
{
    const struct ctr_table_options b = { .loop = &f->loop,
                                         .data_dir = f->dir,
                                         .hostname = "node1" };
    struct worker_options o = { .loop = &f->loop, .hostname = "node1" };
    const struct upgrade_node node = { .hostname = "node1", .state_dir = f->dir };

    assert_int_equal(upgrade_migrate(&node, &f->err), 0);
    assert_int_equal(ctr_table_new(&f->ctr_table, &b, &f->err), 0);
    o.ctr_table = f->ctr_table;
    assert_int_equal(worker_new(&f->worker, &o, &f->err), 0);
}

static bool nobody_reaches(const char *path)
{
    int status = 0;
    pid_t pid = fork();

    if (pid == 0)
        _exit(setgid(NOBODY) < 0 || setuid(NOBODY) < 0 ? 2 : access(path, F_OK) == 0);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) < 2);
    return WEXITSTATUS(status) == 1;
}

/* A container may leave a program there that runs as root for whoever starts it (CVE-2021-41091).
 */
static void local_users_do_not_reach_what_containers_write(void **state)
{
    struct fixture *f = *state;
    static const char *const places[] = { "volumes/data/_data", "containers/c0ffee/upper" };
    char path[128];

    if (geteuid() != 0)
        skip();                      /* to become somebody else */
    for (size_t i = 0; i < 2; i++) { /* as an earlier version left them */
        (void)snprintf(path, sizeof(path), "%s/%s", f->dir, places[i]);
        assert_int_equal(sw_dir_make(path, 0755, &f->err), 0);
        assert_true(nobody_reaches(path));
    }
    open_worker(f);
    for (size_t i = 0; i < 2; i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", f->dir, places[i]);
        assert_false(nobody_reaches(path));
    }
}

static void on_started(void *arg)
{
    (void)arg;
}

/* Requests are served before the containers of before are found again. */
static void an_image_is_in_use_while_its_container_is_looked_for(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__AssignedTask t = SWARM__V1__ASSIGNED_TASK__INIT;
    char path[128];
    bool running = false;
    sqlite3 *file;
    struct db db;

    (void)snprintf(path, sizeof(path), "%s/worker.db", f->dir);
    assert_int_equal(node_db_open(&file, path, &f->err), 0);
    assert_int_equal(db_open(&db, file, &f->err), 0);
    t.key = 7;
    assert_int_equal(db_put(&db, &t), 0);
    assert_int_equal(db_container(&db, t.key, "c0ffee", "sha256:1"), 0);
    db_close(&db);
    node_db_close(file);
    open_worker(f);
    worker_start(f->worker, on_started, f);
    assert_null(ctr_table_image_user(f->ctr_table, "sha256:2", &running));
    assert_string_equal(ctr_table_image_user(f->ctr_table, "sha256:1", &running), "c0ffee");
    assert_true(running);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(local_users_do_not_reach_what_containers_write),
        T(an_image_is_in_use_while_its_container_is_looked_for),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

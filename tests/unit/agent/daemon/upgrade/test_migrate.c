/* SPDX-License-Identifier: Apache-2.0
 * The migration of a node's state directory. test_adoption.c has the adoption of its results. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/cluster/worker/db.h"
#include "agent/container/record.h"
#include "agent/daemon/upgrade/upgrade.h"
#include "common/base/buf.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "proto/pb.h"

#define CRASHED   3 /* exit status */
#define CONVERTED "c1:node1,sha256:c1,32769 c2:node1,sha256:c2,32770 "

static struct {
    char dir[64];
    unsigned steps_left; /* changes of the disk until the process exits; 0: no limit */
    unsigned room;       /* writes of SQLite until the disk is full */
    unsigned writes;     /* of SQLite */
    ssize_t (*pwrite)(int, const void *, size_t, off_t);
    struct sw_err err;
} t;

static void step(void)
{
    if (t.steps_left > 0 && --t.steps_left == 0)
        _exit(CRASHED);
}

__typeof__(chmod) __wrap_chmod, __real_chmod;
int __wrap_chmod(const char *path, mode_t mode)
{
    step();
    return __real_chmod(path, mode);
}

__typeof__(unlinkat) __wrap_unlinkat, __real_unlinkat;
int __wrap_unlinkat(int dir, const char *path, int flags)
{
    step();
    return __real_unlinkat(dir, path, flags);
}

__typeof__(rmdir) __wrap_rmdir, __real_rmdir;
int __wrap_rmdir(const char *path)
{
    step();
    return __real_rmdir(path);
}

static ssize_t sqlite_write(int fd, const void *data, size_t len, off_t at)
{
    step();
    if (t.writes++ < t.room)
        return t.pwrite(fd, data, len, at);
    errno = ENOSPC;
    return -1;
}

static int intercept_sqlite(void **state)
{
    sqlite3_vfs *vfs = sqlite3_vfs_find(NODE_DB_VFS);
    const char *name = vfs->xGetSystemCall(vfs, "pwrite64") != NULL ? "pwrite64" : "pwrite";

    (void)state;
    t.pwrite = (__typeof__(t.pwrite))vfs->xGetSystemCall(vfs, name);
    return vfs->xSetSystemCall(vfs, name, (sqlite3_syscall_ptr)sqlite_write);
}

static int setup(void **state)
{
    (void)state;
    (void)snprintf(t.dir, sizeof(t.dir), "/tmp/swarm-migrate-XXXXXX");
    t.room = UINT32_MAX;
    return mkdtemp(t.dir) != NULL ? chdir(t.dir) : -1;
}

static int teardown(void **state)
{
    (void)state;
    return chdir("/") < 0 ? -1 : sw_remove_tree(t.dir, &t.err);
}

static int migrate(void)
{
    return upgrade_migrate(&(struct upgrade_node){ .hostname = "node1", .state_dir = t.dir },
                           &t.err);
}

static void add_task(struct db *db, uint64_t key, const char *container)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__AssignedTask *task = pb_new(&swarm__v1__assigned_task__descriptor);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__TaskStatus *status = pb_new(&swarm__v1__task_status__descriptor);
    char image[32];

    task->key = key;
    task->spec = pb_new(&swarm__v1__task_spec__descriptor);
    task->spec->container = pb_new(&swarm__v1__container_spec__descriptor);
    pb_set_string(&task->spec->container->hostname, "{{.Node.Hostname}}");
    pb_add(&status->n_host_ports, &status->host_ports, pb_new(&swarm__v1__port_config__descriptor));
    status->host_ports[0]->published = 32768 + (uint32_t)key;
    (void)snprintf(image, sizeof(image), "sha256:%s", container);
    assert_int_equal(db_put(db, task), 0);
    assert_int_equal(db_status(db, key, status), 0);
    assert_int_equal(db_container(db, key, container, image), 0);
}

/* A state directory with every old form. */
static void write_old_state(void)
{
    static const char *const dirs[] = { "containers", "volumes", "snapshot", "snapshot/manifests" };
    sqlite3 *sql;
    struct db db;

    assert_int_equal(teardown(NULL) + setup(NULL), 0);
    for (size_t i = 0; i < sizeof(dirs) / sizeof(dirs[0]); i++)
        assert_int_equal(mkdir(dirs[i], 0700) + chmod(dirs[i], 0755), 0);
    assert_int_equal(sw_file_write("snapshot/manifests/1", "hook", 4, 0600, &t.err), 0);
    assert_int_equal(sw_file_write("snapshot/manifests/2", "hook", 4, 0600, &t.err), 0);
    assert_int_equal(sw_file_write("snapshot/catalog", "kept", 4, 0600, &t.err), 0);
    assert_int_equal(node_db_open(&sql, "worker.db", &t.err), 0);
    assert_int_equal(db_open(&db, sql, &t.err), 0);
    add_task(&db, 1, "c1");
    add_task(&db, 2, "c2");
    add_task(&db, 3, "");
    db_close(&db);
    (void)sqlite3_db_config(sql, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL); /* swarmd was killed */
    node_db_close(sql);
    assert_int_equal(chmod("worker.db", 0644) + chmod("worker.db-wal", 0644), 0);
}

static void print_record(void *arg, const char *id, Swarm__V1__ContainerRecord *r)
{
    assert_string_equal(r->spec->owner, "task");
    assert_int_equal(r->n_ports, 1);
    sw_buf_printf(arg, "%s:%s,%s,%u ", id, r->spec->container->hostname, r->image,
                  r->ports[0]->published);
    pb_free(r);
}

static mode_t mode_of(const char *path)
{
    struct stat st;

    assert_int_equal(stat(path, &st), 0);
    return st.st_mode & 07777;
}

static void execute(const char *statement)
{
    sqlite3 *sql;

    assert_int_equal(node_db_open(&sql, "worker.db", &t.err), 0);
    assert_int_equal(sqlite3_exec(sql, statement, NULL, NULL, NULL), SQLITE_OK);
    node_db_close(sql);
}

static void expect_converted(void)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct records records;
    sqlite3 *sql;

    assert_int_equal(mode_of("containers"), 0700);
    assert_int_equal(mode_of("volumes"), 0700);
    assert_int_equal(mode_of("worker.db"), 0600);
    assert_int_equal(mode_of("worker.db-wal"), 0600);
    assert_int_equal(access("snapshot/manifests", F_OK), -1);
    assert_int_equal(access("snapshot/catalog", F_OK), 0);
    assert_int_equal(node_db_open(&sql, "worker.db", &t.err), 0);
    assert_int_equal(records_open(&records, sql, &t.err), 0);
    assert_int_equal(records_each(&records, print_record, &text, &t.err), 0);
    records_close(&records);
    node_db_close(sql);
    assert_string_equal(sw_buf_str(&text), CONVERTED);
}

static void new_state_directory_stays_empty(void **state)
{
    (void)state;
    assert_int_equal(migrate(), 0);
    assert_int_equal(rmdir(t.dir), 0);
}

static void second_migration_writes_nothing_to_the_database(void **state)
{
    (void)state;
    write_old_state();
    assert_int_equal(migrate(), 0);
    t.writes = 0;
    assert_int_equal(migrate(), 0);
    assert_int_equal(t.writes, 0);
    expect_converted();
}

static void migration_continues_after_a_crash_at_every_write(void **state)
{
    unsigned nth = 0;
    int status;

    (void)state;
    do {
        pid_t child;

        write_old_state();
        nth++;
        child = fork();
        if (child == 0) {
            t.steps_left = nth;
            _exit(migrate() < 0);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(migrate(), 0);
        expect_converted();
    } while (WIFEXITED(status) && WEXITSTATUS(status) == CRASHED && nth < 100);
    assert_int_equal(status, 0);
    assert_true(nth > 5 + 3 + 4); /* modes, files, and two pages with their headers */
}

static void migration_continues_after_a_full_disk(void **state)
{
    unsigned room = 0;
    bool was_full;
    int r;

    (void)state;
    do {
        write_old_state();
        t.writes = 0;
        t.room = room++;
        r = migrate();
        was_full = t.writes > t.room;
        assert_int_equal(r, was_full ? SW_E_CORRUPT : 0);
        t.room = UINT32_MAX;
        assert_int_equal(migrate(), 0);
        expect_converted();
    } while (was_full && room < 100);
    assert_true(!was_full && room > 4);
}

static void only_an_unreadable_record_is_replaced(void **state)
{
    (void)state;
    write_old_state();
    assert_int_equal(migrate(), 0);
    execute("UPDATE containers SET record = x'ffff' WHERE id = 'c1';"
            "UPDATE tasks SET image = 'other' WHERE container = 'c2'");
    t.room = 0; /* a full disk only postpones it */
    assert_int_equal(migrate(), 0);
    t.room = UINT32_MAX;
    assert_int_equal(migrate(), 0);
    expect_converted();
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(new_state_directory_stays_empty),
        TEST(second_migration_writes_nothing_to_the_database),
        TEST(migration_continues_after_a_crash_at_every_write),
        TEST(migration_continues_after_a_full_disk),
        TEST(only_an_unreadable_record_is_replaced),
    };

    return cmocka_run_group_tests(tests, intercept_sqlite, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 * Container records survive reopening the database, and an unreadable record does not hide the
 * others. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/container/record.h"
#include "common/io/remove.h"
#include "proto/pb.h"

#define TEXT(s) ((char[]){ s })

struct fixture {
    char dir[64];
    char path[96];
    sqlite3 *file;
    struct records r;
    struct sw_err err;
    char seen[128]; /* "one:web, " */
};

static void open_records(struct fixture *f)
{
    assert_int_equal(node_db_open(&f->file, f->path, &f->err), 0);
    assert_int_equal(records_open(&f->r, f->file, &f->err), 0);
}

static void close_records(struct fixture *f)
{
    records_close(&f->r);
    node_db_close(f->file);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));

    assert_non_null(f);
    (void)snprintf(f->dir, sizeof(f->dir), "/tmp/swarm-record-XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    (void)snprintf(f->path, sizeof(f->path), "%s/worker.db", f->dir);
    open_records(f);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    close_records(f);
    assert_int_equal(sw_remove_tree(f->dir, &f->err), 0);
    free(f);
    return 0;
}

static void put(struct fixture *f, const char *id, char *name)
{
    Swarm__V1__ContainerRecord r = SWARM__V1__CONTAINER_RECORD__INIT;
    Swarm__V1__ContainerConfig s = SWARM__V1__CONTAINER_CONFIG__INIT;
    Swarm__V1__ContainerSpec c = SWARM__V1__CONTAINER_SPEC__INIT;

    r.spec = &s;
    s.container = &c;
    s.name = name;
    assert_int_equal(records_put(&f->r, id, &r), 0);
}

static void visit(void *arg, const char *id, Swarm__V1__ContainerRecord *record)
{
    struct fixture *f = arg;
    size_t n = strlen(f->seen);

    (void)snprintf(f->seen + n, sizeof(f->seen) - n, "%s:%s, ", id, record->spec->name);
    pb_free(record);
}

static void latest_record_of_each_container_is_kept(void **state)
{
    struct fixture *f = *state;

    put(f, "a", TEXT("web"));
    put(f, "b", TEXT("db"));
    put(f, "c", TEXT("gone"));
    put(f, "a", TEXT("shop"));
    assert_int_equal(records_erase(&f->r, "c"), 0);
    close_records(f);
    open_records(f);
    assert_int_equal(records_each(&f->r, visit, f, &f->err), 0);
    assert_string_equal(f->seen, "a:shop, b:db, ");
}

static void unreadable_record_is_reported_and_the_others_are_read(void **state)
{
    struct fixture *f = *state;

    put(f, "a", TEXT("web"));
    put(f, "b", TEXT("db"));
    put(f, "c", TEXT("log"));
    assert_int_equal(sqlite3_exec(f->file,
                                  "UPDATE containers SET record = x'ffff' WHERE id = 'a';"
                                  "UPDATE containers SET record = x'' WHERE id = 'b'",
                                  NULL, NULL, NULL),
                     SQLITE_OK);
    assert_int_equal(records_each(&f->r, visit, f, &f->err), SW_E_CORRUPT);
    assert_string_equal(f->seen, "c:log, ");
    assert_string_equal(f->err.msg, "2 containers can't be read");
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(latest_record_of_each_container_is_kept),
        T(unreadable_record_is_reported_and_the_others_are_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

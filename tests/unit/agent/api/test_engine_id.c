/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/api/engine_id.h"
#include "agent/image/disk.h"
#include "common/io/file.h"

static char dir[64];

static int setup(void **state)
{
    (void)state;
    strcpy(dir, "/tmp/swarm-test-id-XXXXXX");
    return mkdtemp(dir) != NULL ? 0 : -1;
}

static int teardown(void **state)
{
    struct sw_err err;

    (void)state;
    return disk_remove_tree(dir, &err);
}

static void id_survives_a_restart(void **state)
{
    char first[SW_ID_CHARS + 1];
    char second[SW_ID_CHARS + 1];
    struct sw_id id;

    (void)state;
    engine_id(dir, first);
    engine_id(dir, second);
    assert_true(sw_id_parse(first, &id));
    assert_string_equal(first, second);
}

static void invalid_id_file_is_replaced(void **state)
{
    char path[96];
    char first[SW_ID_CHARS + 1];
    char second[SW_ID_CHARS + 1];
    struct sw_id id;
    struct sw_err err;

    (void)state;
    (void)snprintf(path, sizeof(path), "%s/engine-id", dir);
    assert_int_equal(sw_file_write(path, "cut", 3, 0644, &err), 0);
    engine_id(dir, first);
    engine_id(dir, second);
    assert_true(sw_id_parse(first, &id));
    assert_string_equal(first, second);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(id_survives_a_restart, setup, teardown),
        cmocka_unit_test_setup_teardown(invalid_id_file_is_replaced, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/cluster/member/files.h"
#include "agent/cluster/member/left/kept_state.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/file.h"

static char dir[64];
static struct sw_err err;

static const char *in_dir(const char *name)
{
    static char path[160];

    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    return path;
}

static bool exists(const char *name)
{
    return access(in_dir(name), F_OK) == 0;
}

static void put(const char *name, const char *text)
{
    assert_int_equal(sw_file_write(in_dir(name), text, strlen(text), 0600, &err), 0);
}

static void leave_at(int64_t seconds)
{
    SW_CLEANUP(sw_free_ptr) char *kept = NULL;

    assert_int_equal(mkdir(in_dir("manager"), 0700), 0);
    assert_int_equal(mkdir(in_dir("manager/raft"), 0700), 0);
    put("manager/raft/reserve", "");
    put("identity.pb", "sealed");
    put("node.pb", "node");
    assert_int_equal(kept_state_begin(dir, seconds * SW_NS_PER_S, &kept, &err), 0);
    put("identity.pb", "not sealed any more");
    assert_int_equal(kept_state_finish(dir, kept, &err), 0);
}

static int setup(void **state)
{
    (void)state;
    (void)snprintf(dir, sizeof(dir), "/tmp/swarm-kept-state-XXXXXX");
    return mkdtemp(dir) == NULL;
}

static int teardown(void **state)
{
    (void)state;
    return member_remove_tree(dir);
}

static void files_are_kept_as_they_were_and_only_for_root(void **state)
{
    struct stat st;

    (void)state;
    leave_at(1);
    assert_false(exists("manager"));
    assert_true(exists("left/19700101T000001Z/manager/raft"));
    assert_false(exists("left/19700101T000001Z/manager/raft/reserve"));
    assert_int_equal(stat(in_dir("left/19700101T000001Z/identity.pb"), &st), 0);
    assert_int_equal(st.st_size, strlen("sealed"));
    assert_int_equal(stat(in_dir("left"), &st), 0);
    assert_int_equal(st.st_mode & 0777, 0700);
}

static void three_states_are_kept_even_if_the_clock_goes_back(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++)
        leave_at(5);
    assert_int_equal(mkdir(in_dir("left/mine"), 0700), 0);
    leave_at(1);
    assert_false(exists("left/19700101T000005Z"));
    assert_true(exists("left/19700101T000006Z") && exists("left/19700101T000007Z"));
    assert_true(exists("left/19700101T000001Z") && exists("left/mine"));
}

static void failure_leaves_no_keys_behind(void **state)
{
    SW_CLEANUP(sw_free_ptr) char *kept = NULL;

    (void)state;
    put("identity.pb", "sealed");
    put("node.pb", "node");
    assert_int_equal(kept_state_begin(dir, 0, &kept, &err), 0);
    assert_int_equal(kept_state_finish(dir, kept, &err), -ENOENT);
    assert_false(exists("left/19700101T000000Z"));
}

static void state_that_cannot_be_moved_stays_with_its_keys(void **state)
{
    SW_CLEANUP(sw_free_ptr) char *kept = NULL;

    (void)state;
    assert_int_equal(mkdir(in_dir("manager"), 0700), 0);
    put("identity.pb", "sealed");
    put("node.pb", "node");
    assert_int_equal(kept_state_begin(dir, 0, &kept, &err), 0);
    put("left/19700101T000000Z/manager", "makes the rename fail");
    assert_int_equal(kept_state_finish(dir, kept, &err), -ENOTDIR);
    assert_true(exists("manager") && exists("left/19700101T000000Z/identity.pb"));
}

static void keys_are_renamed_if_no_directory_can_be_created(void **state)
{
    char *kept = NULL;

    (void)state;
    put("left", "not a directory");
    put("identity.pb", "sealed");
    assert_false(kept_state_keep_in_place(dir));
    assert_true(exists("identity.pb"));
    put("node.pb", "node");
    assert_true(kept_state_begin(dir, 0, &kept, &err) < 0);
    assert_true(kept_state_keep_in_place(dir));
    assert_true(exists("identity.left") && exists("node.left") && !exists("identity.pb"));
    kept_state_delete_in_place(dir);
    assert_false(exists("identity.left") || exists("node.left"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(files_are_kept_as_they_were_and_only_for_root, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(three_states_are_kept_even_if_the_clock_goes_back, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(failure_leaves_no_keys_behind, setup, teardown),
        cmocka_unit_test_setup_teardown(state_that_cannot_be_moved_stays_with_its_keys, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(keys_are_renamed_if_no_directory_can_be_created, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

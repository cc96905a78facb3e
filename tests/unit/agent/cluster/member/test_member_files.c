/* SPDX-License-Identifier: Apache-2.0
 * Tests for identity.pb and node.pb, which together make a node a member. */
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
#include "common/io/file.h"
#include "proto/pb.h"
#include "tests/unit/common/rpc/world.h"

static char dir[64];
static struct member_files files;

static const char *in_dir(const char *name)
{
    static char path[128];

    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    return path;
}

static int begin(void **state)
{
    (void)snprintf(dir, sizeof(dir), "/tmp/swarm-member-files-XXXXXX");
    assert_non_null(mkdtemp(dir));
    files = (struct member_files){ .dir = dir };
    return setup(state);
}

static int end(void **state)
{
    assert_int_equal(member_remove_tree(dir), 0);
    assert_int_not_equal(access(dir, F_OK), 0);
    return teardown(state);
}

static void saved_files_are_loaded_again(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__NodeFile n = SWARM__V1__NODE_FILE__INIT;
    Swarm__V1__NodeFile *node = NULL;
    struct sw_identity *id = NULL;

    assert_int_equal(member_files_load(&files, &id, &node, &f->w.err), MEMBER_FILES_ABSENT);
    n.node_key = 77;
    n.manager = true;
    assert_int_equal(member_files_save(&files, f->w.worker, &n, &f->w.err), 0);
    assert_int_equal(member_files_load(&files, &id, &node, &f->w.err), 0);
    assert_int_equal(node->node_key, 77);
    assert_true(node->manager);
    assert_memory_equal(&id->cert.node_id, &f->w.worker->cert.node_id, sizeof(id->cert.node_id));
    sw_identity_unref(id);
    pb_free(node);
    member_files_remove(&files);
    assert_int_equal(member_files_load(&files, &id, &node, &f->w.err), MEMBER_FILES_ABSENT);
}

static void identity_without_node_file_is_an_error(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__NodeFile n = SWARM__V1__NODE_FILE__INIT;
    Swarm__V1__NodeFile *node = NULL;
    struct sw_identity *id = NULL;

    assert_int_equal(member_files_save(&files, f->w.worker, &n, &f->w.err), 0);
    assert_int_equal(unlink(in_dir("node.pb")), 0);
    assert_int_equal(member_files_load(&files, &id, &node, &f->w.err), SW_E_CORRUPT);
    assert_non_null(strstr(f->w.err.msg, "node.pb is missing: leave the swarm and join again"));
    assert_null(id);
    assert_null(node);
}

static void sealed_identity_reveals_only_the_node_id(void **state)
{
    struct fixture *f = *state;
    const struct member_files sealed = { .dir = dir, .sealed = true, .key = { 9 } };
    Swarm__V1__NodeFile n = SWARM__V1__NODE_FILE__INIT;
    Swarm__V1__NodeFile *node = NULL;
    struct sw_identity *id = NULL;

    assert_int_equal(member_files_save(&sealed, f->w.worker, &n, &f->w.err), 0);
    assert_int_equal(member_files_load(&files, &id, &node, &f->w.err), 0);
    assert_null(id);
    assert_true(files.sealed);
    assert_true(sw_id_equal(&files.node_id, &f->w.worker->cert.node_id));
    assert_int_equal(member_files_save(&files, NULL, node, &f->w.err), 0);
    assert_int_equal(member_files_unseal(&files, &id, &f->w.err), SW_E_CORRUPT);
    assert_int_equal(member_files_unseal(&sealed, &id, &f->w.err), 0);
    assert_memory_equal(&id->sign, &f->w.worker->sign, sizeof(id->sign));
    sw_identity_unref(id);
    pb_free(node);
}

/* Removing a manager's state must not remove the target of a symbolic link in it. */
static void symlink_is_removed_and_not_followed(void **state)
{
    char other[128];

    (void)state;
    (void)snprintf(other, sizeof(other), "%s", in_dir("other"));
    assert_int_equal(mkdir(other, 0700), 0);
    assert_int_equal(mkdir(in_dir("manager"), 0700), 0);
    assert_int_equal(symlink(other, in_dir("manager/link")), 0);
    assert_int_equal(member_remove_tree(in_dir("manager")), 0);
    assert_int_not_equal(access(in_dir("manager"), F_OK), 0);
    assert_int_equal(access(other, F_OK), 0);
    assert_int_equal(member_remove_tree(in_dir("manager")), 0); /* already gone */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(saved_files_are_loaded_again, begin, end),
        cmocka_unit_test_setup_teardown(identity_without_node_file_is_an_error, begin, end),
        cmocka_unit_test_setup_teardown(sealed_identity_reveals_only_the_node_id, begin, end),
        cmocka_unit_test_setup_teardown(symlink_is_removed_and_not_followed, begin, end),
    };

    return cmocka_run_group_tests_name("member_files", tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 * Tests for machine.pb, and for the proof that is made with its key. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "agent/cluster/member/files.h"
#include "agent/cluster/member/machine_identity.h"
#include "common/crypto/machine_proof.h"
#include "common/io/file.h"
#include "proto/pb.h"

#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)

static char dir[64];
static struct sw_err err;

static const char *in_dir(const char *name)
{
    static char path[128];

    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    return path;
}

static int setup(void **)
{
    strcpy(dir, "/tmp/swarm-machine-XXXXXX");
    return mkdtemp(dir) == nullptr;
}

static int teardown(void **)
{
    return member_remove_tree(dir);
}

/* As after a restart of swarmd. */
static struct machine_identity load(void)
{
    struct machine_identity id;

    machine_identity_init(&id, dir);
    assert_int_equal(machine_identity_load(&id, &err), 0);
    return id;
}

static void key_is_private_and_outlasts_a_leave_and_a_restart(void **)
{
    const struct machine_identity first = load();
    struct machine_identity second;
    struct stat st;

    member_files_remove(&(struct member_files){ .dir = dir });
    second = load();
    assert_memory_equal(second.key.public_key, first.key.public_key, SW_KEY_BYTES);
    assert_true(first.asserted_id != 0 && second.asserted_id == first.asserted_id);
    assert_int_equal(stat(in_dir("machine.pb"), &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
}

static void new_identity_is_the_spare_key_and_drops_the_number_of_2_0(void **)
{
    struct machine_identity id, before;

    assert_int_equal(sw_file_write(in_dir("machine-id"), "0123456789abcdef", 16, 0644, &err), 0);
    before = id = load();
    assert_true(id.asserted_id == 0x0123456789abcdef && !id.is_copy);
    assert_int_equal(machine_identity_renew(&id, &err), 0);
    id = load();
    assert_memory_equal(id.key.public_key, before.spare.public_key, SW_KEY_BYTES);
    assert_true(id.asserted_id != before.asserted_id && id.is_copy);
    assert_int_equal(machine_identity_note_member(&id, &err), 0);
    assert_false(load().is_copy);
}

static void damaged_file_is_replaced_only_by_a_member(void **)
{
    struct machine_identity id;

    assert_int_equal(sw_file_write(in_dir("machine.pb"), "\n\3abc", 5, 0600, &err), 0);
    machine_identity_init(&id, dir);
    assert_int_equal(machine_identity_load(&id, &err), SW_E_CORRUPT);
    assert_int_equal(machine_identity_load_as_member(&id, &err), 0);
    assert_memory_equal(load().key.public_key, id.key.public_key, SW_KEY_BYTES);
}

static void proof_holds_only_for_its_node_and_its_machine(void **)
{
    const struct machine_identity id = load();
    const uint8_t node[SW_KEY_BYTES] = { 1 }, other[SW_KEY_BYTES] = { 2 };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__MachineProof *proof = sw_machine_proof_new(&id.key, node);

    assert_true(sw_machine_proof_is_valid(proof, node));
    assert_false(sw_machine_proof_is_valid(proof, other));
    pb_set_bytes(&proof->key, id.spare.public_key, SW_KEY_BYTES);
    assert_false(sw_machine_proof_is_valid(proof, node));
    pb_set_bytes(&proof->key, id.key.public_key, SW_KEY_BYTES - 1);
    assert_false(sw_machine_proof_is_valid(proof, node));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(key_is_private_and_outlasts_a_leave_and_a_restart),
        T(new_identity_is_the_spare_key_and_drops_the_number_of_2_0),
        T(damaged_file_is_replaced_only_by_a_member),
        T(proof_holds_only_for_its_node_and_its_machine),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

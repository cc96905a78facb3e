/* SPDX-License-Identifier: Apache-2.0
 * Tests for the node's keys under autolock. They stay sealed when the manager fails, and they are
 * replaced if an old copy of the disk would reveal them, even if swarmd crashes in between. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/cluster/member/member_priv.h"
#include "proto/pb.h"
#include "tests/unit/common/rpc/world.h"

static struct member node;
static struct sw_err trouble;
static unsigned renewals;
static char dir[64];

void renew_now(struct member *m)
{
    (void)m;
    renewals++;
}

void renew_set_identity(struct member *m, struct sw_identity *id)
{
    m->identity = id;
}

bool member_active_belongs(const struct member *m)
{
    return m->state == MEMBER_IN;
}

void member_active_resume(void *arg)
{
    (void)arg;
}

void member_request_wait(struct member *m, member_answer *answer, void *arg)
{
    (void)m, (void)answer, (void)arg;
}

void member_request_end(struct member *m, const char *node_id, const struct sw_err *err)
{
    (void)m, (void)node_id, (void)err;
}

bool manager_process_is_locked(const struct manager_process *p)
{
    (void)p;
    return false;
}

const struct sw_err *manager_process_trouble(const struct manager_process *p)
{
    (void)p;
    return &trouble;
}

void manager_process_unlock(struct manager_process *p, const uint8_t key[SW_UNLOCK_KEY_BYTES])
{
    (void)p, (void)key;
}

static void crash(void)
{
    sw_identity_unref(node.identity);
    pb_free(node.node);
    node = (struct member){ .state = MEMBER_IN, .files.dir = dir };
    renewals = 0;
}

static void restart(void)
{
    crash();
    assert_int_equal(member_files_load(&node.files, &node.identity, &node.node, &trouble), 0);
}

/* Deliver a manager status. Each key is the given character repeated; 0 means no key. */
static void report_keys(char identity_key, char unlock_key)
{
    Swarm__V1__ManagerLocalStatus st = SWARM__V1__MANAGER_LOCAL_STATUS__INIT;
    uint8_t keys[2][SW_KEY_BYTES];

    memset(keys[0], identity_key, SW_KEY_BYTES);
    memset(keys[1], unlock_key, SW_KEY_BYTES);
    st.identity_key = (ProtobufCBinaryData){ identity_key != 0 ? SW_KEY_BYTES : 0, keys[0] };
    st.unlock_key = (ProtobufCBinaryData){ unlock_key != 0 ? SW_KEY_BYTES : 0, keys[1] };
    lock_on_open(&node, &st);
}

/* @unlock_key: the key with which the swarm is initialized; 0 for no autolock. */
static void init(struct fixture *f, char unlock_key)
{
    assert_non_null(mkdtemp(strcpy(dir, "/tmp/swarm-member-lock-XXXXXX")));
    crash();
    node.state = MEMBER_ENTERING;
    node.identity = sw_identity_ref(f->w.manager);
    node.node = pb_new(&swarm__v1__node_file__descriptor);
    report_keys('i', unlock_key);
    assert_int_equal(member_files_save(&node.files, node.identity, node.node, &trouble), 0);
    node.state = MEMBER_IN;
}

static int remove_all(void **state)
{
    crash();
    return member_remove_tree(dir) | teardown(state);
}

static void unencrypted_keys_are_replaced_even_after_a_crash(void **state)
{
    init(*state, 0);
    report_keys('i', 'a');
    assert_int_equal(renewals, 1);
    restart();
    assert_null(node.identity);
    report_keys('i', 'a');
    assert_int_equal(renewals, 1);
}

static void keys_are_replaced_after_a_missed_unlock_key_rotation(void **state)
{
    init(*state, 'a');
    restart();
    report_keys('i', 'a');
    assert_int_equal(renewals, 0);
    restart();
    report_keys('i', 'b');
    assert_int_equal(renewals, 1);
}

static void keys_are_replaced_after_demotion_and_promotion(void **state)
{
    init(*state, 'a');
    lock_on_erase(&node);
    report_keys('i', 'a');
    assert_int_equal(renewals, 1);
}

static void identity_stays_sealed_if_the_manager_cannot_read_its_keys(void **state)
{
    init(*state, 'a');
    report_keys(0, 0);
    restart();
    assert_null(node.identity);
    report_keys('i', 0); /* autolock is off */
    restart();
    assert_non_null(node.identity);
}

static void identity_is_resealed_for_a_rejoined_manager(void **state)
{
    init(*state, 'a');
    report_keys('i', 'a');
    report_keys(0, 0);
    report_keys('j', 'a');
    restart();
    report_keys('j', 'a');
    assert_non_null(node.identity);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, remove_all)
    const struct CMUnitTest tests[] = {
        TEST(unencrypted_keys_are_replaced_even_after_a_crash),
        TEST(keys_are_replaced_after_a_missed_unlock_key_rotation),
        TEST(keys_are_replaced_after_demotion_and_promotion),
        TEST(identity_stays_sealed_if_the_manager_cannot_read_its_keys),
        TEST(identity_is_resealed_for_a_rejoined_manager),
    };

    return cmocka_run_group_tests_name("member_lock", tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 * The node's keys under autolock: sealed whatever the manager's trouble, and replaced if a disk from
 * before opens them, wherever swarmd ends. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/member/member_priv.h"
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

int member_request_wait(struct member *m, member_answer *answer, void *arg, struct sw_err *err)
{
    (void)m, (void)answer, (void)arg, (void)err;
    return 0;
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

/* Each key is one letter over and over; 0: the manager has none. */
static void manager_says(char identity_key, char unlock_key)
{
    Swarm__V1__ManagerLocalStatus st = SWARM__V1__MANAGER_LOCAL_STATUS__INIT;
    uint8_t keys[2][SW_KEY_BYTES];

    memset(keys[0], identity_key, SW_KEY_BYTES);
    memset(keys[1], unlock_key, SW_KEY_BYTES);
    st.identity_key = (ProtobufCBinaryData){ identity_key != 0 ? SW_KEY_BYTES : 0, keys[0] };
    st.unlock_key = (ProtobufCBinaryData){ unlock_key != 0 ? SW_KEY_BYTES : 0, keys[1] };
    lock_on_open(&node, &st);
}

/* @unlock_key: what init was given. */
static void init(struct fixture *f, char unlock_key)
{
    assert_non_null(mkdtemp(strcpy(dir, "/tmp/swarm-member-lock-XXXXXX")));
    crash();
    node.state = MEMBER_ENTERING;
    node.identity = sw_identity_ref(f->w.manager);
    node.node = pb_new(&swarm__v1__node_file__descriptor);
    manager_says('i', unlock_key);
    assert_int_equal(member_files_save(&node.files, node.identity, node.node, &trouble), 0);
    node.state = MEMBER_IN;
}

static int remove_all(void **state)
{
    crash();
    return member_remove_tree(dir) | teardown(state);
}

static void keys_that_lay_open_are_replaced_also_after_a_crash(void **state)
{
    init(*state, 0);
    manager_says('i', 'a');
    assert_int_equal(renewals, 1);
    restart();
    assert_null(node.identity);
    manager_says('i', 'a');
    assert_int_equal(renewals, 1);
}

static void so_are_those_of_an_unlock_key_that_changed_unheard(void **state)
{
    init(*state, 'a');
    restart();
    manager_says('i', 'a');
    assert_int_equal(renewals, 0);
    restart();
    manager_says('i', 'b');
    assert_int_equal(renewals, 1);
}

static void so_are_those_that_lay_open_between_two_turns_as_manager(void **state)
{
    init(*state, 'a');
    lock_on_erase(&node);
    manager_says('i', 'a');
    assert_int_equal(renewals, 1);
}

static void a_manager_that_cannot_read_its_keys_unseals_nothing(void **state)
{
    init(*state, 'a');
    manager_says(0, 0);
    restart();
    assert_null(node.identity);
    manager_says('i', 0); /* autolock is off */
    restart();
    assert_non_null(node.identity);
}

static void a_manager_that_has_joined_anew_opens_the_identity(void **state)
{
    init(*state, 'a');
    manager_says('i', 'a');
    manager_says(0, 0);
    manager_says('j', 'a');
    restart();
    manager_says('j', 'a');
    assert_non_null(node.identity);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, remove_all)
    const struct CMUnitTest tests[] = {
        TEST(keys_that_lay_open_are_replaced_also_after_a_crash),
        TEST(so_are_those_of_an_unlock_key_that_changed_unheard),
        TEST(so_are_those_that_lay_open_between_two_turns_as_manager),
        TEST(a_manager_that_cannot_read_its_keys_unseals_nothing),
        TEST(a_manager_that_has_joined_anew_opens_the_identity),
    };

    return cmocka_run_group_tests_name("member_lock", tests, NULL, NULL);
}

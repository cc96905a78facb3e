/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/image/peer/peer_list.h"

static const char *const addresses[] = { "a", "b", "c", "d" };
static const uint64_t nodes[] = { 1, 2, 3, 4 };

static const char *leader(void *arg)
{
    return arg;
}

/* A letter for each direct attempt, and the node's digit for each one through the leader. */
static void assert_order(const uint64_t *keys, const char *leader_address, char has_it,
                         const char *want)
{
    const struct image_fetch_options o = { .addresses = addresses,
                                           .n_addresses = 4,
                                           .nodes = keys };
    const struct image_fetcher f = { .leader = leader,
                                     .leader_arg = (void *)(uintptr_t)leader_address };
    char order[10] = "";
    const char *address;
    struct peer_list l;

    peer_list_init(&l, &o);
    for (size_t n = 0; n < 9 && (address = peer_list_next(&l, &f)) != NULL; n++) {
        assert_true((l.holder != 0) == (address == leader_address));
        order[n] = l.holder != 0 ? (char)('0' + l.holder) : address[0];
        if (order[n] == has_it)
            peer_list_reached(&l);
    }
    peer_list_fini(&l);
    assert_string_equal(order, want);
}

static void the_leader_is_tried_after_three_failures_and_at_the_end(void **state)
{
    (void)state;
    assert_order(nodes, "leader", 0, "abc1d234");
}

static void a_peer_that_was_reached_is_not_tried_again(void **state)
{
    (void)state;
    assert_order(nodes, "leader", 'b', "abc1d34");
}

static void without_a_relaying_leader_each_peer_is_dialed_once(void **state)
{
    (void)state;
    assert_order(NULL, "leader", 0, "abcd");
    assert_order(nodes, NULL, 0, "abcd");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_leader_is_tried_after_three_failures_and_at_the_end),
        cmocka_unit_test(a_peer_that_was_reached_is_not_tried_again),
        cmocka_unit_test(without_a_relaying_leader_each_peer_is_dialed_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

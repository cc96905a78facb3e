/* SPDX-License-Identifier: Apache-2.0
 * test_diff.c - differences give the same DNS names and address owners as whole tables. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "agent/net/netd/dns/names.h"
#include "agent/net/netd/network.h"
#include "agent/net/netd/owners.h"
#include "proto/network_diff.h"
#include "proto/pb.h"
#include "tests/lib/test_heap.h"
#include "tests/lib/test_rounds.h"
#include "tests/unit/agent/net/netd/networks.h"
#include "tests/unit/agent/net/random_table.h"

static struct sw_err err;

/* A lookup's result in a form that can be compared with memcmp(). */
struct answer {
    bool known;
    uint8_t times[256]; /* by host number */
};

static struct answer look_up(const struct dns_names *d, const char *name)
{
    struct answer a = { 0 };
    struct dns_record record = { 0 };

    a.known = dns_names_find(d, name, &record);
    for (size_t i = 0; i < record.n; i++)
        a.times[record.addrs[i] & 0xff]++;
    return a;
}

static bool same_answers(const struct dns_names *a, const struct dns_names *b, const char *prefix,
                         unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        char name[32];
        struct answer x, y;

        snprintf(name, sizeof(name), "%s%u", prefix, i);
        x = look_up(a, name);
        y = look_up(b, name);
        if (memcmp(&x, &y, sizeof(x)) != 0)
            return false;
    }
    return true;
}

static uint64_t owner_in(const Swarm__V1__NetworkTable *t, uint32_t addr)
{
    for (size_t i = 0; i < t->n_endpoints; i++)
        if (t->endpoints[i]->addr == addr)
            return t->endpoints[i]->node;
    for (size_t i = 0; i < t->n_nodes; i++)
        if (t->nodes[i]->addr == addr)
            return t->nodes[i]->key;
    return 0;
}

static bool same_as_whole(const struct dns_names *names, const struct vtep_net *net,
                          const struct random_table *t)
{
    struct dns_names *whole = NULL;
    bool same;

    assert_int_equal(dns_names_new(&whole, t->whole, &err), 0);
    same = same_answers(names, whole, "name", RANDOM_NAMES) &&
           same_answers(names, whole, "tasks.name", RANDOM_NAMES) &&
           same_answers(names, whole, "task", 100);
    for (uint32_t addr = RANDOM_SUBNET + 1; same && addr < RANDOM_SUBNET + 255; addr++) {
        const char *x = dns_names_reverse(names, sw_ip4(addr));
        const char *y = dns_names_reverse(whole, sw_ip4(addr));

        /* Which of several owners counts depends on the order of the changes. */
        same = (x == NULL) == (y == NULL) &&
               (vtep_net_owner(net, addr) == 0) == (owner_in(t->whole, addr) == 0);
        if (same && t->unique_addrs)
            same = (x == NULL || strcmp(x, y) == 0) &&
                   vtep_net_owner(net, addr) == owner_in(t->whole, addr);
    }
    dns_names_free(whole);
    return same;
}

static void differences_give_the_same_names_and_owners_as_whole_tables(void **state)
{
    struct test_heap heap;

    (void)state;
    test_heap_init(&heap);
    for (unsigned seed = 1; seed <= TEST_ROUNDS(8); seed++) {
        struct random_table t;
        struct dns_names *names;
        struct netd_owners *owners;
        struct vtep_net *published = NULL;

        random_table_init(&t, seed, seed % 2 == 0);
        names = dns_names_empty(t.whole);
        owners = netd_owners_new(t.whole);
        for (unsigned step = 0; step < 400; step++) {
            Swarm__V1__NetworkTableDiff *d = random_table_change(&t);

            assert_int_equal(dns_names_change(names, d), 0);
            assert_int_equal(netd_owners_change(owners, d), 0);
            pb_free(d);
            vtep_net_unref(published);
            published = netd_owners_share(owners);
            if (step % 4 == 0 && !same_as_whole(names, published, &t))
                fail_msg("seed %u, step %u", seed, step);
        }
        vtep_net_unref(published);
        netd_owners_free(owners);
        dns_names_free(names);
        random_table_fini(&t);
    }
    test_heap_check(&heap);
    test_heap_fini(&heap);
}

static void former_table_answers_until_the_last_piece_of_a_copy(void **state)
{
    Swarm__V1__NetworkTableDiff last = SWARM__V1__NETWORK_TABLE_DIFF__INIT;
    Swarm__V1__NetworkTableDiff first;
    struct netd_networks *ns;
    struct netd_workers *ws;
    struct test_net old, new;

    (void)state;
    assert_int_equal(netd_workers_new(&ws, 1, &err), 0);
    assert_int_equal(netd_networks_new(&ns, ws, 1, &err), 0);
    net_backend(&old);
    net_front(&new);
    last.key = new.t.key = old.t.key;
    assert_int_equal(netd_networks_change_table(ns, &last, &err), SW_E_CONFLICT);
    assert_int_equal(netd_networks_set_table(ns, &old.t, &err), 0);
    first = table_as_diff(&new.t);
    first.more = true;
    assert_int_equal(netd_networks_change_table(ns, &first, &err), 0);
    assert_true(look_up(netd_networks_names(ns, last.key), "db").known);
    assert_int_equal(netd_networks_change_table(ns, &last, &err), 0);
    assert_false(look_up(netd_networks_names(ns, last.key), "db").known);
    assert_int_equal(look_up(netd_networks_names(ns, last.key), "web").times[9], 1);
    netd_networks_free(ns);
    netd_workers_free(ws);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(differences_give_the_same_names_and_owners_as_whole_tables),
        cmocka_unit_test(former_table_answers_until_the_last_piece_of_a_copy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

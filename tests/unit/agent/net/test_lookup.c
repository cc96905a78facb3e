/* SPDX-License-Identifier: Apache-2.0
 * test_lookup.c - networks are looked up by full ID, then by name, then by unique ID prefix. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "agent/net/local.h"
#include "agent/net/net_priv.h"
#include "tests/unit/agent/net/build.h"

static struct {
    struct net net;
    struct net_table tables[3];
    struct build b[3];
    Swarm__V1__LocalNetwork local;
} f;

static int teardown(void **state)
{
    (void)state;
    for (size_t i = 0; i < 3; i++)
        replica_free(f.tables[i].replica);
    sw_map_fini(&f.net.tables);
    memset(&f, 0, sizeof(f));
    return 0;
}

/* Add or replace network @key. On an overlay network, container "c0" has an address. */
static const Swarm__V1__NetworkTable *put(uint64_t key, const char *name, const char *id,
                                          bool local)
{
    struct build *b = &f.b[key];
    Swarm__V1__NetworkTableDiff d;
    struct sw_err err;

    build_start(b, key, 0x0a000000, 24);
    b->t.name = (char *)(uintptr_t)name;
    b->t.id = (char *)(uintptr_t)id;
    if (local) {
        b->t.local = &f.local;
    } else {
        Swarm__V1__NetworkEndpoint *e = build_endpoint(b, 0, 1, 0x0a000005);

        e->task = 0;
        e->task_id = (char *)(uintptr_t) "c0";
    }
    replica_free(f.tables[key].replica);
    f.tables[key] =
        (struct net_table){ .key = key, .msg = &b->t, .replica = replica_new_table(key) };
    d = table_as_diff(&b->t);
    if (!local)
        assert_int_equal(replica_apply_table(f.tables[key].replica, &d, &err), 0);
    assert_true(sw_map_put(&f.net.tables, key, &f.tables[key]) >= 0);
    return &b->t;
}

/* The key of the network that "--network @name" attaches container "c0" to. */
static uint64_t resolve(const char *name)
{
    struct net_attachment at = { .name = name };
    struct net_attach a = { .container_id = "c0", .attachments = &at, .n_attachments = 1 };
    struct sw_err err;

    f.net.data_addr = (char *)(uintptr_t) "198.51.100.1";
    assert_int_equal(net_local_resolve(&f.net, &a, &err), 0);
    assert_true(net_standalone_resolve(&f.net, &a));
    return at.network;
}

static void overlay_name_precedes_id_prefix_of_local_network(void **state)
{
    const Swarm__V1__NetworkTable *lan = put(1, "lan", "db12", true);
    const Swarm__V1__NetworkTable *db = put(2, "db", "xyz", false);

    (void)state;
    assert_int_equal(resolve("db"), 2);
    assert_ptr_equal(net_table_find(&f.net, "db"), db);
    assert_null(net_local_find(&f.net, "db"));
    assert_ptr_equal(net_local_find(&f.net, "db1"), lan);
    assert_int_equal(resolve("db1"), 1);
}

static void overlay_name_precedes_id_prefix_of_other_overlay(void **state)
{
    (void)state;
    for (uint64_t key = 1; key <= 2; key++) { /* in both iteration orders */
        const Swarm__V1__NetworkTable *db = put(key, "db", "xyz", false);

        put(3 - key, "web", "db12", false);
        assert_int_equal(resolve("db"), key);
        assert_ptr_equal(net_table_find(&f.net, "db"), db);
        assert_int_equal(resolve("db1"), 3 - key);
    }
}

static void full_id_precedes_name_and_ambiguous_prefix_matches_nothing(void **state)
{
    const Swarm__V1__NetworkTable *web = put(1, "web", "db12", false);

    (void)state;
    assert_null(net_table_find(&f.net, ""));
    put(2, "db12", "db34", true);
    assert_ptr_equal(net_table_find(&f.net, "db12"), web);
    assert_null(net_table_find(&f.net, "db"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(overlay_name_precedes_id_prefix_of_local_network, teardown),
        cmocka_unit_test_teardown(overlay_name_precedes_id_prefix_of_other_overlay, teardown),
        cmocka_unit_test_teardown(full_id_precedes_name_and_ambiguous_prefix_matches_nothing,
                                  teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 * The labels for affinity, the placement strategy and rebalancing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "common/rules/service/placement.h"
#include "tests/unit/common/rules/first_mistake.h"

static void values_and_defaults_are_read(void **state)
{
    static const struct sw_label v[] = {
        { "swarm.affinity", "DB, cache " },       { "swarm.anti-affinity", "web" },
        { "com.docker.stack.namespace", "Shop" }, { "swarm.rebalance", "true" },
        { "swarm.rebalance.parallelism", "3" },   { "swarm.rebalance.delay", "1m" }
    };
    struct sw_labels l = sw_labels_of_array("shop_web", SW_SERVICE_REPLICATED, v, SW_ARRAY_LEN(v));
    char full[SW_AFFINITY_NAME_SIZE];
    struct sw_label_err e;
    struct sw_placement p;

    (void)state;
    assert_int_equal(sw_placement_parse(&l, &p, &e), 0);
    assert_int_equal(p.affinity.n, 2);
    assert_string_equal(p.affinity.v[0], "db");
    assert_string_equal(p.affinity.v[1], "cache");
    assert_string_equal(p.anti_affinity.v[0], "web");
    assert_true(p.rebalance && !p.pack);
    assert_int_equal(p.parallelism, 3);
    assert_int_equal(p.delay_ns, 60000000000);
    assert_true(sw_placement_stack_name(&p, "db", full));
    assert_string_equal(full, "shop_db");

    l.n = 1;
    assert_int_equal(sw_placement_parse(&l, &p, &e), 0);
    assert_int_equal(p.parallelism, 1);
    assert_int_equal(p.delay_ns, 10000000000);
    assert_false(sw_placement_stack_name(&p, "db", full));
}

static void wrong_values_are_reported_with_their_key(void **state)
{
    static const struct {
        enum sw_service_mode mode;
        struct sw_label v[2]; /* the first one is wrong */
    } cases[] = {
        { SW_SERVICE_REPLICATED, { { "swarm.affinity", "" } } },
        { SW_SERVICE_REPLICATED, { { "swarm.affinity", "db,,cache" } } },
        { SW_SERVICE_REPLICATED, { { "swarm.affinity", "service==db" } } },
        { SW_SERVICE_REPLICATED, { { "swarm.affinity", "a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q" } } },
        { SW_SERVICE_REPLICATED, { { "swarm.affinity", "shop_web" } } },
        { SW_SERVICE_REPLICATED,
          { { "swarm.affinity", "web" }, { "com.docker.stack.namespace", "shop" } } },
        { SW_SERVICE_REPLICATED, { { "swarm.anti-affinity", "db" }, { "swarm.affinity", "db" } } },
        { SW_SERVICE_REPLICATED, { { "swarm.placement.strategy", "random" } } },
        { SW_SERVICE_REPLICATED, { { "swarm.placement.stratgy", "pack" } } },
        { SW_SERVICE_REPLICATED, { { "swarm.rebalance", "yes" } } },
        { SW_SERVICE_REPLICATED,
          { { "swarm.rebalance", "true" }, { "swarm.placement.strategy", "pack" } } },
        { SW_SERVICE_REPLICATED,
          { { "swarm.rebalance.parallelism", "0" }, { "swarm.rebalance", "true" } } },
        { SW_SERVICE_REPLICATED,
          { { "swarm.rebalance.delay", "10ms" }, { "swarm.rebalance", "true" } } },
        { SW_SERVICE_REPLICATED, { { "swarm.rebalance.parallelism", "2" } } },
        { SW_SERVICE_REPLICATED, { { "swarm.rebalance.delay", "5s" } } },
        { SW_SERVICE_REPLICATED_JOB, { { "swarm.rebalance", "true" } } },
        { SW_SERVICE_GLOBAL, { { "swarm.anti-affinity", "db" } } },
        { SW_SERVICE_GLOBAL_JOB, { { "swarm.placement.strategy", "pack" } } },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        struct sw_labels l = sw_labels_of_array("shop_web", cases[i].mode, cases[i].v,
                                                cases[i].v[1].key != NULL ? 2 : 1);
        struct sw_label_err e;

        assert_int_equal(first_mistake(&l, &e), SW_E_INVALID);
        assert_string_equal(e.key, cases[i].v[0].key);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_and_defaults_are_read),
        cmocka_unit_test(wrong_values_are_reported_with_their_key),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

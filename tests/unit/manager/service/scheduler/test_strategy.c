/* SPDX-License-Identifier: Apache-2.0
 * Packing, scaling down with placement preferences, and the choice of a node after a rejection. */
#include "tests/unit/manager/service/scheduler/placement.h"

static void scale(uint64_t service, uint64_t replicas)
{
    model_scale(&m, service, replicas);
    run_to_rest();
}

static void pack_fills_the_fullest_node_first(void **state)
{
    Swarm__V1__Service *s = constrained("db", "node.hostname==n1");
    uint64_t batch;

    (void)state;
    build_reserve(s, CPU, 0);
    (void)create(s);
    s = labeled("batch", 5, "swarm.placement.strategy", "pack");
    build_reserve(s, CPU, 0);
    batch = create(s);
    assert_string_equal(layout(batch), "230");
    scale(batch, 3);
    assert_string_equal(layout(batch), "030");
    set_label(batch, "swarm.placement.strategy", "spread");
    scale(batch, 5);
    assert_string_equal(layout(batch), "131");
}

static void pack_keeps_the_spread_over_zones(void **state)
{
    Swarm__V1__Service *s = labeled("batch", 6, "swarm.placement.strategy", "pack");

    (void)state;
    add_node("west");
    add_node("west");
    build_spread(s, "node.labels.zone");
    assert_string_equal(layout(create(s)), "30030");
}

static void scaling_down_keeps_the_spread_over_zones(void **state)
{
    Swarm__V1__Service *s = build_service("web", 8);
    uint64_t web;

    (void)state;
    add_node("west");
    build_spread(s, "node.labels.zone");
    web = create(s);
    assert_string_equal(layout(web), "2114");
    scale(web, 6);
    assert_string_equal(layout(web), "1113");
    scale(web, 4);
    assert_string_equal(layout(web), "1102");
    scale(web, 2);
    assert_string_equal(layout(web), "1001");
}

static void scaling_down_keeps_nested_preferences(void **state)
{
    Swarm__V1__Service *s = build_service("web", 16);
    uint64_t web;

    (void)state;
    add_node("west");
    model_node_label(&m, nodes[2], "rack", "b");
    build_spread(s, "node.labels.zone");
    build_spread(s, "node.labels.rack");
    web = create(s);
    assert_string_equal(layout(web), "2248");
    scale(web, 8);
    assert_string_equal(layout(web), "1124");
}

static void reject(uint64_t service, uint64_t slot)
{
    model_report(&m, model_in_slot(&m, service, slot), TASK_STATE(REJECTED));
    model_advance(&m, MODEL_S(6));
}

static void rejected_task_is_tried_on_the_other_nodes_first(void **state)
{
    static const char *const tries[] = { "1000", "0100", "0010", "0001", "1000" };
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t web;

    (void)state;
    add_node("west");
    build_spread(s, "node.labels.zone");
    web = model_create(&m, VIEW_SERVICE, s);
    model_settle(&m);
    for (size_t i = 0; i < SW_ARRAY_LEN(tries); i++) {
        assert_string_equal(layout(web), tries[i]);
        if (i == 1)
            model_new_leader(&m);
        reject(web, 1);
    }
}

static void rejection_does_not_affect_other_slots(void **state)
{
    uint64_t web = model_create(&m, VIEW_SERVICE, build_service("web", 1));

    (void)state;
    model_settle(&m);
    reject(web, 1);
    assert_string_equal(layout(web), "010");
    scale(web, 3);
    assert_string_equal(layout(web), "111");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(pack_fills_the_fullest_node_first),
        TEST(pack_keeps_the_spread_over_zones),
        TEST(scaling_down_keeps_the_spread_over_zones),
        TEST(scaling_down_keeps_nested_preferences),
        TEST(rejected_task_is_tried_on_the_other_nodes_first),
        TEST(rejection_does_not_affect_other_slots),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

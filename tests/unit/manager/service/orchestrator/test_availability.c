/* SPDX-License-Identifier: Apache-2.0
 * How many replicas serve during a drain, and which tasks an update waits for. */
#include "common/base/macro.h"
#include "tests/unit/manager/service/orchestrator/updates.h"

#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x

/* @nodes has a letter for each node: active, paused or drained. */
static void set_nodes(struct fixture *f, const char *nodes)
{
    for (uint64_t key = 0; *nodes != '\0'; nodes++) {
        key = view_after(f->m.view, VIEW_NODE, key)->key;
        model_node_availability(&f->m, key,
                                *nodes == 'a'   ? AVAILABILITY(ACTIVE)
                                : *nodes == 'p' ? AVAILABILITY(PAUSE)
                                                : AVAILABILITY(DRAIN));
    }
    model_settle(&f->m);
}

/* A task needs a second for each change of its state. Return: the fewest tasks that served. */
static unsigned run_for(struct fixture *f, uint64_t web, unsigned seconds)
{
    unsigned fewest = running(f, web);

    for (; seconds > 0; seconds--) {
        model_obey(&f->m);
        if (seconds % 4 == 0)
            model_new_leader(&f->m);
        model_advance(&f->m, MODEL_S(1));
        fewest = SW_MIN(fewest, running(f, web));
    }
    return fewest;
}

static unsigned on_drained_nodes(struct fixture *f, uint64_t web)
{
    unsigned n = 0;

    sw_list_each(l, &view_service(f->m.view, web)->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        n += status_wanted(t->t) && t->node != NULL &&
             t->node->n->spec->availability == AVAILABILITY(DRAIN);
    }
    return n;
}

/* At most one replica fits on a node. */
static uint64_t with_host_port(struct fixture *f, uint64_t replicas)
{
    Swarm__V1__Service *s = build_service("web", replicas);
    uint64_t web;

    build_publish(s, 80, 80, true);
    web = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    return web;
}

static void drain_of_two_nodes_respects_the_parallelism(void **state)
{
    static const unsigned fewest[] = { 0, 5, 4, 6 };
    struct fixture *f = *state;

    for (unsigned i = 0; i < SW_ARRAY_LEN(fewest); i++) {
        uint64_t web;

        set_nodes(f, "aapp");
        web = service(f, 6, i, 0, MODEL_S(1), i == 3 ? ORDER(START_FIRST) : ORDER(STOP_FIRST));
        set_nodes(f, "ddaa");
        assert_int_equal(run_for(f, web, 15), fewest[i]);
        assert_int_equal(on_drained_nodes(f, web), 0);
        assert_int_equal(running(f, web), 6);
        model_delete(&f->m, web);
        model_run(&f->m);
    }
}

static void drain_waits_for_the_update_delay_and_can_be_canceled(void **state)
{
    struct fixture *f = *state;
    uint64_t web;

    set_nodes(f, "appp");
    web = service(f, 3, 1, MODEL_S(20), MODEL_S(1), ORDER(STOP_FIRST));
    set_nodes(f, "daaa");
    (void)run_for(f, web, 20);
    assert_int_equal(on_drained_nodes(f, web), 2);
    (void)run_for(f, web, 10);
    assert_int_equal(on_drained_nodes(f, web), 1);
    set_nodes(f, "aaaa");
    assert_int_equal(run_for(f, web, 30), 3);
    assert_int_equal(fresh(f, web, TASK_STATE(NEW)), 3);
}

static void tasks_without_room_elsewhere_stop_last(void **state)
{
    struct fixture *f = *state;
    uint64_t web;

    set_nodes(f, "aaap");
    web = with_host_port(f, 3);
    set_nodes(f, "ddda");
    assert_int_equal(run_for(f, web, 6), 1);
    assert_int_equal(on_drained_nodes(f, web), 0);
    set_nodes(f, "dddd");
    assert_int_equal(on_drained_nodes(f, web), 0);
}

static void drain_ends_although_no_replacement_starts(void **state)
{
    struct fixture *f = *state;
    uint64_t web;

    set_nodes(f, "appp");
    web = service(f, 3, 1, 0, MODEL_S(1), ORDER(STOP_FIRST));
    set_nodes(f, "daaa");
    model_obey(&f->m);
    model_advance(&f->m, MODEL_S(299));
    assert_int_equal(on_drained_nodes(f, web), 2);
    model_new_leader(&f->m);
    model_advance(&f->m, MODEL_S(2));
    assert_int_equal(on_drained_nodes(f, web), 1);
    model_advance(&f->m, MODEL_S(300));
    assert_int_equal(on_drained_nodes(f, web), 0);
}

static void drain_waits_for_restarts_of_a_replacement_but_not_for_ever(void **state)
{
    struct fixture *f = *state;
    uint64_t web;

    set_nodes(f, "appp");
    web = service(f, 2, 1, 0, MODEL_S(1), ORDER(STOP_FIRST));
    set_nodes(f, "daaa");
    for (unsigned minute = 0; minute < 6; minute++) {
        for (uint64_t slot = 1; slot <= 2; slot++)
            model_report(&f->m, model_in_slot(&f->m, web, slot), TASK_STATE(REJECTED));
        model_advance(&f->m, MODEL_S(59));
        assert_int_equal(on_drained_nodes(f, web), minute < 5 ? 1 : 0);
    }
}

static void drain_and_update_share_the_parallelism(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < 16; i++) {
        uint64_t web;

        set_nodes(f, "aapp");
        web = service(f, 6, 1, 0, MODEL_S(1), ORDER(STOP_FIRST));
        for (unsigned k = 0; k < 2; k++) {
            if (k == i % 2)
                set_nodes(f, "adaa");
            else
                change_image(f, web, "nginx:2");
            assert_in_range(run_for(f, web, k == 0 ? i / 2 : 40), 5, 6);
        }
        assert_int_equal(on_drained_nodes(f, web), 0);
        assert_int_equal(fresh(f, web, TASK_STATE(RUNNING)), 6);
        model_delete(&f->m, web);
        model_run(&f->m);
    }
}

static void drain_and_update_pass_replicas_that_have_no_address(void **state)
{
    struct fixture *f = *state;
    uint64_t network = model_network(&f->m, "small", "192.168.7.0/28");

    for (unsigned i = 0; i < 48; i++) {
        Swarm__V1__Service *s = build_service("web", 24);
        unsigned serving;
        uint64_t web;

        set_nodes(f, "aaaa");
        build_update(s, 1, 0, MODEL_S(1));
        build_network(s, network);
        web = model_create(&f->m, VIEW_SERVICE, s);
        model_run(&f->m);
        serving = running(f, web);
        assert_in_range(serving, 8, 12);
        for (unsigned k = 0; k < 2; k++) {
            if (k == i % 2)
                set_nodes(f, "adaa");
            else
                change_image(f, web, "nginx:2");
            /* Without a change of leader, which may give a freed address to another waiter. */
            for (unsigned seconds = k == 0 ? i / 2 * 2 : 120; seconds > 0; seconds--)
                assert_true(run_for(f, web, 1) >= serving - 1);
        }
        assert_int_equal(on_drained_nodes(f, web), 0);
        assert_int_equal(fresh(f, web, TASK_STATE(NEW)), 24);
        assert_int_equal(update_state(f, web), UPDATE(COMPLETED));
        model_delete(&f->m, web);
        model_run(&f->m);
    }
}

static void update_during_a_stop_respects_the_parallelism_in_a_full_network(void **state)
{
    struct fixture *f = *state;
    uint64_t network = model_network(&f->m, "small", "192.168.7.0/28");

    for (unsigned i = 0; i < 2; i++) {
        Swarm__V1__Service *s = build_service("web", 12);
        unsigned serving;
        uint64_t web;

        set_nodes(f, "aaaa");
        build_update(s, 1, 0, MODEL_S(1));
        build_network(s, network);
        web = model_create(&f->m, VIEW_SERVICE, s);
        model_run(&f->m);
        serving = running(f, web);
        if (i == 0)
            change_image(f, web, "nginx:2");
        else
            set_nodes(f, "daaa");
        model_advance(&f->m, MODEL_S(1));
        assert_int_equal(running(f, web), serving - 1);
        change_image(f, web, "nginx:3");
        model_advance(&f->m, MODEL_S(1));
        for (unsigned seconds = 0; seconds < 60; seconds++)
            assert_in_range(run_for(f, web, 1), serving - 1, 12);
        model_delete(&f->m, web);
        model_run(&f->m);
    }
}

static void drain_does_not_spread_a_failed_update(void **state)
{
    struct fixture *f = *state;
    uint64_t web;

    set_nodes(f, "appp");
    web = service(f, 3, 1, 0, MODEL_S(1), ORDER(STOP_FIRST));
    change_image(f, web, "nginx:typo");
    model_settle(&f->m);
    model_report(&f->m, model_in_slot(&f->m, web, 1), TASK_STATE(REJECTED));
    model_settle(&f->m);
    set_nodes(f, "daaa");
    (void)run_for(f, web, 15);
    assert_int_equal(on_drained_nodes(f, web), 0);
    assert_int_equal(running(f, web), 3);
    assert_int_equal(fresh(f, web, TASK_STATE(NEW)), 1);
}

static void drain_ignores_the_failed_task_of_an_update_that_was_rolled_back(void **state)
{
    struct fixture *f = *state;
    uint64_t web, old;

    set_nodes(f, "appp");
    web = service(f, 1, 1, 0, MODEL_S(1), ORDER(START_FIRST));
    old = model_in_slot(&f->m, web, 1);
    change_image(f, web, "nginx:typo");
    model_settle(&f->m);
    model_report(&f->m, model_in_slot(&f->m, web, 1), TASK_STATE(REJECTED));
    model_rollback(&f->m, web);
    (void)run_for(f, web, 10);
    set_nodes(f, "daaa");
    assert_int_equal(model_task(&f->m, model_in_slot(&f->m, web, 1))->replaces, old);
    assert_int_equal(run_for(f, web, 5), 1);
    assert_int_equal(on_drained_nodes(f, web), 0);
}

static void update_and_canary_pass_a_slot_without_a_node(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < 4; i++) {
        uint64_t web = with_host_port(f, 4);
        uint64_t node = model_task(&f->m, model_in_slot(&f->m, web, 1))->node;
        Swarm__V1__Service *s;
        bool canary = i >= 2;

        if (i % 2 == 0)
            model_node_state(&f->m, node, NODE_STATE(DOWN));
        else
            model_node_availability(&f->m, node, AVAILABILITY(DRAIN));
        model_run(&f->m);
        s = model_edit(&f->m, web);
        build_image(s, "nginx:2");
        if (canary)
            build_label(s, "swarm.update.pause-after", "1");
        model_update(&f->m, s);
        (void)run_for(f, web, 30);
        assert_int_equal(fresh(f, web, TASK_STATE(RUNNING)), canary ? 1 : 3);
        assert_int_equal(update_state(f, web), canary ? UPDATE(PAUSED) : UPDATE(COMPLETED));
        model_delete(&f->m, web);
        model_node_state(&f->m, node, NODE_STATE(READY));
        set_nodes(f, "aaaa");
        model_run(&f->m);
    }
}

static void pending_canary_gets_a_node_before_the_outdated_tasks(void **state)
{
    struct fixture *f = *state;

    for (unsigned seconds = 0; seconds < 3; seconds++) {
        Swarm__V1__Service *s;
        uint64_t web;

        set_nodes(f, "pppp");
        web = with_host_port(f, 4);
        model_advance(&f->m, MODEL_S(1));
        s = model_edit(&f->m, web);
        build_image(s, "nginx:2");
        build_label(s, "swarm.update.pause-after", "1");
        model_update(&f->m, s);
        model_settle(&f->m);
        model_advance(&f->m, MODEL_S(seconds));
        set_nodes(f, "appp");
        (void)run_for(f, web, 30);
        assert_int_equal(fresh(f, web, TASK_STATE(RUNNING)), 1);
        assert_true(get(f, web)->update_status->awaits_promotion);
        model_delete(&f->m, web);
        model_run(&f->m);
    }
}

static void pending_canary_moves_to_a_replica_whose_node_returns(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < 4; i++) {
        Swarm__V1__Service *s;
        uint64_t nodes[2];
        uint64_t web;

        set_nodes(f, "aapp");
        web = with_host_port(f, 2);
        for (unsigned k = 0; k < 2; k++)
            nodes[k] = model_task(&f->m, model_in_slot(&f->m, web, k + 1))->node;
        if (i >= 2) {
            model_node_availability(&f->m, nodes[1 - i % 2], AVAILABILITY(DRAIN));
            model_run(&f->m);
        }
        for (unsigned k = 0; k < 2; k++)
            model_node_state(&f->m, nodes[k], NODE_STATE(DOWN));
        model_run(&f->m);
        s = model_edit(&f->m, web);
        build_image(s, "nginx:2");
        build_label(s, "swarm.update.pause-after", "1");
        model_update(&f->m, s);
        model_settle(&f->m);

        model_node_state(&f->m, nodes[i % 2], NODE_STATE(READY));
        (void)run_for(f, web, 30);
        assert_int_equal(fresh(f, web, TASK_STATE(RUNNING)), 1);
        assert_true(get(f, web)->update_status->awaits_promotion);

        /* The other replica does not become a second canary. */
        set_nodes(f, "aaaa");
        (void)run_for(f, web, 30);
        assert_int_equal(running(f, web), 2);
        assert_int_equal(fresh(f, web, TASK_STATE(NEW)), 1);
        model_delete(&f->m, web);
        model_node_state(&f->m, nodes[1 - i % 2], NODE_STATE(READY));
        model_run(&f->m);
    }
}

static void added_replica_without_a_node_is_not_the_canary(void **state)
{
    struct fixture *f = *state;
    uint64_t web = with_host_port(f, 4);
    Swarm__V1__Service *s = model_edit(&f->m, web);

    build_image(s, "nginx:2");
    build_label(s, "swarm.update.pause-after", "2");
    s->spec->replicated->replicas = 6;
    model_update(&f->m, s);
    (void)run_for(f, web, 30);
    assert_int_equal(fresh(f, web, TASK_STATE(RUNNING)), 2);
    assert_int_equal(update_state(f, web), UPDATE(PAUSED));
}

static void update_monitors_the_replacement_of_a_task_that_lost_its_node(void **state)
{
    struct fixture *f = *state;
    uint64_t web;

    set_nodes(f, "appp");
    web = service(f, 1, 1, 0, MODEL_S(5), ORDER(STOP_FIRST));
    set_nodes(f, "paaa");
    change_image(f, web, "missing");
    model_settle(&f->m);
    model_node_state(&f->m, model_task(&f->m, model_in_slot(&f->m, web, 1))->node,
                     NODE_STATE(DOWN));
    model_settle(&f->m);
    model_report(&f->m, model_in_slot(&f->m, web, 1), TASK_STATE(REJECTED));
    model_advance(&f->m, MODEL_S(10));
    assert_int_equal(update_state(f, web), UPDATE(PAUSED));
    assert_int_equal(running(f, web), 1);
}

static void set_restarting(struct fixture *f, uint64_t task, bool restarting)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__TaskStatus *status = txn_edit_task(x, view_task(f->m.view, task))->status;

    status->restarting = status->stopping = restarting;
    model_commit(&f->m, x);
}

static void update_waits_for_a_task_that_restarts_after_a_reboot(void **state)
{
    struct fixture *f = *state;
    uint64_t web = service(f, 2, 1, MODEL_S(5), MODEL_S(1), ORDER(STOP_FIRST));

    change_image(f, web, "nginx:2");
    model_run(&f->m);
    set_restarting(f, model_in_slot(&f->m, web, 1), true);
    model_advance(&f->m, MODEL_S(60));
    assert_int_equal(fresh(f, web, TASK_STATE(NEW)), 1);
    set_restarting(f, model_in_slot(&f->m, web, 1), false);
    (void)run_for(f, web, 20);
    assert_int_equal(update_state(f, web), UPDATE(COMPLETED));
}

static void drain_waits_half_an_hour_for_a_pull(void **state)
{
    struct fixture *f = *state;
    uint64_t web;

    set_nodes(f, "appp");
    web = service(f, 2, 1, 0, MODEL_S(1), ORDER(START_FIRST));
    set_nodes(f, "daaa");
    model_advance(&f->m, MODEL_S(1799));
    assert_int_equal(on_drained_nodes(f, web), 2);
    model_advance(&f->m, MODEL_S(2));
    assert_int_equal(on_drained_nodes(f, web), 1);
    model_advance(&f->m, MODEL_S(301));
    assert_int_equal(on_drained_nodes(f, web), 0);
}

static void change_of_a_node_label_respects_the_parallelism(void **state)
{
    struct fixture *f = *state;
    uint64_t node = view_after(f->m.view, VIEW_NODE, 0)->key;

    for (unsigned rejected = 0; rejected < 2; rejected++) {
        Swarm__V1__Service *s = build_service("web", 3);
        uint64_t web;

        model_node_label(&f->m, node, "disk", "ssd");
        set_nodes(f, "appp");
        build_constraint(s, "node.labels.disk != hdd");
        web = model_create(&f->m, VIEW_SERVICE, s);
        model_run(&f->m);
        set_nodes(f, "aaaa");
        model_node_label(&f->m, node, "disk", "hdd");
        model_settle(&f->m);
        for (uint64_t slot = 1; rejected && slot <= 3; slot++)
            model_report(&f->m, model_in_slot(&f->m, web, slot), TASK_STATE(REJECTED));
        assert_int_equal(run_for(f, web, 30), 2);
        assert_int_equal(running(f, web), 3);
        for (uint64_t slot = 1; slot <= 3; slot++)
            assert_int_not_equal(model_task(&f->m, model_in_slot(&f->m, web, slot))->node, node);
        model_delete(&f->m, web);
        model_run(&f->m);
    }
}

static void drain_of_an_exclusive_service_is_stop_first(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 3);
    uint64_t web;

    set_nodes(f, "appp");
    s->spec->task->container->exclusive_lease_ns = MODEL_S(30);
    build_update(s, 1, 0, MODEL_S(1))->order = ORDER(START_FIRST);
    web = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    set_nodes(f, "daaa");
    assert_int_equal(run_for(f, web, 15), 2);
    assert_int_equal(on_drained_nodes(f, web), 0);
    assert_int_equal(running(f, web), 3);
}

int main(void)
{
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(drain_of_two_nodes_respects_the_parallelism),
        T(drain_waits_for_the_update_delay_and_can_be_canceled),
        T(tasks_without_room_elsewhere_stop_last),
        T(drain_ends_although_no_replacement_starts),
        T(drain_waits_for_restarts_of_a_replacement_but_not_for_ever),
        T(drain_and_update_share_the_parallelism),
        T(drain_and_update_pass_replicas_that_have_no_address),
        T(update_during_a_stop_respects_the_parallelism_in_a_full_network),
        T(drain_does_not_spread_a_failed_update),
        T(drain_ignores_the_failed_task_of_an_update_that_was_rolled_back),
        T(update_and_canary_pass_a_slot_without_a_node),
        T(pending_canary_gets_a_node_before_the_outdated_tasks),
        T(pending_canary_moves_to_a_replica_whose_node_returns),
        T(added_replica_without_a_node_is_not_the_canary),
        T(update_monitors_the_replacement_of_a_task_that_lost_its_node),
        T(update_waits_for_a_task_that_restarts_after_a_reboot),
        T(drain_waits_half_an_hour_for_a_pull),
        T(change_of_a_node_label_respects_the_parallelism),
        T(drain_of_an_exclusive_service_is_stop_first),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

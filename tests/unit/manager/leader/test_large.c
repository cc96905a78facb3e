/* SPDX-License-Identifier: Apache-2.0
 * The control loops with services that take many rounds. Work is counted in changes and rounds;
 * tests/bench/sched_bench.c measures its time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "tests/sim/model.h"

#define NODES             10
#define REPLICAS          9000
#define ROUND_CHANGES_MAX 3000
#define CPU               1000000000ll

static struct model m;
static uint64_t nodes[NODES];

static int setup(void **state)
{
    (void)state;
    model_init(&m, 1);
    m.orchestrator_first = true;
    for (unsigned i = 0; i < NODES; i++) {
        char name[16];

        (void)snprintf(name, sizeof(name), "n%u", i);
        nodes[i] = model_node(&m, name, 4 * CPU, 1ll << 33);
    }
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    assert_true(model_is_quiet(&m));
    model_fini(&m);
    return 0;
}

/* Return: the number of rounds until the loops are at rest. */
static unsigned settle(void)
{
    for (unsigned rounds = 1; rounds < 10000; rounds++) {
        size_t changes = model_round(&m);

        assert_in_range(changes, 0, ROUND_CHANGES_MAX);
        if (changes == 0 && (m.wake_ns == 0 || m.wake_ns > m.now_ns))
            return rounds;
    }
    fail_msg("the loops do not come to rest");
    return 0;
}

static void run(void)
{
    uint64_t index;

    do {
        index = m.index;
        (void)settle();
        model_obey(&m);
    } while (m.index != index);
}

static uint64_t create(Swarm__V1__Service *s)
{
    uint64_t key = model_create(&m, VIEW_SERVICE, s);

    run();
    return key;
}

static unsigned running(uint64_t service)
{
    return model_count(&m, service, TASK_STATE(RUNNING), TASK_STATE(RUNNING));
}

static unsigned with_reason(uint64_t service, const char *text)
{
    unsigned n = 0;

    sw_list_each(l, &view_service(m.view, service)->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

        n += strstr(t->status->err, text) != NULL;
    }
    return n;
}

static uint64_t create_unplaceable(void)
{
    Swarm__V1__Service *s = build_service("big", REPLICAS);

    build_constraint(s, "node.labels.disk == ssd");
    return create(s);
}

static void every_pending_task_gives_the_current_reason(void **state)
{
    uint64_t big = create_unplaceable();

    (void)state;
    assert_int_equal(with_reason(big, "constraints not satisfied on 10 nodes"), REPLICAS);
    model_node_label(&m, nodes[0], "disk", "ssd");
    model_advance(&m, MODEL_S(1));
    run();
    assert_int_equal(running(big), 1000);
    assert_int_equal(with_reason(big, "constraints not satisfied on 9 nodes"), REPLICAS - 1000);
}

static void pending_tasks_are_not_all_retried_after_an_unrelated_change(void **state)
{
    (void)state;
    (void)create_unplaceable();
    model_advance(&m, MODEL_S(1));
    m.now_ns += MODEL_S(1);
    model_node_label(&m, nodes[0], "rack", "4");
    assert_int_equal(settle(), 1);
}

static void scaling_by_one_does_not_evaluate_the_other_slots(void **state)
{
    uint64_t big = create(build_service("big", REPLICAS));

    (void)state;
    model_scale(&m, big, REPLICAS + 1);
    assert_int_equal(model_round(&m), 1);
    run();
    assert_int_equal(running(big), REPLICAS + 1);
}

static void begin_scaling_down(uint64_t service)
{
    for (unsigned i = 0; i < 100 && running(service) == REPLICAS; i++)
        (void)model_round(&m);
}

static void large_scale_down_stays_balanced_across_a_leader_change(void **state)
{
    uint64_t big = create(build_service("big", REPLICAS));

    (void)state;
    model_scale(&m, big, 2 * NODES);
    begin_scaling_down(big);
    assert_in_range(running(big), 2 * NODES + 1, REPLICAS - 1);
    model_new_leader(&m);
    run();
    assert_int_equal(running(big), 2 * NODES);
    for (unsigned i = 0; i < NODES; i++)
        assert_int_equal(view_node(m.view, nodes[i])->n_tasks, 2);
}

static void scale_down_that_is_taken_back_restores_all_replicas(void **state)
{
    uint64_t big = create(build_service("big", REPLICAS));

    (void)state;
    model_scale(&m, big, 0);
    begin_scaling_down(big);
    model_scale(&m, big, REPLICAS);
    run();
    assert_int_equal(running(big), REPLICAS);
}

static void large_removal_does_not_delay_a_restart_in_another_service(void **state)
{
    uint64_t big = create(build_service("big", REPLICAS));
    uint64_t small = create(build_service("small", 1));
    uint64_t task = model_in_slot(&m, small, 1);

    (void)state;
    model_delete(&m, big);
    (void)model_round(&m);
    model_report(&m, task, TASK_STATE(FAILED));
    for (unsigned i = 0; i < 6; i++)
        (void)model_round(&m);
    assert_true(model_in_slot(&m, small, 1) > task);
    run();
    assert_int_equal(view_count(m.view, VIEW_TASK), 2);
}

static void changes_while_a_new_leader_loads_its_caches_are_not_lost(void **state)
{
    uint64_t net = model_network(&m, "net", "10.64.0.0/16");
    Swarm__V1__Service *s = build_service("big", REPLICAS);
    static bool taken[1 << 16];
    uint64_t big, late;

    (void)state;
    build_network(s, net);
    big = create(s);
    model_new_leader(&m);
    (void)model_round(&m);
    model_report(&m, model_in_slot(&m, big, 1), TASK_STATE(FAILED));        /* already loaded */
    model_report(&m, model_in_slot(&m, big, REPLICAS), TASK_STATE(FAILED)); /* not yet */
    s = build_service("late", 100);
    build_network(s, net);
    late = create(s);
    model_advance(&m, MODEL_S(6));
    run();
    assert_int_equal(running(big), REPLICAS);
    assert_int_equal(running(late), 100);
    sw_list_each(l, view_list(m.view, VIEW_TASK))
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_object, link)->msg;

        if (status_ended(t))
            continue;
        assert_false(taken[t->networks[0]->addr & 0xffff]);
        taken[t->networks[0]->addr & 0xffff] = true;
    }
}

static void tasks_that_wait_for_their_services_port_all_start_when_it_is_free(void **state)
{
    Swarm__V1__Service *first = build_service("first", 0);
    Swarm__V1__Service *second = build_service("second", 100);
    uint64_t holder, waiter;

    (void)state;
    build_publish(first, 8080, 80, false);
    build_publish(second, 8080, 80, false);
    holder = create(first);
    waiter = create(second);
    assert_int_equal(with_reason(waiter, "port 8080 is already in use"), 100);
    model_delete(&m, holder);
    run();
    assert_int_equal(running(waiter), 100);
}

static void slot_that_is_dirty_when_its_service_changes_gets_one_replacement(void **state)
{
    uint64_t web = create(build_service("web", 1));
    Swarm__V1__Service *s = model_edit(&m, web);

    (void)state;
    model_report(&m, model_in_slot(&m, web, 1), TASK_STATE(FAILED));
    (void)build_update(s, 2, 0, 0);
    model_update(&m, s);
    (void)model_round(&m);
    assert_int_equal(view_service(m.view, web)->n_tasks, 2);
    model_advance(&m, MODEL_S(6));
    run();
}

#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(slot_that_is_dirty_when_its_service_changes_gets_one_replacement),
        T(every_pending_task_gives_the_current_reason),
        T(pending_tasks_are_not_all_retried_after_an_unrelated_change),
        T(scaling_by_one_does_not_evaluate_the_other_slots),
        T(large_scale_down_stays_balanced_across_a_leader_change),
        T(scale_down_that_is_taken_back_restores_all_replicas),
        T(large_removal_does_not_delay_a_restart_in_another_service),
        T(changes_while_a_new_leader_loads_its_caches_are_not_lost),
        T(tasks_that_wait_for_their_services_port_all_start_when_it_is_free),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

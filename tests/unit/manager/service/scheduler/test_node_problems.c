/* SPDX-License-Identifier: Apache-2.0
 * A node's problems keep away the new tasks that need what is broken, and no others. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "manager/view/description.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define PREVENTS(x) SWARM__V1__NODE_PROBLEM__PREVENTS__##x

static struct model m;
static uint64_t node, lan, other;

static int setup(void **state)
{
    (void)state;
    model_init(&m, 3);
    node = model_node(&m, "n1", 8000000000ll, 8ll << 30);
    lan = model_network(&m, "lan", NULL);
    other = model_network(&m, "other", NULL);
    model_settle(&m);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    model_settle(&m);
    assert_true(model_is_quiet(&m));
    model_fini(&m);
    return 0;
}

static Swarm__V1__NodeProblem *add_problem(Swarm__V1__NodeDescription *d, const char *kind)
{
    Swarm__V1__NodeProblem *p = pb_new(&swarm__v1__node_problem__descriptor);

    assert_int_equal(pb_set_string(&p->kind, kind), 0);
    assert_int_equal(pb_add(&d->n_problems, &d->problems, p), 0);
    return p;
}

/* Replaces the problems of a node. @kind is NULL for none. */
static void report(uint64_t key, const char *kind, uint32_t prevents, uint64_t network)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(m.view, key))->description;

    while (d->n_problems > 0)
        pb_free(d->problems[--d->n_problems]);
    if (kind != NULL) {
        add_problem(d, kind)->prevents = prevents;
        d->problems[0]->network = network;
    }
    model_commit(&m, x);
    model_run(&m);
    model_advance(&m, MODEL_S(2));
    model_run(&m);
}

static uint64_t create(Swarm__V1__Service *s)
{
    uint64_t key = model_create(&m, VIEW_SERVICE, s);

    model_run(&m);
    return key;
}

static unsigned running(uint64_t service)
{
    return model_count(&m, service, TASK_STATE(RUNNING), TASK_STATE(RUNNING));
}

static bool can_start(uint64_t network, bool publishes)
{
    Swarm__V1__Service *s = build_service("probe", 1);
    uint64_t key;
    bool started;

    if (network != 0)
        build_network(s, network);
    if (publishes)
        build_publish(s, 8080, 80, false);
    key = create(s);
    started = running(key) == 1;
    model_delete(&m, key);
    model_run(&m);
    return started;
}

static void problem_prevents_only_the_tasks_that_it_names(void **state)
{
    static const struct {
        uint32_t prevents;
        bool plain, on_lan, on_other, published;
    } cases[] = {
        { PREVENTS(NOTHING), true, true, true, true },
        { PREVENTS(TASKS), false, false, false, false },
        { PREVENTS(OVERLAYS), true, false, false, false },
        { PREVENTS(INGRESS), true, true, true, false },
        { PREVENTS(NETWORK), true, false, true, true },
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        report(node, "test", cases[i].prevents, lan);
        assert_int_equal(can_start(0, false), cases[i].plain);
        assert_int_equal(can_start(lan, false), cases[i].on_lan);
        assert_int_equal(can_start(other, false), cases[i].on_other);
        assert_int_equal(can_start(0, true), cases[i].published);
    }
}

static void running_tasks_stay_and_pending_ones_name_the_problem(void **state)
{
    uint64_t web = create(build_service("web", 1));
    uint64_t first = model_in_slot(&m, web, 1);
    uint64_t second = model_node(&m, "n2", 8000000000ll, 8ll << 30);

    (void)state;
    report(node, "runtime", PREVENTS(TASKS), 0);
    report(second, "disk-full", PREVENTS(TASKS), 0);
    model_scale(&m, web, 2);
    model_run(&m);
    assert_string_equal(model_task(&m, model_in_slot(&m, web, 2))->status->err,
                        "no suitable node (node problem on 2 nodes: disk-full and others)");
    report(second, NULL, 0, 0);
    assert_int_equal(running(web), 2);
    assert_int_equal(model_in_slot(&m, web, 1), first);
    assert_int_equal(model_task(&m, model_in_slot(&m, web, 2))->node, second);
}

static void global_task_waits_for_its_node_and_says_why(void **state)
{
    uint64_t agent;

    (void)state;
    report(node, "disk-full", PREVENTS(TASKS), 0);
    agent = create(build_global("agent"));
    assert_string_equal(model_task(&m, model_on_node(&m, agent, node))->status->err,
                        "no suitable node (node problem on 1 node: disk-full)");
    report(node, NULL, 0, 0);
    assert_int_equal(running(agent), 1);
}

static void update_keeps_a_global_task_until_its_node_can_start_the_next(void **state)
{
    uint64_t agent = create(build_global("agent"));
    uint64_t first = model_on_node(&m, agent, node);
    Swarm__V1__Service *s;

    (void)state;
    report(node, "disk-full", PREVENTS(TASKS), 0);
    s = model_edit(&m, agent);
    build_image(s, "agent:2");
    model_update(&m, s);
    model_run(&m);
    model_advance(&m, MODEL_S(30));
    assert_int_equal(model_on_node(&m, agent, node), first);
    report(node, NULL, 0, 0);
    assert_int_not_equal(model_on_node(&m, agent, node), first);
    assert_int_equal(running(agent), 1);
}

/* Sets the only problem in the status of the node, which is where the allocator records its own. */
static void record_in_status(uint32_t prevents)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeStatus *status = txn_edit_node(x, view_node(m.view, node))->status;

    if (status->n_problems == 0) {
        Swarm__V1__NodeProblem *p = pb_new(&swarm__v1__node_problem__descriptor);

        assert_int_equal(pb_add(&status->n_problems, &status->problems, p), 0);
    }
    status->problems[0]->prevents = prevents;
    model_commit(&m, x);
    model_run(&m);
}

static void update_of_a_global_task_resumes_when_a_warning_replaces_the_problem(void **state)
{
    uint64_t agent = create(build_global("agent"));
    uint64_t first = model_on_node(&m, agent, node);
    Swarm__V1__Service *s;

    (void)state;
    record_in_status(PREVENTS(TASKS));
    s = model_edit(&m, agent);
    build_image(s, "agent:2");
    model_update(&m, s);
    model_run(&m);
    model_advance(&m, MODEL_S(30));
    model_run(&m);
    assert_int_equal(model_on_node(&m, agent, node), first);
    record_in_status(PREVENTS(NOTHING));
    assert_int_not_equal(model_on_node(&m, agent, node), first);
    model_delete(&m, node); /* a new allocator would remove a problem that it did not find itself */
}

static void leader_bounds_the_volumes_that_a_node_reports(void **state)
{
    Swarm__V1__NodeDescription sent = SWARM__V1__NODE_DESCRIPTION__INIT;
    Swarm__V1__NodeDescription *d;
    struct sw_err err;

    (void)state;
    sent.removed_volumes = (uint64_t[100]){ [99] = 7 };
    sent.n_removed_volumes = 100;
    d = pb_clone(&sent);
    sent.n_removed_volumes = 99;
    assert_true(description_is_awaited(&sent, d));
    for (uint64_t id = 0; id < 2; id++) {
        Swarm__V1__NodeVolume *v = pb_new(&swarm__v1__node_volume__descriptor);

        v->identity = pb_new(&swarm__v1__volume_identity__descriptor);
        v->identity->id = id;
        pb_add(&d->n_volumes, &d->volumes, v);
    }
    assert_int_equal(description_fit(d, &err), 0);
    assert_int_equal(d->n_removed_volumes, 64);
    assert_int_equal(d->removed_volumes[63], 7);
    assert_null(d->volumes[0]->identity);
    assert_non_null(d->volumes[1]->identity);
    pb_free(d);
}

static void leader_bounds_the_problems_that_a_node_reports(void **state)
{
    Swarm__V1__NodeDescription *d = pb_new(&swarm__v1__node_description__descriptor);
    char text[2000] = "\x1b[2J";
    struct sw_err err;

    (void)state;
    memset(text + 4, 'x', sizeof(text) - 5);
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(pb_set_string(&add_problem(d, text)->message, text), 0);
    assert_int_equal(description_fit(d, &err), 0);
    assert_int_equal(d->n_problems, 16);
    assert_int_equal(strlen(d->problems[0]->kind), 31);
    assert_int_equal(strlen(d->problems[0]->message), 511);
    assert_int_equal(d->problems[0]->message[0], '?');
    pb_free(d);
}

static uint64_t node_of_new_task(const char *name, uint64_t network)
{
    Swarm__V1__Service *s = build_service(name, 1);

    if (network != 0)
        build_network(s, network);
    return model_task(&m, model_in_slot(&m, create(s), 1))->node;
}

static void node_without_a_data_path_is_the_last_choice_for_overlay_tasks(void **state)
{
    uint64_t second = model_node(&m, "n2", 8000000000ll, 8ll << 30);

    (void)state;
    report(node, "data-path", PREVENTS(AVOID_OVERLAYS), 0);
    assert_int_equal(node_of_new_task("a", lan), second);
    assert_int_equal(node_of_new_task("b", lan), second);
    assert_int_equal(node_of_new_task("plain", 0), node);
    report(second, "data-path", PREVENTS(AVOID_OVERLAYS), 0);
    assert_int_equal(node_of_new_task("c", lan), node);
    report(node, NULL, 0, 0);
    assert_int_equal(node_of_new_task("d", lan), node);
    assert_int_equal(node_of_new_task("e", lan), node);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(problem_prevents_only_the_tasks_that_it_names),
        T(node_without_a_data_path_is_the_last_choice_for_overlay_tasks),
        T(running_tasks_stay_and_pending_ones_name_the_problem),
        T(global_task_waits_for_its_node_and_says_why),
        T(update_keeps_a_global_task_until_its_node_can_start_the_next),
        T(update_of_a_global_task_resumes_when_a_warning_replaces_the_problem),
        T(leader_bounds_the_problems_that_a_node_reports),
        cmocka_unit_test(leader_bounds_the_volumes_that_a_node_reports),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 * test_place.c - the search and the kept rankings choose what a pass over all nodes would, without
 * making one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>

#include "common/base/macro.h"
#include "manager/service/scheduler/scheduler_priv.h"
#include "tests/sim/model.h"

#define GIB       (1ll << 30)
#define CPU       1000000000ll
#define NODES_MAX 2000
#define ZONES     3

static struct model m;
static uint64_t nodes[NODES_MAX];
static unsigned n_nodes;

static void add_nodes(unsigned n)
{
    for (; n > 0; n--, n_nodes++) {
        char name[16];

        (void)snprintf(name, sizeof(name), "n%u", n_nodes);
        nodes[n_nodes] = model_node(&m, name, (2 + n_nodes % 3) * CPU, 8 * GIB);
        (void)snprintf(name, sizeof(name), "z%u", n_nodes % ZONES);
        model_node_label(&m, nodes[n_nodes], "zone", name);
    }
}

static int setup(void **state)
{
    (void)state;
    n_nodes = 0;
    model_init(&m, 3);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    model_fini(&m);
    return 0;
}

static uint64_t create(const char *name, uint64_t replicas, const char *constraint, bool spread)
{
    Swarm__V1__Service *s = build_service(name, replicas);

    build_restart(s, SWARM__V1__RESTART_POLICY__CONDITION__ANY, 1, 0, 0);
    if (name[0] == 'r')
        build_reserve(s, CPU, GIB);
    if (constraint != NULL)
        build_constraint(s, constraint);
    if (spread)
        build_spread(s, "node.labels.zone");
    return model_create(&m, VIEW_SERVICE, s);
}

static void restart(uint64_t service, uint64_t slot)
{
    uint64_t task = model_in_slot(&m, service, slot);

    if (task != 0 && status_state(model_task(&m, task)) == TASK_STATE(RUNNING))
        model_report(&m, task, TASK_STATE(FAILED));
    model_advance(&m, MODEL_MS(1));
    model_run(&m);
}

/* The rule of place.h, by a pass over all nodes. Return: NODES_NONE if none fits. */
static uint32_t best_of_all(const struct filter_run *f)
{
    bool spread = f->spec->task->placement != NULL && f->spec->task->placement->n_spread > 0;
    uint32_t best[ZONES] = { NODES_NONE, NODES_NONE, NODES_NONE };
    uint64_t score[ZONES] = { UINT64_MAX, UINT64_MAX, UINT64_MAX };
    unsigned tasks[ZONES] = { 0 };
    unsigned zone = 0;

    for (uint32_t i = 0; i < f->nodes->n; i++) {
        const Swarm__V1__Node *n = f->nodes->rare[i].msg;
        unsigned z =
            n != NULL && spread ? (unsigned)(n->spec->annotations->labels[0]->value[1] - '0') : 0;
        uint64_t failures =
            specs_failures(f->svc, f->spec->version, i, m.now_ns - SCHED_FAILURE_WINDOW_NS);
        uint64_t own = specs_count(f->svc, i) - filter_leaving(f, i);
        uint64_t all = f->nodes->active[i] - filter_leaving(f, i);
        uint64_t s = (failures >= SCHED_MAX_FAILURES ? failures : 0) << 48 | own << 32 | all << 16 |
                     nodes_load_permille(f->nodes, i);

        if (n != NULL && n->status->state != NODE_STATE(DOWN))
            tasks[z] += (unsigned)own;
        if (n != NULL && filter_refusal(f, i) == FILTERS && s < score[z]) {
            score[z] = s;
            best[z] = i;
        }
    }
    for (unsigned z = 1; z < ZONES; z++) {
        if (best[z] != NODES_NONE && (best[zone] == NODES_NONE || tasks[z] < tasks[zone]))
            zone = z;
    }
    return best[zone];
}

/* Places a few tasks in the scheduler's tables only, and takes them out again. */
static void compare_choices(uint64_t service)
{
    struct scheduler *s = m.sched;
    struct service_specs *svc = specs_service(&s->specs, service);
    struct spec *spec = specs_find(svc, svc->msg->spec_version);
    uint32_t leaving = (uint32_t)model_below(&m, s->nodes.n);
    struct filter_run f = {
        .view = m.view, .nodes = &s->nodes, .svc = svc, .spec = spec, .leaving_nodes = &leaving
    };
    const struct node_load load = { .spec = spec, .active = true };
    uint32_t chosen[8];
    struct candidate c;
    struct place *p;
    size_t n = 0;

    if (specs_count(svc, leaving) > 0 && s->nodes.rare[leaving].msg != NULL)
        assert_int_equal(sw_map_put(&f.leaving, leaving + 1, (void *)1), 0);
    p = place_new(&s->places, &f, m.now_ns);
    for (; n < SW_ARRAY_LEN(chosen) && place_choose(p, &c) == 0; n++) {
        assert_int_equal(c.node, best_of_all(&f));
        chosen[n] = c.node;
        nodes_charge(&s->nodes, c.node, &load);
        specs_count_add(svc, c.node, 1);
        place_charged(p, c.node);
    }
    if (n < SW_ARRAY_LEN(chosen))
        assert_int_equal(best_of_all(&f), NODES_NONE);
    place_free(p);
    sw_map_fini(&f.leaving);
    while (n-- > 0) {
        nodes_release(&s->nodes, chosen[n], &load);
        specs_count_add(svc, chosen[n], -1);
    }
}

static void change_something(uint64_t service)
{
    /* The first node of each zone stays as it is, because it decides ties between zones. */
    uint64_t node = nodes[ZONES + model_below(&m, n_nodes - ZONES)];
    struct service_specs *svc = specs_service(&m.sched->specs, service);
    uint64_t what = model_below(&m, 16);

    if (view_node(m.view, node) == NULL || what == 0) {
        add_nodes(1);
    } else if (what == 1) {
        model_node_remove(&m, node);
    } else if (what < 5) {
        model_node_state(&m, node, what == 2 ? NODE_STATE(DOWN) : NODE_STATE(READY));
    } else if (what < 7) {
        model_node_label(&m, node, "zone", what == 5 ? "z0" : "z1");
    } else if (what < 9) {
        model_scale(&m, service, model_below(&m, 2 * n_nodes));
    } else if (what < 12) {
        for (unsigned i = 0; i < SCHED_MAX_FAILURES; i++)
            specs_failed(svc, (struct spec_failure){ .version = svc->msg->spec_version,
                                                     .node = nodes_find(&m.sched->nodes, node),
                                                     .at_ns = m.now_ns });
    } else if (what == 12) {
        model_advance(&m, SCHED_FAILURE_WINDOW_NS / 3);
    } else {
        restart(service, 1 + model_below(&m, 5));
    }
    model_run(&m);
}

static void choices_equal_those_of_a_full_pass(void **state)
{
    uint64_t services[5];

    (void)state;
    add_nodes(120);
    services[0] = create("small", 5, NULL, false);
    services[1] = create("everywhere", 250, NULL, false);
    services[2] = create("reserving", 100, "node.labels.zone == z1", false);
    services[3] = create("spread", 50, NULL, true);
    services[4] = create("reserving-spread", 50, NULL, true);
    model_run(&m);
    for (unsigned i = 0; i < 400; i++) {
        change_something(services[model_below(&m, SW_ARRAY_LEN(services))]);
        compare_choices(services[model_below(&m, SW_ARRAY_LEN(services))]);
    }
}

static void one_change_evaluates_few_of_many_nodes(void **state)
{
    uint64_t services[4];
    uint64_t before;

    (void)state;
    add_nodes(NODES_MAX);
    services[0] = create("small", 3, NULL, false);
    services[1] = create("everywhere", NODES_MAX + 10, NULL, false);
    services[2] = create("pinned", 3, "node.hostname == n1500", false);
    services[3] = create("spread", 3, NULL, true);
    model_run(&m);
    for (unsigned round = 0; round < 3; round++) { /* the first two catch up with the creation */
        for (size_t i = 0; i < SW_ARRAY_LEN(services); i++) {
            before = m.sched->places.evaluated;
            restart(services[i], 1 + round);
            if (round == 2)
                assert_in_range(m.sched->places.evaluated - before, 1, 60);
        }
    }
    before = m.sched->places.evaluated;
    (void)create("new", 1, NULL, false);
    model_run(&m);
    assert_in_range(m.sched->places.evaluated - before, 1, 60);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(choices_equal_those_of_a_full_pass, setup, teardown),
        cmocka_unit_test_setup_teardown(one_change_evaluates_few_of_many_nodes, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 * Filters, order, preferences, explanations. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/service/scheduler/scheduler.h"
#include "manager/view/description.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define GIB             (1ll << 30)
#define CPU             1000000000ll
#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x

struct fixture {
    struct model m;
    uint64_t n[4];
};

static int setup(void **state)
{
    static struct fixture f;
    static const char *const names[] = { "n0", "n1", "n2", "n3" };

    model_init(&f.m, 6);
    for (unsigned i = 0; i < 4; i++)
        f.n[i] = model_node(&f.m, names[i], 4 * CPU, 8 * GIB);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    model_settle(&f->m);
    assert_true(model_is_quiet(&f->m));
    model_fini(&f->m);
    return 0;
}

static uint64_t create(struct fixture *f, Swarm__V1__Service *s)
{
    uint64_t key = model_create(&f->m, VIEW_SERVICE, s);

    model_run(&f->m);
    return key;
}

static unsigned on(struct fixture *f, unsigned node, uint64_t service)
{
    unsigned n = 0;

    sw_list_each(l, &view_node(f->m.view, f->n[node])->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_node)->t;

        n += t->service == service && status_wanted(t);
    }
    return n;
}

static const char *why(struct fixture *f, uint64_t service, uint64_t slot)
{
    const Swarm__V1__Task *t = model_task(&f->m, model_in_slot(&f->m, service, slot));

    assert_non_null(t);
    assert_int_equal(status_state(t), TASK_STATE(PENDING));
    return t->status->err;
}

static void tasks_of_a_service_spread_before_all_tasks_do(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("busy", 6);
    uint64_t web;

    build_constraint(s, "node.hostname == n0");
    (void)create(f, s);
    web = create(f, build_service("web", 4));
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(on(f, i, web), 1);
    web = create(f, build_service("other", 3)); /* n0 is the fullest */
    assert_int_equal(on(f, 0, web), 0);
}

static void reservations_are_filled_but_never_exceeded(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("db", 9);
    uint64_t db;

    build_reserve(s, 2 * CPU, 0);
    db = create(f, s);
    assert_int_equal(model_count(&f->m, db, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 8);
    assert_string_equal(why(f, db, 9), "no suitable node (insufficient resources on 4 nodes): "
                                       "needs 2 CPU; at most 0 CPU free");
    model_report(&f->m, model_in_slot(&f->m, db, 1), TASK_STATE(FAILED));
    model_advance(&f->m, MODEL_MS(200)); /* what was freed is used */
    model_run(&f->m);
    assert_int_equal(status_state(model_task(&f->m, model_in_slot(&f->m, db, 9))),
                     TASK_STATE(RUNNING));
}

struct race {
    uint64_t old, replacement;
};

/* Makes the next transaction that touches the replacement fail, and ends the old task. */
static bool fail_old_task(void *arg, struct model *m)
{
    const struct race *r = arg;
    struct txn *x = model_begin(m);

    m->interfere = NULL;
    assert_non_null(txn_edit_task(x, view_task(m->view, r->replacement)));
    model_commit(m, x);
    model_report(m, r->old, TASK_STATE(FAILED));
    return true;
}

static void pending_task_whose_deletion_was_refused_is_still_placed(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("db", 4);
    struct race r;
    uint64_t db, node;

    f->m.orchestrator_first = true;
    build_reserve(s, 4 * CPU, 0);
    db = create(f, s);
    r.old = model_in_slot(&f->m, db, 1);
    node = model_task(&f->m, r.old)->node;
    model_node_state(&f->m, node, NODE_STATE(DOWN));
    model_advance(&f->m, MODEL_S(1));
    r.replacement = model_in_slot(&f->m, db, 1);
    model_node_state(&f->m, node, NODE_STATE(READY)); /* so the replacement is to be dropped */
    f->m.interfere = fail_old_task;
    f->m.arg = &r;
    model_advance(&f->m, MODEL_S(1));
    assert_int_equal(model_task(&f->m, r.replacement)->node, node);
}

static void least_reserved_of_equals_is_chosen(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("big", 1);
    uint64_t small;
    uint64_t first;

    build_reserve(s, 0, 4 * GIB);
    first = create(f, s); /* the oldest node */
    assert_int_equal(on(f, 0, first), 1);
    s = build_service("fill", 3);
    build_constraint(s, "node.hostname != n0");
    (void)create(f, s); /* now every node has one task */
    small = create(f, build_service("small", 1));
    assert_int_equal(on(f, 0, small), 0);
    assert_int_equal(on(f, 1, small), 1);
}

/* Somebody meant 41 and typed 4100. */
static void a_node_takes_no_more_than_a_thousand_tasks(void **state)
{
    struct fixture *f = *state;
    uint64_t slip = create(f, build_service("slip", 4100));
    unsigned waiting = 0;

    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(on(f, i, slip), 1000);
    sw_list_each(l, view_list(f->m.view, VIEW_TASK))
    {
        const Swarm__V1__Task *t = view_as_task(sw_list_entry(l, struct view_object, link))->t;

        if (status_state(t) != TASK_STATE(PENDING))
            continue;
        waiting++;
        assert_string_equal(t->status->err,
                            "no suitable node (1000 tasks, the most a node takes, on 4 nodes)");
    }
    assert_int_equal(waiting, 100);
}

static void the_explanation_is_sorted_by_number_of_nodes(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db;

    model_node_availability(&f->m, f->n[3], AVAILABILITY(PAUSE));
    build_constraint(s, "node.labels.disk == ssd");
    model_node_label(&f->m, f->n[0], "disk", "ssd");
    build_reserve(s, 5 * CPU, 0);
    db = create(f, s);
    assert_string_equal(why(f, db, 1), "no suitable node (insufficient resources on 3 nodes; "
                                       "1 node not available for new tasks): "
                                       "needs 5 CPU; at most 4 CPU free");
    model_delete(&f->m, db);
    model_run(&f->m);
    s = build_service("db2", 1);
    build_constraint(s, "node.labels.disk == ssd");
    build_constraint(s, "node.hostname == n1");
    db = create(f, s);
    assert_string_equal(why(f, db, 1),
                        "no suitable node (scheduling constraints not satisfied on 3 nodes; "
                        "1 node not available for new tasks)");
}

static void without_any_node_there_is_nothing_to_explain(void **state)
{
    struct fixture *f = *state;
    uint64_t web;

    for (unsigned i = 0; i < 4; i++)
        model_node_remove(&f->m, f->n[i]);
    web = create(f, build_service("web", 1));
    assert_string_equal(why(f, web, 1), "no suitable node");
}

static void host_ports_keep_tasks_apart(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 5);
    uint64_t web;

    build_publish(s, 80, 8080, true);
    web = create(f, s);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(on(f, i, web), 1);
    assert_string_equal(why(f, web, 5),
                        "no suitable node (host-mode port already in use on 4 nodes)");
    s = build_service("other", 1);
    build_publish(s, 81, 8080, true);
    assert_int_equal(model_count(&f->m, create(f, s), TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 1);
}

static unsigned running_on_address(struct fixture *f, const char *name, const char *host_ip)
{
    Swarm__V1__Service *s = build_service(name, 4);

    build_publish(s, 80, 8080, true);
    assert_int_equal(pb_set_string(&s->spec->endpoint->ports[0]->host_ip, host_ip), 0);
    return (unsigned)model_count(&f->m, create(f, s), TASK_STATE(RUNNING), TASK_STATE(RUNNING));
}

static void host_ports_on_different_addresses_share_a_node(void **state)
{
    assert_int_equal(running_on_address(*state, "a", "127.0.0.1"), 4);
    assert_int_equal(running_on_address(*state, "b", "127.0.0.2"), 4);
    assert_int_equal(running_on_address(*state, "c", "::"), 4);
    assert_int_equal(running_on_address(*state, "d", "127.0.0.2"), 0);
    assert_int_equal(running_on_address(*state, "e", "0.0.0.0"), 0);
    assert_int_equal(running_on_address(*state, "f", ""), 0);
}

static void at_most_max_replicas_per_node(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 9);
    uint64_t web;

    build_placement(s)->max_replicas = 2;
    web = create(f, s);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(on(f, i, web), 2);
    assert_string_equal(why(f, web, 9), "no suitable node (max replicas per node limit exceed)");
}

static void platforms_of_the_image_are_respected(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 1);
    Swarm__V1__Platform *p = pb_new(&swarm__v1__platform__descriptor);
    uint64_t web;

    (void)pb_set_string(&p->os, "linux");
    (void)pb_set_string(&p->arch, "arm64");
    (void)build_placement(s);
    (void)pb_add(&s->spec->task->placement->n_platforms, &s->spec->task->placement->platforms, p);
    web = create(f, s);
    assert_string_equal(why(f, web, 1), "no suitable node (unsupported platform on 4 nodes)");
}

/* An image says "arm64" and "amd64", whereas a node reports "aarch64" and "x86_64". */
static void tasks_go_to_the_architectures_of_their_image(void **state)
{
    static const struct {
        const char *name, *archs[2];
        unsigned on_x86, on_arm;
    } rows[] = {
        { "arm", { "arm64" }, 0, 12 },
        { "x86", { "amd64" }, 4, 0 },
        { "both", { "amd64", "arm64" }, 3, 3 },
    };
    struct fixture *f = *state;
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Node *arm = txn_edit_node(x, view_node(f->m.view, f->n[3]));

    (void)pb_set_string(&arm->description->arch, "aarch64");
    model_commit(&f->m, x);
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        Swarm__V1__Service *s = build_service(rows[i].name, 12);
        Swarm__V1__Placement *placement = build_placement(s);
        uint64_t service;

        for (size_t j = 0; j < 2 && rows[i].archs[j] != NULL; j++) {
            Swarm__V1__Platform *p = pb_new(&swarm__v1__platform__descriptor);

            (void)pb_set_string(&p->os, "linux");
            (void)pb_set_string(&p->arch, rows[i].archs[j]);
            (void)pb_add(&placement->n_platforms, &placement->platforms, p);
        }
        service = create(f, s);
        for (unsigned node = 0; node < 4; node++)
            assert_int_equal(on(f, node, service), node == 3 ? rows[i].on_arm : rows[i].on_x86);
    }
}

static void volume_drivers_must_be_there(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 1);
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);
    uint64_t web;

    m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    (void)pb_set_string(&m->volume_driver, "rexray");
    (void)pb_add(&s->spec->task->container->n_mounts, &s->spec->task->container->mounts, m);
    web = create(f, s);
    assert_string_equal(why(f, web, 1), "no suitable node (missing plugin on 4 nodes)");
}

static void mount_without_a_driver_needs_the_volume_and_its_plugin(void **state)
{
    struct fixture *f = *state;
    struct txn *x = model_begin(&f->m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(f->m.view, f->n[2]))->description;
    Swarm__V1__NodeVolume *v = pb_new(&swarm__v1__node_volume__descriptor);
    Swarm__V1__Plugin *p = pb_new(&swarm__v1__plugin__descriptor);
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);
    Swarm__V1__Service *s = build_service("web", 2);
    uint64_t web;

    pb_set_string(&v->name, "data");
    pb_set_string(&v->driver, "rexray");
    v->mounted = true;
    pb_add(&d->n_volumes, &d->volumes, v);
    model_commit(&f->m, x);
    m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    pb_set_string(&m->source, "data");
    pb_add(&s->spec->task->container->n_mounts, &s->spec->task->container->mounts, m);
    web = create(f, s);
    assert_string_equal(
        why(f, web, 1),
        "no suitable node (missing plugin volume on 3 nodes; missing plugin on 1 node)");

    x = model_begin(&f->m);
    d = txn_edit_node(x, view_node(f->m.view, f->n[2]))->description;
    pb_set_string(&p->type, "Volume");
    pb_set_string(&p->name, "rexray:latest");
    pb_add(&d->n_plugins, &d->plugins, p);
    model_commit(&f->m, x);
    model_advance(&f->m, 1000000000ll);
    assert_int_equal(on(f, 2, web), 2);
}

static void named_resources_are_given_out_once(void **state)
{
    struct fixture *f = *state;
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(f->m.view, f->n[2]));
    Swarm__V1__Service *s = build_service("train", 3);
    const Swarm__V1__Task *first;
    const Swarm__V1__Task *second;
    uint64_t train;

    for (unsigned i = 0; i < 2; i++) {
        Swarm__V1__GenericResource *g = pb_new(&swarm__v1__generic_resource__descriptor);

        (void)pb_set_string(&g->kind, "gpu");
        (void)pb_set_string(&g->value, i == 0 ? "A" : "B");
        (void)pb_add(&n->description->resources->n_generic, &n->description->resources->generic, g);
    }
    model_commit(&f->m, x);
    build_generic(s, "gpu", 1);
    train = create(f, s);
    first = model_task(&f->m, model_in_slot(&f->m, train, 1));
    second = model_task(&f->m, model_in_slot(&f->m, train, 2));
    assert_int_equal(first->node, f->n[2]);
    assert_string_equal(first->assigned_generic[0]->value, "A");
    assert_string_equal(second->assigned_generic[0]->value, "B");
    assert_string_equal(why(f, train, 3), "no suitable node (insufficient resources on 4 nodes): "
                                          "needs 1 gpu; at most 0 gpu free");
}

static void offer_gpus(struct fixture *f, uint64_t node, const char *names)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Resources *r = txn_edit_node(x, view_node(f->m.view, node))->description->resources;

    for (; *names != '\0'; names++) {
        Swarm__V1__GenericResource *g = pb_new(&swarm__v1__generic_resource__descriptor);

        (void)pb_set_string(&g->kind, "gpu");
        (void)pb_set_string(&g->value, (char[]){ *names, '\0' });
        (void)pb_add(&r->n_generic, &r->generic, g);
    }
    model_commit(&f->m, x);
}

static void expect_gpus(struct fixture *f, uint64_t service, const char *names)
{
    const Swarm__V1__Task *t = model_task(&f->m, model_in_slot(&f->m, service, 1));

    assert_int_equal(t->n_assigned_generic, strlen(names));
    for (size_t i = 0; i < t->n_assigned_generic; i++)
        assert_int_equal(t->assigned_generic[i]->value[0], names[i]);
}

static void reservations_of_one_kind_add_up_and_may_name_a_resource(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("train", 2);
    uint64_t train;

    offer_gpus(f, f->n[2], "ABCDEF");
    build_generic(s, "gpu", 1);
    build_generic(s, "gpu", 0);
    build_generic(s, "gpu", 1);
    (void)pb_set_string(&s->spec->task->resources->reservations->generic[1]->value, "B");
    train = create(f, s);
    expect_gpus(f, train, "BAC");
    assert_int_equal(model_task(&f->m, model_in_slot(&f->m, train, 2))->node, 0);
}

static void all_gpus_are_reserved_only_on_a_node_where_all_are_free(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *small = build_service("small", 1);
    Swarm__V1__Service *large = build_service("large", 1);
    uint64_t first, second;

    offer_gpus(f, f->n[2], "AB");
    build_generic(small, "gpu", 1);
    build_generic(large, "gpu", -1);
    first = create(f, small);
    second = create(f, large);
    assert_int_equal(model_task(&f->m, model_in_slot(&f->m, second, 1))->node, 0);
    model_delete(&f->m, first);
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(1));
    expect_gpus(f, second, "AB");
}

static void preferences_equalise_branches(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 6);
    uint64_t web;

    model_node_label(&f->m, f->n[0], "zone", "east");
    model_node_label(&f->m, f->n[1], "zone", "west");
    model_node_label(&f->m, f->n[2], "zone", "west");
    model_node_label(&f->m, f->n[3], "zone", "west");
    build_spread(s, "node.labels.zone");
    web = create(f, s);
    assert_int_equal(on(f, 0, web), 3);
    assert_int_equal(on(f, 1, web) + on(f, 2, web) + on(f, 3, web), 3);
}

static void overflow_goes_to_branches_with_room(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 6);
    uint64_t web;

    model_node_label(&f->m, f->n[0], "zone", "east");
    build_spread(s, "node.labels.zone");
    build_reserve(s, 2 * CPU, 0);
    web = create(f, s);
    assert_int_equal(on(f, 0, web), 2);
    assert_int_equal(model_count(&f->m, web, TASK_STATE(RUNNING), TASK_STATE(RUNNING)), 6);
}

static void a_node_where_it_fails_again_and_again_comes_last(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t web;

    build_restart(s, SWARM__V1__RESTART_POLICY__CONDITION__ANY, 0, 0, 0);
    web = create(f, s);
    for (unsigned i = 0; i < 5; i++) {
        assert_int_equal(on(f, 0, web), 1); /* empty nodes are equal: always the oldest */
        model_report(&f->m, model_in_slot(&f->m, web, 1), TASK_STATE(FAILED));
        model_run(&f->m);
    }
    assert_int_equal(on(f, 0, web), 0);
    assert_int_equal(on(f, 1, web), 1);
    model_advance(&f->m, MODEL_S(301));
    model_report(&f->m, model_in_slot(&f->m, web, 1), TASK_STATE(FAILED));
    model_run(&f->m);
    assert_int_equal(on(f, 0, web), 1);
}

static void placements_are_the_same_for_every_leader(void **state)
{
    struct fixture *f = *state;
    uint64_t a;
    uint64_t b;

    a = create(f, build_service("a", 7));
    model_new_leader(&f->m);
    b = create(f, build_service("b", 7));
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(on(f, i, a) + on(f, i, b), i < 2 ? 4 : 3);
}

static unsigned placed(struct fixture *f)
{
    unsigned n = 0;

    sw_list_each(l, view_list(f->m.view, VIEW_TASK))
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_object, link)->msg;

        n += t->node != 0;
    }
    return n;
}

static Swarm__V1__Service *whole_node(const char *name, uint64_t replicas)
{
    Swarm__V1__Service *s = build_service(name, replicas);

    build_reserve(s, 4 * CPU, 0);
    return s;
}

/* Each of many small services with a preference has the filters run over all nodes: one step may not do them all,
 * since the loop it runs on has heartbeats to send. What is left for the next step is placed, and
 * counted, once: all other nodes are free afterwards. */
static void a_step_is_short_with_many_services_too(void **state)
{
    enum { NODES = 640, SERVICES = 300 };
    struct fixture *f = *state;
    unsigned before = 0;
    unsigned most = 0;
    char name[16];
    uint64_t rest;

    for (unsigned i = 0; i < NODES; i++) {
        (void)snprintf(name, sizeof(name), "more%u", i);
        (void)model_node(&f->m, name, 4 * CPU, 8 * GIB);
    }
    for (unsigned i = 0; i < SERVICES; i++) {
        Swarm__V1__Service *s;

        (void)snprintf(name, sizeof(name), "s%u", i);
        s = whole_node(name, 1);
        build_spread(s, "node.labels.zone");
        (void)model_create(&f->m, VIEW_SERVICE, s);
    }
    for (unsigned i = 0; i < 20; i++) {
        unsigned now;

        (void)model_round(&f->m);
        now = placed(f);
        most = SW_MAX(most, now - before);
        before = now;
    }
    assert_int_equal(before, SERVICES);
    assert_true(most * (NODES / SCHED_NODES_PER_TASK) <=
                SCHED_TASKS_PER_STEP + NODES / SCHED_NODES_PER_TASK);
    rest = create(f, whole_node("rest", NODES + 4 - SERVICES));
    assert_int_equal(model_count(&f->m, rest, TASK_STATE(RUNNING), TASK_STATE(ASSIGNED)),
                     NODES + 4 - SERVICES);
}

static void set_all(struct fixture *f, Swarm__V1__NodeAvailability a)
{
    for (unsigned i = 0; i < 4; i++)
        model_node_availability(&f->m, f->n[i], a);
    model_run(&f->m);
}

/* After a power cut, the first node to return has capacity for half of the tasks. */
static void scarce_capacity_is_shared_between_services(void **state)
{
    struct fixture *f = *state;
    uint64_t services[2];

    set_all(f, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    for (unsigned i = 0; i < 2; i++) {
        Swarm__V1__Service *s = build_service(i == 0 ? "a" : "b", 4);

        build_reserve(s, CPU, 0);
        services[i] = create(f, s);
    }
    for (unsigned i = 0; i < 2; i++) {
        model_advance(&f->m, MODEL_S(1));
        model_node_availability(&f->m, f->n[i], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
        model_run(&f->m);
        assert_int_equal(on(f, i, services[0]), 2);
        assert_int_equal(on(f, i, services[1]), 2);
    }
}

static void what_a_removed_service_still_uses_is_known_to_the_next_leader(void **state)
{
    struct fixture *f = *state;
    uint64_t old = create(f, whole_node("old", 4));
    uint64_t fresh;

    model_delete(&f->m, old);
    model_settle(&f->m); /* its tasks are to go, no agent has said that they did */
    model_new_leader(&f->m);
    fresh = model_create(&f->m, VIEW_SERVICE, whole_node("fresh", 4));
    model_settle(&f->m);
    assert_int_equal(model_count(&f->m, fresh, TASK_STATE(RUNNING), TASK_STATE(ASSIGNED)), 0);
    model_run(&f->m);
    model_advance(&f->m, MODEL_S(1));
    assert_int_equal(model_count(&f->m, fresh, TASK_STATE(RUNNING), TASK_STATE(ASSIGNED)), 4);
}

static void set_system_memory(struct fixture *f, uint64_t node, int64_t bytes)
{
    struct txn *x = model_begin(&f->m);

    txn_edit_node(x, view_node(f->m.view, node))->description->system_memory_bytes = bytes;
    model_commit(&f->m, x);
    model_run(&f->m);
}

static void memory_of_the_system_cannot_be_reserved_and_evicts_nothing(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("db", 8);
    uint64_t db;

    set_system_memory(f, f->n[0], GIB);
    set_system_memory(f, f->n[1], 9 * GIB);
    build_reserve(s, 0, 4 * GIB);
    db = create(f, s);
    assert_int_equal(on(f, 0, db), 1);
    assert_int_equal(on(f, 1, db), 0);
    set_system_memory(f, f->n[2], GIB);
    assert_int_equal(on(f, 2, db), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(tasks_of_a_service_spread_before_all_tasks_do),
        T(reservations_are_filled_but_never_exceeded),
        T(least_reserved_of_equals_is_chosen),
        T(pending_task_whose_deletion_was_refused_is_still_placed),
        T(a_node_takes_no_more_than_a_thousand_tasks),
        T(the_explanation_is_sorted_by_number_of_nodes),
        T(without_any_node_there_is_nothing_to_explain),
        T(host_ports_keep_tasks_apart),
        T(host_ports_on_different_addresses_share_a_node),
        T(at_most_max_replicas_per_node),
        T(platforms_of_the_image_are_respected),
        T(tasks_go_to_the_architectures_of_their_image),
        T(volume_drivers_must_be_there),
        T(mount_without_a_driver_needs_the_volume_and_its_plugin),
        T(named_resources_are_given_out_once),
        T(reservations_of_one_kind_add_up_and_may_name_a_resource),
        T(all_gpus_are_reserved_only_on_a_node_where_all_are_free),
        T(preferences_equalise_branches),
        T(memory_of_the_system_cannot_be_reserved_and_evicts_nothing),
        T(overflow_goes_to_branches_with_room),
        T(a_node_where_it_fails_again_and_again_comes_last),
        T(placements_are_the_same_for_every_leader),
        T(a_step_is_short_with_many_services_too),
        T(scarce_capacity_is_shared_between_services),
        T(what_a_removed_service_still_uses_is_known_to_the_next_leader),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

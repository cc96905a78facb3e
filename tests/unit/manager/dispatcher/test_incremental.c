/* SPDX-License-Identifier: Apache-2.0
 * After any sequence of changes, stalls, reconnects and elections, the messages that a node has
 * received must add up to the tables that are built from the view. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "manager/view/stack/state.h"
#include "proto/pb.h"
#include "tests/lib/test_rounds.h"
#include "tests/unit/manager/dispatcher/cluster.h"

enum { SEEDS = 12, STEPS = 120, SERVICES = 5, NETWORKS = 3, SMALL_CLUSTER = 5 };

struct run {
    struct cluster *c;
    struct model *m;
    uint64_t services[SERVICES];
    uint64_t networks[NETWORKS];
    unsigned names;
};

static uint64_t below(struct run *r, uint64_t n)
{
    return model_below(r->m, n);
}

/* Node 0 is never removed. */
static struct node *some_node(struct run *r)
{
    struct node *n = &r->c->n[below(r, r->c->n_nodes)];

    return n->key != 0 ? n : &r->c->n[0];
}

/* ---- changes of the cluster ------------------------------------------------------------------ */

static void create_service(struct run *r, uint64_t *key)
{
    Swarm__V1__Service *s;
    char name[32];

    (void)snprintf(name, sizeof(name), "s%u", r->names++);
    s = below(r, 5) == 0 ? build_global(name) : build_service(name, below(r, 5));
    for (unsigned i = 0; i < NETWORKS; i++) {
        if (below(r, 3) == 0)
            build_network(s, r->networks[i]);
    }
    if (below(r, 3) == 0)
        build_publish(s, 8000 + r->names, 80, false);
    if (below(r, 2) == 0)
        assert_int_equal(pb_set_string(&s->spec->task->container->hostname,
                                       "{{.Node.Hostname}}-{{index .Service.Labels \"zone\"}}"),
                         0);
    *key = model_create(r->m, VIEW_SERVICE, s);
}

static void update_service(struct run *r, uint64_t key)
{
    Swarm__V1__Service *s = model_edit(r->m, key);
    Swarm__V1__Annotations *a = s->spec->annotations;
    char text[32];

    (void)snprintf(text, sizeof(text), "v%u", r->names++);
    if (below(r, 2) == 0) {
        build_image(s, text);
    } else {
        if (a->n_labels == 0)
            assert_int_equal(
                pb_add(&a->n_labels, &a->labels, pb_new(&swarm__v1__label__descriptor)), 0);
        assert_int_equal(pb_set_string(&a->labels[0]->key, "zone"), 0);
        assert_int_equal(pb_set_string(&a->labels[0]->value, text), 0);
    }
    model_update(r->m, s);
}

static void change_service(struct run *r)
{
    uint64_t *key = &r->services[below(r, SERVICES)];
    uint64_t what = below(r, 4);

    if (*key == 0) {
        create_service(r, key);
    } else if (what == 0) {
        model_delete(r->m, *key);
        *key = 0;
    } else if (what == 1 || view_service(r->m->view, *key)->s->spec->mode_case !=
                                SWARM__V1__SERVICE_SPEC__MODE_REPLICATED) {
        update_service(r, *key);
    } else {
        model_scale(r->m, *key, below(r, 7));
    }
}

static void fail_task(struct run *r)
{
    const struct view_node *n = view_node(r->m->view, some_node(r)->key);

    if (n->n_tasks > 0)
        model_report(r->m, sw_list_entry(n->tasks.prev, struct view_task, of_node)->o->key,
                     TASK_STATE(FAILED));
}

static void toggle_standalone_container(struct run *r, Swarm__V1__NodeDescription *d)
{
    Swarm__V1__StandaloneEndpoint *e;

    if (d->n_standalone_endpoints > 0 && below(r, 2) == 0) {
        pb_free(d->standalone_endpoints[--d->n_standalone_endpoints]);
        return;
    }
    e = pb_new(&swarm__v1__standalone_endpoint__descriptor);
    e->container_id = sw_asprintf("%064u", r->names++);
    e->network = sw_asprintf("net%u", (unsigned)below(r, NETWORKS));
    assert_int_equal(pb_add(&d->n_standalone_endpoints, &d->standalone_endpoints, e), 0);
}

static void edit_node(struct run *r)
{
    struct txn *x = model_begin(r->m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(r->m->view, some_node(r)->key));
    Swarm__V1__NodeDescription *d = n->description;
    char text[32];

    (void)snprintf(text, sizeof(text), "10.1.0.%u", r->names++ % 250);
    switch (below(r, 7)) {
    case 0:
        assert_int_equal(pb_set_string(&d->data_addr, text), 0);
        break;
    case 1:
        assert_int_equal(pb_set_string(&d->hostname, text), 0);
        break;
    case 2:
        assert_int_equal(pb_add(&d->n_images, &d->images, sw_strdup(text)), 0);
        break;
    case 3:
        n->certificate->min_serial = 1;
        break;
    default:
        toggle_standalone_container(r, d);
    }
    model_commit(r->m, x);
}

static void join_or_remove_node(struct run *r)
{
    struct node *n = some_node(r);

    if (below(r, 2) == 0 || n == &r->c->n[0]) {
        cluster_connect(r->c, cluster_add_node(r->c));
        return;
    }
    model_node_remove(r->m, n->key);
    cluster_disconnect(n);
    n->key = 0;
}

static void add_epoch(struct run *r)
{
    struct txn *x = model_begin(r->m);
    Swarm__V1__Cluster *c =
        txn_edit(x, view_object(r->m->view, view_cluster(r->m->view)->meta->key));
    Swarm__V1__EpochSecret *e = pb_new(&swarm__v1__epoch_secret__descriptor);

    e->epoch = ++r->names;
    assert_int_equal(pb_add(&c->n_epochs, &c->epochs, e), 0);
    model_commit(r->m, x);
}

/* ---- faults of the sessions ------------------------------------------------------------------ */

static void disturb_session(struct run *r)
{
    struct node *n = some_node(r);

    switch (below(r, 6)) {
    case 0:
        cluster_disconnect(n);
        break;
    case 1:
        cluster_disconnect(n);
        cluster_connect(r->c, n);
        break;
    case 2:
        n->replica.refuse_diffs = 1;
        break;
    case 3:
        cluster_elect(r->c);
        break;
    default:
        if (n->stream != NULL)
            sw_rpc_stream_pause(n->stream);
    }
}

static void heal_and_check(struct run *r)
{
    for (size_t i = 0; i < r->c->n_nodes; i++) {
        struct node *n = &r->c->n[i];

        n->replica.refuse_diffs = 0;
        if (n->stream != NULL)
            sw_rpc_stream_resume(n->stream);
        /* A table that has failed twice waits for heartbeats, which these nodes do not send. */
        if (n->key != 0 && (n->stream == NULL || n->tables.any_failed))
            cluster_connect(r->c, n);
    }
    cluster_check(r->c);
}

static void step(struct run *r)
{
    uint64_t what = below(r, 20);

    if (what < 5)
        change_service(r);
    else if (what < 7)
        fail_task(r);
    else if (what < 10)
        edit_node(r);
    else if (what < 12)
        join_or_remove_node(r);
    else if (what < 13)
        cluster_set_keys(r->c, some_node(r), r->names++);
    else if (what < 14)
        add_epoch(r);
    else if (what < 16)
        model_node_state(r->m, some_node(r)->key,
                         below(r, 2) == 0 ? NODE_STATE(DOWN) : NODE_STATE(READY));
    else
        disturb_session(r);
    if (below(r, 3) > 0)
        model_settle(r->m);
    if (below(r, 2) > 0)
        model_obey(r->m);
    if (below(r, 8) == 0)
        model_advance(r->m, MODEL_S(20));
    for (uint64_t n = below(r, 4); n > 0; n--)
        cluster_turn(r->c);
}

static uint64_t create_network(struct model *m, unsigned number)
{
    char name[32];
    uint64_t key;
    struct txn *x;

    (void)snprintf(name, sizeof(name), "net%u", number);
    key = model_network(m, name, "");
    x = model_begin(m);
    ((Swarm__V1__Network *)txn_edit(x, view_object(m->view, key)))->spec->attachable = true;
    model_commit(m, x);
    return key;
}

static void run_seed(uint64_t seed)
{
    struct run r = { .c = cluster_new(seed, 4, SMALL_CLUSTER) };

    print_message("seed %llu\n", (unsigned long long)seed);
    r.m = &r.c->m;
    for (unsigned i = 0; i < NETWORKS; i++)
        r.networks[i] = create_network(r.m, i);
    model_settle(r.m);
    for (unsigned i = 0; i < STEPS; i++) {
        step(&r);
        if (below(&r, 4) == 0)
            heal_and_check(&r);
    }
    heal_and_check(&r);
    cluster_free(r.c);
}

/* SWARM_TEST_SEEDS=N runs more seeds. */
static void applied_differences_equal_tables_built_from_the_view(void **state)
{
    const char *more = getenv("SWARM_TEST_SEEDS");
    uint64_t seeds = sw_uint_or(more, TEST_ROUNDS(SEEDS));

    (void)state;
    for (uint64_t seed = 1; seed <= seeds; seed++)
        run_seed(seed);
}

static void put_and_expect(struct cluster *c, enum resource_type type, const void *payload,
                           bool replacing)
{
    struct txn *x = model_begin(&c->m);

    resource_put(x, c->m.view, type, "web", payload);
    model_commit(&c->m, x);
    cluster_check(c);
    assert_int_equal(
        stack_is_replacing(c->m.view, view_by_name(c->m.view, VIEW_SERVICE, "web")->msg),
        replacing);
}

/* The service has a route but no task and no port, so only the mark puts it into the ingress table. */
static void mark_of_a_replaced_service_follows_its_stack(void **state)
{
    static char name[] = "web";
    struct cluster *c = cluster_new(1, 2, SMALL_CLUSTER);
    Swarm__V1__StackAttempt attempt = SWARM__V1__STACK_ATTEMPT__INIT;
    Swarm__V1__StackMember member = SWARM__V1__STACK_MEMBER__INIT;
    Swarm__V1__Stack stack = SWARM__V1__STACK__INIT;
    Swarm__V1__Service *s = build_service(name, 1);

    (void)state;
    pb_add(&s->n_routes, &s->routes, pb_new(&swarm__v1__route_status__descriptor));
    member.service = model_create(&c->m, VIEW_SERVICE, s);
    member.stack = name;
    stack.attempt = &attempt;
    stack.first_new_key = member.service; /* this request has created it */
    stack.pass = member.replaced_pass = 1;
    put_and_expect(c, RESOURCE_STACK, &stack, false);
    put_and_expect(c, RESOURCE_STACK_MEMBER, &member, false);

    stack.first_new_key++;
    stack.pass = member.replaced_pass = 2;
    put_and_expect(c, RESOURCE_STACK, &stack, false);
    put_and_expect(c, RESOURCE_STACK_MEMBER, &member, true);
    stack.pass++;
    attempt.is_withdrawn = true;
    put_and_expect(c, RESOURCE_STACK, &stack, true);

    cluster_elect(c);
    cluster_connect(c, &c->n[0]);
    cluster_check(c);
    attempt.phase = STACK_PHASE(FAILED);
    put_and_expect(c, RESOURCE_STACK, &stack, false);
    cluster_free(c);
}

/* cluster_check() compares the nodes' tables with those of expected.c, which lists each handover that counts. */
static void port_of_a_removed_service_is_listed_until_its_stack_has_a_result(void **state)
{
    static char name[] = "web", former[] = "site";
    struct cluster *c = cluster_new(1, 2, SMALL_CLUSTER);
    Swarm__V1__PortConfig port = SWARM__V1__PORT_CONFIG__INIT, *ports[] = { &port };
    Swarm__V1__StackHandover handover = SWARM__V1__STACK_HANDOVER__INIT, *all[] = { &handover };
    Swarm__V1__StackAttempt attempt = SWARM__V1__STACK_ATTEMPT__INIT;
    Swarm__V1__StackMember member = SWARM__V1__STACK_MEMBER__INIT;
    Swarm__V1__Stack stack = SWARM__V1__STACK__INIT;
    Swarm__V1__Service *s = build_service(name, 1);
    struct txn *x;

    (void)state;
    port.published = port.target = 80;
    handover.service = model_create(&c->m, VIEW_SERVICE, build_service(former, 1));
    handover.name = former;
    handover.ports = ports;
    handover.n_ports = attempt.n_handovers = 1;
    attempt.handovers = all;
    stack.attempt = &attempt;
    stack.first_new_key = handover.service + 1;
    x = model_begin(&c->m);
    txn_delete(x, VIEW_SERVICE, view_service(c->m.view, handover.service)->s);
    resource_put(x, c->m.view, RESOURCE_STACK, name, &stack);
    model_commit(&c->m, x);
    cluster_check(c);

    pb_free(s->spec->endpoint);
    s->spec->endpoint = pb_new(&swarm__v1__endpoint_spec__descriptor);
    pb_add(&s->spec->endpoint->n_ports, &s->spec->endpoint->ports, pb_clone(&port));
    member.service = model_create(&c->m, VIEW_SERVICE, s);
    member.stack = name;
    put_and_expect(c, RESOURCE_STACK_MEMBER, &member, true);

    cluster_elect(c);
    cluster_connect(c, &c->n[0]);
    cluster_check(c);
    attempt.phase = STACK_PHASE(REMOVING);
    put_and_expect(c, RESOURCE_STACK, &stack, false);
    cluster_free(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(applied_differences_equal_tables_built_from_the_view),
        cmocka_unit_test(mark_of_a_replaced_service_follows_its_stack),
        cmocka_unit_test(port_of_a_removed_service_is_listed_until_its_stack_has_a_result),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

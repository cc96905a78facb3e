/* SPDX-License-Identifier: Apache-2.0
 * After any change, the incremental messages that a node has received must add up to what the
 * managers' view says about it. Nothing is sent twice, so a missed update would be permanent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "manager/dispatcher/assign.h"
#include "manager/dispatcher/session.h"
#include "manager/dispatcher/tables.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define GIB    (1ll << 30)
#define CPU    1000000000ll
#define METHOD 7

enum { NODES = 2, TASKS = 64, NETWORKS = 4 };

struct keyed { /* the common prefix of AssignedTask and NetworkTable */
    ProtobufCMessage base;
    uint64_t key;
};

struct node { /* a worker's state: a complete list replaces it, a partial one updates it */
    uint64_t key;
    struct sw_rpc_conn *ends[2];
    struct sw_rpc_method method;
    void *task[TASKS];   /* AssignedTask */
    void *net[NETWORKS]; /* NetworkTable */
    Swarm__V1__DataPlaneKeys *keys;
    Swarm__V1__NodeAvailability availability;
};

struct fixture {
    uv_loop_t loop;
    struct model m;
    struct dispatcher *d;
    struct node n[NODES];
    uint64_t net, web;
};

/* ---- a node applies the messages that it receives -------------------------------------------- */

/* Return: the index of @key, or @n if it is absent. */
static unsigned find(void *const *places, unsigned n, uint64_t key)
{
    unsigned i = 0;

    while (i < n && (places[i] == NULL || ((const struct keyed *)places[i])->key != key))
        i++;
    return i;
}

/* Stores a copy of @msg under @key, or deletes the entry if @msg is NULL. */
static void keep(void **places, unsigned n, uint64_t key, const void *msg)
{
    unsigned i = find(places, n, key);

    for (unsigned k = 0; i == n && k < n; k++)
        if (places[k] == NULL)
            i = k;
    assert_true(i < n);
    pb_free(places[i]);
    places[i] = msg != NULL ? pb_clone(msg) : NULL;
}

static void keep_assignments(struct node *n, const Swarm__V1__Assignments *a)
{
    for (unsigned i = 0; a->complete && i < TASKS; i++) {
        pb_free(n->task[i]);
        n->task[i] = NULL;
    }
    for (size_t i = 0; i < a->n_removed; i++)
        keep(n->task, TASKS, a->removed[i], NULL);
    for (size_t i = 0; i < a->n_tasks; i++)
        keep(n->task, TASKS, a->tasks[i]->key, a->tasks[i]);
}

static void on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    Swarm__V1__SessionDown *down = NULL;
    struct node *n = arg;
    struct sw_err err;

    (void)s;
    assert_int_equal(pb_unpack(&swarm__v1__session_down__descriptor, bytes, len, &down, &err), 0);
    if (down->assignments != NULL)
        keep_assignments(n, down->assignments);
    for (size_t i = 0; i < down->n_networks_gone; i++)
        keep(n->net, NETWORKS, down->networks_gone[i], NULL);
    for (size_t i = 0; i < down->n_networks; i++)
        keep(n->net, NETWORKS, down->networks[i]->key, down->networks[i]);
    if (down->info != NULL)
        n->availability = down->info->availability;
    if (down->data_plane != NULL) {
        pb_free(n->keys);
        n->keys = pb_clone(down->data_plane);
    }
    pb_free(down);
}

static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s;
    (void)err;
    (void)arg;
}

static const struct sw_rpc_stream_cb node_cb = { on_message, NULL, NULL, on_close };
static const struct sw_rpc_stream_cb manager_cb = { NULL, NULL, NULL, on_close };

static void on_open(struct sw_rpc_stream *s, void *arg)
{
    sw_rpc_stream_set_cb(s, &node_cb, arg);
}

/* ---- comparing that with the view ------------------------------------------------------------ */

static unsigned in_use(void *const *places, unsigned n)
{
    unsigned used = 0;

    for (unsigned i = 0; i < n; i++)
        used += places[i] != NULL;
    return used;
}

static void check_tasks(struct fixture *f, const struct node *n)
{
    unsigned want = 0;

    sw_list_each(l, &view_node(f->m.view, n->key)->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);
        Swarm__V1__AssignedTask *a;
        unsigned i = find(n->task, TASKS, t->o->key);

        if (!assign_is_for_node(t->t))
            continue;
        want++;
        assert_true(i < TASKS);
        a = assign_task(t);
        /* the node reports the state itself */
        a->state = ((Swarm__V1__AssignedTask *)n->task[i])->state;
        assert_true(pb_equal(n->task[i], a));
        pb_free(a);
    }
    assert_int_equal(in_use(n->task, TASKS), want);
}

static void check_networks(struct fixture *f, const struct node *n)
{
    unsigned want = 0;

    sw_list_each(l, view_list(f->m.view, VIEW_NETWORK))
    {
        uint64_t key = sw_list_entry(l, struct view_object, link)->key;
        const Swarm__V1__Network *net = view_network(f->m.view, key);
        Swarm__V1__NetworkTable *t;
        unsigned i = find(n->net, NETWORKS, key);

        if (net->vni == 0 || !tables_node_takes_part(view_node(f->m.view, n->key), net))
            continue;
        want++;
        assert_true(i < NETWORKS);
        t = tables_network(f->m.view, net);
        t->version = ((Swarm__V1__NetworkTable *)n->net[i])->version;
        assert_true(pb_equal(n->net[i], t));
        pb_free(t);
    }
    assert_int_equal(in_use(n->net, NETWORKS), want);
}

static void turn(struct fixture *f)
{
    for (unsigned i = 0; i < 20; i++)
        (void)uv_run(&f->loop, UV_RUN_NOWAIT);
}

/* Pushes only what the dispatcher has marked by itself, then compares. */
static void check(struct fixture *f)
{
    Swarm__V1__DataPlaneKeys *keys = tables_keys(f->m.view);

    dispatcher_push(f->d);
    turn(f);
    for (unsigned i = 0; i < NODES; i++) {
        check_tasks(f, &f->n[i]);
        check_networks(f, &f->n[i]);
        assert_true(pb_equal(f->n[i].keys, keys));
        assert_int_equal(f->n[i].availability,
                         view_node(f->m.view, f->n[i].key)->n->spec->availability);
    }
    pb_free(keys);
}

/* ---- the tests ------------------------------------------------------------------------------- */

static int no_managers(void *arg, Swarm__V1__SessionInfo *info)
{
    (void)arg;
    (void)info;
    return 0;
}

static void connect_node(struct fixture *f, struct node *n)
{
    struct sw_rpc_open open = { .method = METHOD, .cb = &manager_cb };
    struct sw_rpc_end a = { 0 };
    struct sw_rpc_end b = { 0 };
    struct session *s = session_get(f->d, n->key);
    struct sw_err err;

    n->method = (struct sw_rpc_method){
        .method = METHOD, .name = "push", .allow = SW_RPC_MANAGER, .on_open = on_open, .arg = n
    };
    a.sees.purpose = b.sees.purpose = SW_RPC_NODE;
    a.sees.kind = SW_RPC_WORKER;
    b.sees.kind = SW_RPC_MANAGER;
    b.methods = &n->method;
    b.n_methods = 1;
    assert_int_equal(sw_rpc_pair(&f->loop, &a, &b, n->ends, &err), 0);
    turn(f);
    assert_int_equal(sw_rpc_stream_open(&s->stream, n->ends[0], &open, &err), 0);
    s->up = s->all = s->keys = true;
}

static int setup(void **state)
{
    static struct fixture f;
    static const char *const names[NODES] = { "n0", "n1" };
    struct dispatcher_options o = { .managers = no_managers };
    struct sw_err err;
    Swarm__V1__Service *s = build_service("web", 4);

    memset(&f, 0, sizeof(f));
    assert_int_equal(uv_loop_init(&f.loop), 0);
    model_init(&f.m, 3);
    for (unsigned i = 0; i < NODES; i++)
        f.n[i].key = model_node(&f.m, names[i], 4 * CPU, 8 * GIB);
    f.net = model_network(&f.m, "front", "");
    build_network(s, f.net);
    f.web = model_create(&f.m, VIEW_SERVICE, s);
    model_run(&f.m);
    o.loop = &f.loop;
    o.view = f.m.view;
    assert_int_equal(dispatcher_new(&f.d, &o, &err), 0);
    dispatcher_start(f.d);
    for (unsigned i = 0; i < NODES; i++)
        connect_node(&f, &f.n[i]);
    check(&f);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    dispatcher_free(f->d);
    turn(f);
    for (unsigned i = 0; i < NODES; i++) {
        sw_rpc_conn_close(f->n[i].ends[0]);
        sw_rpc_conn_close(f->n[i].ends[1]);
        for (unsigned k = 0; k < TASKS; k++)
            pb_free(f->n[i].task[k]);
        for (unsigned k = 0; k < NETWORKS; k++)
            pb_free(f->n[i].net[k]);
        pb_free(f->n[i].keys);
    }
    model_fini(&f->m);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    return 0;
}

static void a_node_knows_its_tasks_while_a_service_grows_shrinks_and_goes(void **state)
{
    struct fixture *f = *state;

    model_scale(&f->m, f->web, 9);
    model_settle(&f->m);
    check(f);
    model_run(&f->m);
    check(f);
    model_scale(&f->m, f->web, 3);
    model_settle(&f->m); /* told to stop, not stopped yet */
    check(f);
    model_run(&f->m); /* stopped, and their objects deleted */
    check(f);
    model_delete(&f->m, f->web);
    model_settle(&f->m);
    check(f);
    model_run(&f->m);
    check(f);
}

static void a_node_knows_that_it_is_drained_and_used_again(void **state)
{
    struct fixture *f = *state;

    model_node_availability(&f->m, f->n[0].key, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    model_settle(&f->m);
    check(f);
    model_run(&f->m);
    check(f);
    model_node_availability(&f->m, f->n[0].key, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
    model_scale(&f->m, f->web, 8);
    model_run(&f->m);
    check(f);
}

static void a_node_knows_who_serves_while_another_is_down(void **state)
{
    struct fixture *f = *state;

    model_node_state(&f->m, f->n[1].key, SWARM__V1__NODE_STATE__NODE_DOWN);
    check(f);
    model_node_state(&f->m, f->n[1].key, SWARM__V1__NODE_STATE__NODE_READY);
    check(f); /* its tasks ran all the time */
    model_node_state(&f->m, f->n[1].key, SWARM__V1__NODE_STATE__NODE_DOWN);
    model_run(&f->m); /* and are replaced now */
    check(f);
}

static void a_node_knows_a_network_that_its_tasks_join(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("db", 2);
    uint64_t back = model_network(&f->m, "back", "");
    uint64_t db;

    build_network(s, back);
    build_publish(s, 5432, 5432, false);
    db = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    check(f);
    model_delete(&f->m, db);
    model_run(&f->m);
    check(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(a_node_knows_its_tasks_while_a_service_grows_shrinks_and_goes),
        T(a_node_knows_that_it_is_drained_and_used_again),
        T(a_node_knows_who_serves_while_another_is_down),
        T(a_node_knows_a_network_that_its_tasks_join),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

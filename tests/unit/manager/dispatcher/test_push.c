/* SPDX-License-Identifier: Apache-2.0
 * What sessions are sent: tables are built once for all of them, and arrive whole. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/dispatcher/session.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define GIB    (1ll << 30)
#define CPU    1000000000ll
#define METHOD 7

enum { NODES = 3 };

struct node { /* what arrived at one node */
    uint64_t key;
    struct sw_rpc_conn *ends[2];
    struct sw_rpc_method method;
    struct session *session;
    unsigned messages;
    Swarm__V1__SessionDown *last;
};

struct fixture {
    uv_loop_t loop;
    struct model m;
    struct dispatcher d;
    struct node n[NODES];
    uint64_t net, web;
};

static void on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct node *n = arg;
    struct sw_err err;

    (void)s;
    pb_free(n->last);
    n->last = NULL;
    assert_int_equal(pb_unpack(&swarm__v1__session_down__descriptor, bytes, len, &n->last, &err),
                     0);
    assert_int_equal(n->last->sequence, ++n->messages);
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

static int no_managers(void *arg, Swarm__V1__SessionInfo *info)
{
    (void)arg;
    (void)info;
    return 0;
}

static void turn(struct fixture *f)
{
    for (unsigned i = 0; i < 20; i++)
        (void)uv_run(&f->loop, UV_RUN_NOWAIT);
}

/* The dispatcher's parts that a push needs; registration has its own tests in the lab. */
static void connect_node(struct fixture *f, struct node *n)
{
    struct sw_rpc_open open = { .method = METHOD, .cb = &manager_cb };
    struct sw_rpc_end a = { 0 };
    struct sw_rpc_end b = { 0 };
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
    n->session = session_get(&f->d, n->key);
    assert_int_equal(sw_rpc_stream_open(&n->session->stream, n->ends[0], &open, &err), 0);
    n->session->up = n->session->all = n->session->keys = true;
}

static int setup(void **state)
{
    static struct fixture f;
    static const char *const names[NODES] = { "n0", "n1", "n2" };
    Swarm__V1__Service *s = build_service("web", 2);

    memset(&f, 0, sizeof(f));
    assert_int_equal(uv_loop_init(&f.loop), 0);
    model_init(&f.m, 3);
    for (unsigned i = 0; i < NODES; i++)
        f.n[i].key = model_node(&f.m, names[i], 4 * CPU, 8 * GIB);
    f.net = model_network(&f.m, "front", "");
    build_network(s, f.net);
    build_publish(s, 8080, 80, false);
    f.web = model_create(&f.m, VIEW_SERVICE, s);
    model_run(&f.m);
    f.d.loop = &f.loop;
    f.d.view = f.m.view;
    f.d.o.managers = no_managers;
    f.d.leading = true;
    sw_list_init(&f.d.sessions);
    packed_init(&f.d.packed);
    assert_int_equal(uv_timer_init(&f.loop, &f.d.push), 0);
    f.d.push.data = &f.d;
    for (unsigned i = 0; i < NODES; i++)
        connect_node(&f, &f.n[i]);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    uv_close((uv_handle_t *)&f->d.push, NULL);
    for (unsigned i = 0; i < NODES; i++) {
        f->n[i].session->stream = NULL;
        session_free(f->n[i].session);
        sw_rpc_conn_close(f->n[i].ends[0]);
        sw_rpc_conn_close(f->n[i].ends[1]);
        pb_free(f->n[i].last);
    }
    sw_map_fini(&f->d.by_node);
    sw_map_fini(&f->d.changed);
    model_fini(&f->m);
    turn(f);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    return 0;
}

static void push(struct fixture *f)
{
    f->d.packed.built = 0;
    dispatcher_push(&f->d);
    turn(f);
}

static const Swarm__V1__NetworkTable *table(const struct node *n, uint64_t network)
{
    for (size_t i = 0; i < n->last->n_networks; i++) {
        if (n->last->networks[i]->key == network)
            return n->last->networks[i];
    }
    return NULL;
}

static void every_node_gets_whole_tables_that_were_built_once(void **state)
{
    struct fixture *f = *state;
    unsigned with = 0;

    push(f);
    assert_int_equal(f->d.packed.built, 3); /* ingress, front, keys */
    for (unsigned i = 0; i < NODES; i++) {
        const struct node *n = &f->n[i];
        const Swarm__V1__NetworkTable *front = table(n, f->net);

        assert_int_equal(n->messages, 1);
        assert_non_null(n->last->data_plane);
        assert_non_null(n->last->info);
        assert_true(n->last->assignments->complete);
        assert_int_equal(n->last->n_networks, 1 + (front != NULL));
        assert_true(n->last->networks[0]->ingress);
        assert_int_equal(n->last->networks[0]->n_endpoints, 2);
        if (front == NULL)
            continue;
        with++;
        assert_int_equal(front->n_endpoints, 2);
        assert_string_equal(front->services[0]->name, "web");
        assert_int_equal(n->last->assignments->n_tasks, 1);
    }
    assert_int_equal(with, 2); /* the third node has no task on it */
}

static uint64_t task_on(const struct fixture *f, const struct node *n)
{
    const struct view_node *vn = view_node(f->m.view, n->key);

    return vn->n_tasks == 0 ? 0 : sw_list_entry(vn->tasks.next, struct view_task, of_node)->o->key;
}

static void a_change_is_told_to_those_on_the_network_alone(void **state)
{
    struct fixture *f = *state;

    push(f);
    dispatcher_mark_network(&f->d, f->net);
    dispatcher_mark_network(&f->d, f->net);
    push(f);
    assert_int_equal(f->d.packed.built, 1);
    for (unsigned i = 0; i < NODES; i++) {
        bool on = task_on(f, &f->n[i]) != 0;

        assert_int_equal(f->n[i].messages, on ? 2 : 1);
        if (on) {
            assert_int_equal(f->n[i].last->n_networks, 1);
            assert_null(f->n[i].last->assignments);
        }
    }
    push(f); /* nothing is left over */
    assert_int_equal(f->d.packed.built, 0);
}

static void who_left_a_network_is_told_that_it_is_gone(void **state)
{
    struct fixture *f = *state;
    struct node *n = task_on(f, &f->n[0]) != 0 ? &f->n[0] : &f->n[1];

    push(f);
    model_report(&f->m, task_on(f, n), TASK_STATE(FAILED));
    dispatcher_mark_network(&f->d, f->net);
    push(f);
    assert_int_equal(n->last->n_networks_gone, 1);
    assert_int_equal(n->last->networks_gone[0], f->net);
    assert_int_equal(n->last->n_networks, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(every_node_gets_whole_tables_that_were_built_once),
        T(a_change_is_told_to_those_on_the_network_alone),
        T(who_left_a_network_is_told_that_it_is_gone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

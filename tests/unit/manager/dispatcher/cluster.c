/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/manager/dispatcher/cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "proto/pb.h"
#include "tests/lib/test_clock.h"
#include "tests/lib/test_rpc_pair.h"
#include "tests/unit/manager/dispatcher/proposals.h"

/* ---- the node's end -------------------------------------------------------------------------- */

static void request_failed_tables(struct node *n)
{
    Swarm__V1__NodeUp up = SWARM__V1__NODE_UP__INIT;
    Swarm__V1__TableState table = SWARM__V1__TABLE_STATE__INIT;
    struct sw_err err;

    up.what_case = SWARM__V1__NODE_UP__WHAT_RESEND;
    up.resend = &table;
    while (table_receiver_next_resend(&n->tables, &table.key))
        assert_true(sw_rpc_stream_send_msg(n->stream, &up.base, &err) >= 0);
}

static void receive_differences(struct node *n, Swarm__V1__SessionDown *down)
{
    Swarm__V1__SessionDown rest = *down;
    struct sw_err err;

    assert_int_equal(table_receiver_take(&n->tables, down, &err), 0);
    request_failed_tables(n);
    rest.assignments = NULL;
    replica_on_down(&n->replica, &rest);
    if (down->assignments != NULL)
        assert_int_equal(task_receiver_take(&n->tasks, down->assignments, &err), 0);
    while (task_receiver_has_slice(&n->tasks)) {
        Swarm__V1__SessionDown only = SWARM__V1__SESSION_DOWN__INIT;
        struct task_slice slice = { 0 };

        task_receiver_slice(&n->tasks, &slice);
        only.assignments = &slice.assignments;
        replica_on_down(&n->replica, &only);
        task_slice_fini(&slice);
    }
}

static void on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    Swarm__V1__SessionDown *down = NULL;
    struct node *n = arg;
    struct sw_err err;

    (void)s;
    if (len == 0) /* the answer to a heartbeat */
        return;
    assert_int_equal(pb_unpack(&swarm__v1__session_down__descriptor, bytes, len, &down, &err), 0);
    assert_int_equal(down->sequence, ++n->sequence);
    if (down->acknowledge)
        n->to_acknowledge = down->sequence;
    n->draining += down->n_draining;
    n->drained += down->n_drained;
    n->announced += down->n_announced;
    n->sampled += down->n_sample;
    n->topics += down->n_topics;
    n->volume_moves += down->volume_moves != NULL;
    n->messages++;
    n->bytes += len;
    n->largest_bytes = SW_MAX(n->largest_bytes, len);
    assert_int_equal(down->differences, down->sequence == 1);
    receive_differences(n, down);
    pb_free(down);
}

static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s;
    (void)err;
    ((struct node *)arg)->stream = NULL;
}

static const struct sw_rpc_stream_cb node_cb = { on_message, NULL, NULL, on_close };

/* ---- turns ----------------------------------------------------------------------------------- */

static void run_loop(struct cluster *c)
{
    proposer_done *done = sw_steal(proposals.done);
    const struct sw_err ok = { 0 };

    if (done != NULL)
        done(proposals.arg, 1, &ok);
    (void)uv_run(&c->loop, UV_RUN_NOWAIT);
}

void cluster_turn(struct cluster *c)
{
    if (c->d->push.catalog != NULL) { /* no time passes, so nothing may wait for its interval */
        sw_list_each(l, &c->d->push.catalog->changed)
        {
            sw_list_entry(l, struct feed, link)->wake_ns = 0;
        }
    }
    c->d->push.paced_ns = INT64_MIN;
    push_run(c->d);
    run_loop(c);
}

static size_t total_messages(const struct cluster *c)
{
    size_t total = 0;

    for (size_t i = 0; i < c->n_nodes; i++)
        total += c->n[i].messages;
    return total;
}

void cluster_flush(struct cluster *c)
{
    for (unsigned turns = 0, quiet = 0; quiet < 12; turns++) {
        size_t before = total_messages(c);

        assert_true(turns < 100000);
        cluster_turn(c);
        quiet = c->d->push.armed || total_messages(c) != before ? 0 : quiet + 1;
    }
}

void cluster_check(struct cluster *c)
{
    cluster_flush(c);
    for (size_t i = 0; i < c->n_nodes; i++) {
        const struct node *n = &c->n[i];
        const struct replica_expect expect = { n->key, view_count(c->m.view, VIEW_NODE) >
                                                           c->small_cluster };
        const char *difference;

        if (n->stream == NULL)
            continue;
        difference = replica_check(&n->replica, c->m.view, &expect);
        if (difference != NULL)
            fail_msg("node %zu: %s", i, difference);
    }
}

void cluster_reset_counts(struct cluster *c)
{
    for (size_t i = 0; i < c->n_nodes; i++)
        c->n[i].messages = c->n[i].bytes = c->n[i].largest_bytes = c->n[i].replica.copies = 0;
    c->d->push.visits = 0;
}

/* ---- sessions -------------------------------------------------------------------------------- */

struct session *cluster_session(const struct cluster *c, const struct node *n)
{
    return sw_map_get(&c->d->by_node, n->key);
}

void cluster_disconnect(struct node *n)
{
    sw_rpc_conn_close(sw_steal(n->ends[0]));
    sw_rpc_conn_close(sw_steal(n->ends[1]));
    n->stream = NULL;
    task_receiver_reset(&n->tasks);
}

void cluster_connect(struct cluster *c, struct node *n)
{
    Swarm__V1__SessionRequest *request = pb_new(&swarm__v1__session_request__descriptor);
    struct sw_rpc_open open = { .method = c->method.method, .cb = &node_cb, .arg = n };
    struct test_rpc_end leader = { .methods = &c->method, .n_methods = 1 };
    struct test_rpc_end node = { .methods = n->method, .n_methods = n->method != NULL };
    struct sw_err err;

    cluster_disconnect(n);
    leader.sees.purpose = node.sees.purpose = SW_RPC_NODE;
    leader.sees.kind = SW_RPC_WORKER;
    node.sees.kind = SW_RPC_MANAGER;
    memcpy(leader.sees.node_id.b, view_node(c->m.view, n->key)->n->meta->id.data, SW_ID_BYTES);
    test_rpc_pair(&c->loop, &leader, &node, n->ends);
    for (unsigned i = 0; i < 100 && !sw_rpc_conn_is_up(n->ends[1]); i++)
        run_loop(c);
    table_receiver_open(&n->tables, request);
    n->sequence = 0;
    assert_int_equal(sw_rpc_stream_open(&n->stream, n->ends[1], &open, &err), 0);
    assert_int_equal(sw_rpc_stream_send_msg(n->stream, &request->base, &err), 0);
    pb_free(request);
    for (unsigned i = 0; cluster_session(c, n) == NULL || !cluster_session(c, n)->up; i++) {
        assert_true(i < 100);
        run_loop(c);
    }
}

void cluster_elect(struct cluster *c)
{
    dispatcher_stop(c->d);
    for (size_t i = 0; i < c->n_nodes; i++)
        cluster_disconnect(&c->n[i]);
    dispatcher_start(c->d);
}

/* ---- nodes ----------------------------------------------------------------------------------- */

void cluster_set_keys(struct cluster *c, const struct node *n, uint64_t epoch)
{
    struct txn *x = model_begin(&c->m);
    Swarm__V1__Node *edit = txn_edit_node(x, view_node(c->m.view, n->key));
    uint8_t bytes[64] = { (uint8_t)n->key, (uint8_t)epoch };

    if (edit->certificate == NULL) {
        edit->certificate = pb_new(&swarm__v1__node_certificate__descriptor);
        assert_int_equal(pb_add(&edit->n_data_keys, &edit->data_keys,
                                pb_new(&swarm__v1__node_data_key__descriptor)),
                         0);
    }
    edit->data_keys[0]->epoch = epoch;
    assert_int_equal(pb_set_bytes(&edit->data_keys[0]->start_key, bytes, 32), 0);
    assert_int_equal(pb_set_bytes(&edit->data_keys[0]->signature, bytes, 64), 0);
    model_commit(&c->m, x);
}

struct node *cluster_add_node(struct cluster *c)
{
    struct node *n = &c->n[c->n_nodes];
    char name[32];

    assert_true(c->n_nodes < CLUSTER_NODES_MAX);
    (void)snprintf(name, sizeof(name), "n%zu", c->n_nodes++);
    n->key = model_node(&c->m, name, 4000000000ll, 8ll << 30);
    cluster_set_keys(c, n, 1);
    table_receiver_init(&n->tables, &replica_sink, &n->replica);
    return n;
}

static void no_managers(void *arg, size_t *n, Swarm__V1__ManagerPeer ***out)
{
    (void)arg;
    (void)n;
    (void)out;
}

struct cluster *cluster_new(uint64_t seed, size_t nodes, size_t small_cluster)
{
    struct cluster *c = sw_calloc(1, sizeof(*c));
    struct dispatcher_options o = { .managers = no_managers, .small_cluster = small_cluster };

    assert_non_null(c);
    test_clock_reset();
    assert_int_equal(uv_loop_init(&c->loop), 0);
    model_init(&c->m, seed);
    proposals = (struct proposals){ .m = &c->m };
    c->small_cluster = small_cluster;
    o.loop = &c->loop;
    o.view = c->m.view;
    c->d = dispatcher_new(&o);
    c->method = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_SESSION,
                                        .name = "session",
                                        .allow = SW_RPC_MEMBER,
                                        .on_open = dispatcher_on_session,
                                        .arg = c->d };
    for (size_t i = 0; i < nodes; i++)
        (void)cluster_add_node(c);
    model_run(&c->m);
    dispatcher_start(c->d);
    for (size_t i = 0; i < nodes; i++)
        cluster_connect(c, &c->n[i]);
    cluster_check(c);
    return c;
}

void cluster_free(struct cluster *c)
{
    run_loop(c);
    dispatcher_free(c->d);
    for (size_t i = 0; i < c->n_nodes; i++) {
        cluster_disconnect(&c->n[i]);
        table_receiver_reset(&c->n[i].tables);
        replica_fini(&c->n[i].replica);
    }
    (void)uv_run(&c->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&c->loop), 0);
    model_fini(&c->m);
    sw_free(c);
}

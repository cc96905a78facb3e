/* SPDX-License-Identifier: Apache-2.0
 * net_tell_table.c - sends swarm-netd the changes of the networks' tables.
 *
 * Changes go in pieces, and only a few pieces are unanswered at a time. That bounds the work of one
 * turn of the loop in both processes. Changes that arrive meanwhile are merged in the replicas. */
#include <errno.h>
#include <string.h>

#include "agent/net/net_priv.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define PIECE_ENTRIES 256
#define RETRY_MS      5000

void net_tell_more_soon(struct net *net)
{
    if (!net->closing)
        sw_timer_start(&net->netd.send, 0);
}

bool net_tell_retry_later(struct net *net, const struct sw_err *err)
{
    if (net->closing || err->code == SW_E_CANCELED || err->code == SW_E_UNAVAILABLE)
        return false;
    if (!sw_timer_is_running(&net->netd.retry))
        sw_timer_start(&net->netd.retry, RETRY_MS);
    return true;
}

static void table_failed(struct net *net, struct net_table *t, const struct sw_err *err)
{
    sw_list_del(&t->to_netd);
    replica_rewind(t->replica, REPLICA_NETD);
    if (!net_tell_retry_later(net, err))
        return;
    log_warn("cannot send a table to swarm-netd network=%s error=%s", t->msg->name, err->msg);
    net_problem_netd_table(t->key, err);
}

static void table_on_reply(void *ctx, const struct sw_err *status,
                           const Swarm__V1__NetdReply *reply)
{
    struct net *net = ctx;
    struct net_netd *d = &net->netd;
    struct net_table *t = sw_map_get(&net->tables, d->pieces[0]);

    (void)reply;
    memmove(d->pieces, d->pieces + 1, --d->n_pieces * sizeof(d->pieces[0]));
    if (t != NULL && status->code < 0)
        table_failed(net, t, status);
    else if (t != NULL && !replica_has_unread(t->replica, REPLICA_NETD))
        net_problem_netd_table(t->key, NULL);
    if (!sw_list_empty(&d->tables))
        net_tell_more_soon(net);
    net_applied_check(net);
}

static int send_piece(struct net *net, struct net_table *t, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTableDiff *diff = NULL;
    Swarm__V1__NetdRequest q = SWARM__V1__NETD_REQUEST__INIT;

    if (replica_read(t->replica, REPLICA_NETD, PIECE_ENTRIES, &bytes) < 0 ||
        pb_unpack(&swarm__v1__network_table_diff__descriptor, bytes.data, bytes.len, &diff, err) <
            0)
        return sw_err_set(err, -ENOMEM, "out of memory");
    q.what_case = SWARM__V1__NETD_REQUEST__WHAT_CHANGE_TABLE;
    q.change_table = diff;
    return netd_client_request(net->netd.client, &q, NULL, 0, table_on_reply, net, err);
}

/* The endpoints of a local network are the containers that are attached to it now. */
static int send_local(struct net *net, struct net_table *t, struct sw_err *err)
{
    SW_CLEANUP(net_local_names_fini) struct net_local_names names = { 0 };
    Swarm__V1__NetdRequest q = SWARM__V1__NETD_REQUEST__INIT;

    replica_skip(t->replica, REPLICA_NETD);
    net_local_names(net, t, &names);
    q.what_case = SWARM__V1__NETD_REQUEST__WHAT_SET_TABLE;
    q.set_table = &names.table;
    return netd_client_request(net->netd.client, &q, NULL, 0, table_on_reply, net, err);
}

/* The networks take turns, so that a large table does not delay the others. */
static void send_tables(struct net *net)
{
    struct net_netd *d = &net->netd;
    struct sw_err err;

    while (d->up && d->n_pieces < NET_NETD_PIECES && !sw_list_empty(&d->tables)) {
        struct net_table *t =
            sw_list_entry(sw_list_pop_front(&d->tables), struct net_table, to_netd);

        if (!replica_has_unread(t->replica, REPLICA_NETD))
            continue;
        if ((t->msg->local != NULL ? send_local(net, t, &err) : send_piece(net, t, &err)) < 0) {
            table_failed(net, t, &err);
            continue;
        }
        d->pieces[d->n_pieces++] = t->key;
        if (replica_has_unread(t->replica, REPLICA_NETD))
            sw_list_push_back(&d->tables, &t->to_netd);
    }
}

void net_tell_table(struct net *net, struct net_table *t)
{
    if (sw_list_empty(&t->to_netd))
        sw_list_push_back(&net->netd.tables, &t->to_netd);
    send_tables(net);
}

void net_tell_send_fire(void *arg)
{
    send_tables(arg);
    net_tell_more_peers(arg);
    net_applied_check(arg);
}

void net_tell_retry_fire(void *arg)
{
    struct net *net = arg;
    struct net_table *t;

    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL;)
        net_netd_table(net, t);
    net_tell_more_peers(net);
    net_applied_check(net);
}

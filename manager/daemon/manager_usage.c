/* SPDX-License-Identifier: Apache-2.0
 * manager_usage.c - what the nodes use, for the visualizer of every manager.
 *
 * Nodes say it with each heartbeat, to the leader; it is no replicated state. A manager whose page
 * is open asks the leader now and then (itself, when it leads). */
#include <errno.h>

#include "common/base/alloc.h"
#include "common/log/log.h"
#include "manager/daemon/manager_priv.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"

static void show(void *arg, uint64_t node, int64_t nano_cpus, int64_t memory_bytes)
{
    visualizer_set_usage(((struct manager *)arg)->visualizer, node, nano_cpus, memory_bytes);
}

static void add(void *arg, uint64_t node, int64_t nano_cpus, int64_t memory_bytes)
{
    Swarm__V1__UsageReply *reply = arg;
    Swarm__V1__NodeUsage *u = pb_new(&swarm__v1__node_usage__descriptor);

    if (u == NULL)
        return; /* one fewer this time */
    u->node = node;
    u->nano_cpus = nano_cpus;
    u->memory_bytes = memory_bytes;
    if (pb_add(&reply->n_nodes, &reply->nodes, u) < 0)
        pb_free(u);
}

void manager_on_usage(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__UsageReply *reply = pb_new(&swarm__v1__usage_reply__descriptor);
    struct manager *m = arg;
    struct sw_err err;

    (void)bytes;
    (void)len;
    if (reply == NULL) {
        (void)sw_err_set(&err, -ENOMEM, "tell the nodes' usage");
        sw_rpc_stream_fail(s, &err);
        return;
    }
    dispatcher_usage(m->dispatcher, add, reply);
    sw_rpc_reply_msg(s, &reply->base);
}

static void on_reply(const uint8_t *bytes, size_t len, const struct sw_err *failed, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__UsageReply *reply = NULL;
    struct sw_err err;

    if (failed != NULL ||
        pb_unpack(&swarm__v1__usage_reply__descriptor, bytes, len, &reply, &err) < 0)
        return; /* the next one will do */
    for (size_t i = 0; i < reply->n_nodes; i++)
        show(arg, reply->nodes[i]->node, reply->nodes[i]->nano_cpus, reply->nodes[i]->memory_bytes);
}

void manager_poll_usage(void *arg)
{
    static const Swarm__V1__Empty empty = SWARM__V1__EMPTY__INIT;
    struct manager *m = arg;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_USAGE,
                                .msg = &empty.base,
                                .deadline_ms = 4000,
                                .done = on_reply,
                                .arg = m };
    struct sw_rpc_conn *conn;
    struct sw_err err;

    if (m->stopping)
        return;
    if (m->leading) {
        dispatcher_usage(m->dispatcher, show, m);
        return;
    }
    conn = leader_link_conn(m->link, &err);
    if (conn != NULL && sw_rpc_call(conn, &call, &err) < 0)
        log_debug("usage not asked for: %s", err.msg);
}

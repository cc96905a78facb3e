/* SPDX-License-Identifier: Apache-2.0
 * manager_usage.c - what the nodes use, for the visualizer of every manager.
 *
 * Nodes say it with each heartbeat, to the leader; it is no replicated state. A manager whose page
 * is open asks the leader now and then (itself, when it leads). */
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "manager/daemon/manager_priv.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"

/* Beyond this, nodes are sent without their file systems, so that the reply fits into a message. */
#define FILE_SYSTEMS_BYTES_MAX (SW_RPC_MESSAGE_MAX / 4)

struct collection {
    Swarm__V1__UsageReply *reply;
    size_t bytes;
};

static void show(void *arg, const Swarm__V1__NodeUsage *usage)
{
    visualizer_set_usage(((struct manager *)arg)->visualizer, usage);
}

static void add(void *arg, const Swarm__V1__NodeUsage *usage)
{
    struct collection *c = arg;
    Swarm__V1__NodeUsage part = *usage;

    c->bytes += protobuf_c_message_get_packed_size(&usage->base);
    if (c->bytes > FILE_SYSTEMS_BYTES_MAX)
        part.n_file_systems = 0;
    pb_add(&c->reply->n_nodes, &c->reply->nodes, pb_clone(&part));
}

void manager_on_usage(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__UsageReply *reply = pb_new(&swarm__v1__usage_reply__descriptor);
    struct manager *m = arg;

    (void)bytes;
    (void)len;
    dispatcher_usage(m->dispatcher, add, &(struct collection){ .reply = reply });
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
        show(arg, reply->nodes[i]);
}

bool manager_ask_usage(struct manager *m, manager_usage_done *done)
{
    static const Swarm__V1__Empty empty = SWARM__V1__EMPTY__INIT;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_USAGE,
                                .msg = &empty.base,
                                .deadline_ms = 4000,
                                .done = done,
                                .arg = m };
    struct sw_err err;
    struct sw_rpc_conn *conn = leader_link_conn(m->link, &err);

    if (conn != NULL && sw_rpc_call(conn, &call, &err) == 0)
        return true;
    log_debug("usage not asked for: %s", err.msg);
    return false;
}

void manager_poll_usage(void *arg)
{
    struct manager *m = arg;

    if (m->stopping)
        return;
    if (m->leading)
        dispatcher_usage(m->dispatcher, show, m);
    else
        (void)manager_ask_usage(m, on_reply); /* the next poll tries again */
}

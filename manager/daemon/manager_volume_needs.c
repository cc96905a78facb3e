/* SPDX-License-Identifier: Apache-2.0
 * manager_volume_needs.c - the topic and the request that connect manager/volume/prune/needs.h with the nodes. */
#include "manager/daemon/manager_priv.h"
#include "manager/dispatcher/topic.h"
#include "manager/volume/prune/needs.h"
#include "proto/pb.h"

static void *desired(void *arg, uint64_t node)
{
    return volume_needs_of(((struct manager *)arg)->volume_needs, node);
}

static void mark(void *arg, uint64_t node)
{
    dispatcher_mark_topic(((struct manager *)arg)->dispatcher, SW_TOPIC_VOLUME_NEEDS, node);
}

static void on_report(void *arg, uint64_t node, const void *report)
{
    volume_needs_report(((struct manager *)arg)->volume_needs, node, report);
    mark(arg, node);
}

void manager_on_find_volumes(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__FindVolumesRequest *request = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__FindVolumesReply *reply = NULL;
    const struct manager *m = arg;
    const struct view_node *n = view_node_by_id(m->view, sw_rpc_stream_peer(s)->node_id.b);
    struct sw_err err;

    if (!m->leading || n == NULL) {
        (void)sw_err_set(&err, SW_E_UNAVAILABLE, "the node has no session with this manager");
    } else if (pb_unpack(&swarm__v1__find_volumes_request__descriptor, bytes, len, &request,
                         &err) == 0) {
        reply = volume_needs_find(m->volume_needs, n->o->key, request);
        sw_rpc_reply_msg(s, &reply->base);
        return;
    }
    sw_rpc_stream_fail(s, &err);
}

void manager_volume_needs_init(struct manager *m)
{
    const struct dispatcher_topic topic = { .desired = desired,
                                            .on_report = on_report,
                                            .report_type = &swarm__v1__own_volumes__descriptor,
                                            .arg = m };

    m->volume_needs = volume_needs_new(m->view, mark, m);
    dispatcher_set_topic(m->dispatcher, SW_TOPIC_VOLUME_NEEDS, &topic);
}

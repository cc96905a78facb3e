/* SPDX-License-Identifier: Apache-2.0
 * manager_volumes.c - the topics and the request that connect the loops for volumes with the nodes. */
#include "manager/api/control/replicated/volume.h"

#include "manager/daemon/manager_priv.h"
#include "manager/dispatcher/topic.h"
#include "manager/storage/move/orders.h"
#include "manager/storage/replication/replicator.h"
#include "manager/view/predicates.h"
#include "manager/volume/prune/needs.h"
#include "proto/pb.h"
#include <string.h>

/* ---- replicated volumes ---- */

static void *replica_orders(void *arg, uint64_t node)
{
    return replicator_orders(driver_replicator(((struct manager *)arg)->driver), node);
}

static void on_replica_reports(void *arg, uint64_t node, const void *reports)
{
    const struct manager *m = arg;

    replicator_report(driver_replicator(m->driver), node, reports);
    driver_wake(m->driver);
}

static void on_orders_changed(void *arg, uint64_t node)
{
    const struct manager *m = arg;

    if (node != 0)
        dispatcher_mark_topic(m->dispatcher, SW_TOPIC_REPLICATED_VOLUMES, node);
    else
        dispatcher_mark_topic_all(m->dispatcher, SW_TOPIC_REPLICATED_VOLUMES);
}

/* ---- moves ---- */

/* An empty list is sent too: after a restore, a node may be in a move that the store lacks. */
static void *move_orders(void *arg, uint64_t node)
{
    return volume_move_orders(((struct manager *)arg)->view, node);
}

static void on_move_report(void *arg, uint64_t node, const void *report)
{
    driver_report_volume_move(((struct manager *)arg)->driver, node, report);
}

static void mark_nodes(struct dispatcher *d, const Swarm__V1__Cluster *c)
{
    for (size_t i = 0; c != NULL && i < c->n_volume_moves; i++) {
        if (!moving_volume_is_active(c->volume_moves[i]))
            continue;
        dispatcher_mark_topic(d, SW_TOPIC_VOLUME_MOVES, c->volume_moves[i]->source);
        dispatcher_mark_topic(d, SW_TOPIC_VOLUME_MOVES, c->volume_moves[i]->target);
    }
}

/* An order depends on the stage of its move and on the address of the other node. */
static void mark_moves(void *arg, const struct view_change *change)
{
    const struct manager *m = arg;

    if (change->kind == VIEW_CLUSTER && moving_volume_changed(change->before, change->after)) {
        mark_nodes(m->dispatcher, change->before);
        mark_nodes(m->dispatcher, change->after);
    } else if (change->kind == VIEW_NODE && change->before != NULL &&
               strcmp(node_peer_addr(change->before), node_peer_addr(change->after)) != 0) {
        mark_nodes(m->dispatcher, view_cluster(m->view));
    }
}

/* ---- the volumes that a prune must keep (manager/volume/prune/needs.h) ---- */

static void *volume_needs(void *arg, uint64_t node)
{
    return volume_needs_of(((struct manager *)arg)->volume_needs, node);
}

static void mark_needs(void *arg, uint64_t node)
{
    dispatcher_mark_topic(((struct manager *)arg)->dispatcher, SW_TOPIC_VOLUME_NEEDS, node);
}

static void on_own_volumes(void *arg, uint64_t node, const void *report)
{
    volume_needs_report(((struct manager *)arg)->volume_needs, node, report);
    mark_needs(arg, node);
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

void manager_volumes_init(struct manager *m)
{
    const struct dispatcher_topic replicas = { .desired = replica_orders,
                                               .on_report = on_replica_reports,
                                               .report_type =
                                                   &swarm__v1__replica_reports__descriptor,
                                               .arg = m };
    const struct dispatcher_topic moves = { .desired = move_orders,
                                            .on_change = mark_moves,
                                            .on_report = on_move_report,
                                            .report_type =
                                                &swarm__v1__volume_move_report__descriptor,
                                            .arg = m };
    const struct dispatcher_topic needs = { .desired = volume_needs,
                                            .on_report = on_own_volumes,
                                            .report_type = &swarm__v1__own_volumes__descriptor,
                                            .arg = m };

    dispatcher_set_topic(m->dispatcher, SW_TOPIC_REPLICATED_VOLUMES, &replicas);
    replicator_watch_orders(driver_replicator(m->driver), on_orders_changed, m);
    replicator_set_converter(driver_replicator(m->driver), control_convert_services);
    dispatcher_set_topic(m->dispatcher, SW_TOPIC_VOLUME_MOVES, &moves);
    m->volume_needs = volume_needs_new(m->view, mark_needs, m);
    dispatcher_set_topic(m->dispatcher, SW_TOPIC_VOLUME_NEEDS, &needs);
}

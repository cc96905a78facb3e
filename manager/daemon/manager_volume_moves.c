/* SPDX-License-Identifier: Apache-2.0
 * manager_volume_moves.c - the topic that connects the loop that moves volumes with the nodes. */
#include <string.h>

#include "manager/daemon/manager_priv.h"
#include "manager/dispatcher/topic.h"
#include "manager/storage/move/orders.h"
#include "manager/view/predicates.h"

/* An empty list is sent too: after a restore, a node may be in a move that the store lacks. */
static void *desired(void *arg, uint64_t node)
{
    return volume_move_orders(((struct manager *)arg)->view, node);
}

static void on_report(void *arg, uint64_t node, const void *report)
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
static void on_change(void *arg, const struct view_change *change)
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

void manager_volume_moves_init(struct manager *m)
{
    const struct dispatcher_topic topic = { .desired = desired,
                                            .on_change = on_change,
                                            .on_report = on_report,
                                            .report_type =
                                                &swarm__v1__volume_move_report__descriptor,
                                            .arg = m };

    dispatcher_set_topic(m->dispatcher, SW_TOPIC_VOLUME_MOVES, &topic);
}

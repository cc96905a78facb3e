/* SPDX-License-Identifier: Apache-2.0
 * failback.c - returns a volume to its former primary if a task waits for a local volume there.
 *
 * After a failover, such a task waits as long as swarm.lost-volume says. If the node returns meanwhile,
 * it is only the standby, so the task could not start on either node. */
#include "manager/storage/replication/loop.h"
#include "manager/view/node/machine.h"
#include "manager/volume/record.h"

/* Return: the former primary that has local data of a task, or 0. */
static uint64_t node_with_local_data(const struct review *w)
{
    const char *name;
    uint64_t node = choose_local_data(w, &name);

    return node != w->record->config->primary && replicated_volume_has_failed_on(w->record, node)
               ? node
               : 0;
}

static void follow_rejoins(struct review *w)
{
    for (size_t i = 0; i < w->record->n_failed_primaries; i++)
        w->record->failed_primaries[i] =
            node_present_key(w->r->view, w->record->failed_primaries[i]);
}

static void forget_failovers(struct review *w, uint64_t except)
{
    Swarm__V1__ReplicatedVolume *record = w->record;

    for (size_t i = record->n_failed_primaries; i-- > 0;) {
        const struct view_node *n = view_node(w->r->view, record->failed_primaries[i]);

        if (n == NULL ||
            (n->o->key != except && replicated_volume_is_paired(record) && !volume_node_is_down(n)))
            record->failed_primaries[i] = record->failed_primaries[--record->n_failed_primaries];
    }
}

void failback_update(struct review *w)
{
    Swarm__V1__ReplicatedVolume *record = w->record;
    struct sw_err ignored;
    uint64_t node;

    follow_rejoins(w);
    node = record->n_failed_primaries > 0 ? node_with_local_data(w) : 0;
    forget_failovers(w, node);
    if (node == 0 || !w->group.has_pending_task || w->group.has_placed_task)
        return;
    w->unsettled = true;
    /* A move would replace the standby, so a node that has just failed to hold a copy is not tried. */
    if (record->move_to == 0 && record->to_local == 0 && replicated_volume_is_paired(record) &&
        node != w->volume->failed_node && w->r->now_ns >= w->volume->move_after_ns &&
        choose_check(w, node, &ignored) == 0)
        record->move_to = node;
}

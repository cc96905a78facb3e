/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/unreported.h"

#include "manager/view/each.h"
#include "manager/view/node/machine.h"
#include "manager/view/predicates.h"
#include "manager/volume/record.h"

static uint64_t reported_ns(const Swarm__V1__Node *n)
{
    return n != NULL && n->status != NULL ? n->status->restored_ns : 0;
}

void volume_unreported_note(struct volume_unreported *u, const struct view_change *c)
{
    if (c->kind == VIEW_CLUSTER) {
        const Swarm__V1__Cluster *was = c->before;
        const Swarm__V1__Cluster *is = c->after;

        u->is_stale |= was == NULL || is == NULL || was->restored_ns != is->restored_ns;
    } else if (c->kind == VIEW_NODE && (u->node != 0 || u->manager != 0)) {
        u->is_stale |= c->after == NULL || reported_ns(c->before) != reported_ns(c->after) ||
                       node_state(c->before) != node_state(c->after);
    }
}

/* 2.0 has stored no machines for the lost managers, so those never count as back. */
static bool is_back(const struct view *v, size_t lost_manager)
{
    const Swarm__V1__Cluster *c = view_cluster(v);
    const uint64_t machine = lost_manager < c->n_lost_machines ? c->lost_machines[lost_manager] : 0;

    view_each_node(node, v)
    {
        if (machine != 0 && reported_ns(node->n) == c->restored_ns &&
            (node_proved_machine(node->n) == machine || node_asserted_machine(node->n) == machine))
            return true;
    }
    return false;
}

void volume_unreported_update(struct volume_unreported *u, const struct view *v)
{
    const Swarm__V1__Cluster *c = view_cluster(v);

    if (!u->is_stale)
        return;
    *u = (struct volume_unreported){ 0 };
    if (c == NULL || c->restored_ns == 0)
        return;
    for (size_t i = 0; u->manager == 0 && i < c->n_lost_managers; i++) {
        if (!is_back(v, i))
            u->manager = i + 1;
    }
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;

        if (volume_node_is_unreported(v, n)) {
            u->node = n->meta->key;
            return;
        }
    }
}

const char *volume_unreported_manager(const struct volume_unreported *u, const struct view *v)
{
    const Swarm__V1__Cluster *c = view_cluster(v);

    return u->manager != 0 && u->manager <= c->n_lost_managers ? c->lost_managers[u->manager - 1]
                                                               : NULL;
}

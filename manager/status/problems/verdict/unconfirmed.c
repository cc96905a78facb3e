/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/verdict/unconfirmed.h"

#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/volume/replicated/record.h"

void unconfirmed_begin(struct unconfirmed *u)
{
    unconfirmed_fini(u);
    u->is_active = true;
}

bool unconfirmed_confirm(struct unconfirmed *u, uint64_t node)
{
    if (!u->is_active || sw_map_get(&u->confirmed, node) != nullptr)
        return false;
    sw_map_set(&u->confirmed, node, u);
    return true;
}

void unconfirmed_fini(struct unconfirmed *u)
{
    sw_map_fini(&u->confirmed);
    *u = (struct unconfirmed){ .has_session = u->has_session, .arg = u->arg };
}

bool unconfirmed_node(const struct unconfirmed *u, const Swarm__V1__Node *n)
{
    return u != nullptr && u->is_active && n != nullptr && node_is_ready(n) &&
           sw_map_get(&u->confirmed, n->meta->key) == nullptr &&
           (u->has_session == nullptr || !u->has_session(u->arg, n->meta->key));
}

bool unconfirmed_any(const struct unconfirmed *u, const struct view *v)
{
    if (u == nullptr || !u->is_active)
        return false;
    view_each_node(n, v)
    {
        if (unconfirmed_node(u, n->n))
            return true;
    }
    return false;
}

Swarm__V1__NodeState unconfirmed_node_state(const struct unconfirmed *u, const Swarm__V1__Node *n)
{
    return unconfirmed_node(u, n) ? SWARM__V1__NODE_STATE__NODE_UNKNOWN : node_state(n);
}

bool unconfirmed_volume(const struct unconfirmed *u, const struct view *v,
                        const Swarm__V1__ReplicatedVolume *record)
{
    return u != nullptr && u->is_active && record != nullptr &&
           replicated_volume_is_paired(record) && record->degraded_ns == 0 && !record->damaged &&
           !record->frozen && !replicated_volume_is_lost(record) &&
           replicated_volume_is_confirmed(v, record) &&
           (unconfirmed_node(u, view_node_msg(view_node(v, record->config->primary))) ||
            unconfirmed_node(u, view_node_msg(view_node(v, record->config->standby))));
}

const char *unconfirmed_volume_state(const struct unconfirmed *u, const struct view *v,
                                     const Swarm__V1__ReplicatedVolume *record)
{
    return unconfirmed_volume(u, v, record) ? "unknown" : replicated_volume_state(v, record);
}

/* SPDX-License-Identifier: Apache-2.0
 * divergence.c - which of several diverged copies has the latest writes, and what a removal does with them.
 *
 * The primary and the standby of a promoted volume diverge together (rule 12 of the protocol). Both
 * are detached, so their reports have no disk state, and only their stored configurations show
 * whether one of them is stale or partly synchronized. */
#include "manager/storage/replication/loop.h"
#include "manager/view/node/machine.h"
#include "manager/view/predicates.h"

enum rank { NOT_DIVERGED, STALE, CURRENT_STANDBY, PRIMARY };

static bool was_writing_alone(const Swarm__V1__ReplicaReport *copy)
{
    const Swarm__V1__ReplicaConfig *c = copy->accepted;

    return copy->node == c->primary &&
           (c->state == REPLICA_STATE(SINGLE) || c->state == REPLICA_STATE(SYNCING) ||
            c->state == REPLICA_STATE(RECOVERING));
}

/* The copy was written for a node that is gone, and whose place @node has not taken. That stays true if the clone's
 * node is removed too. */
bool divergence_is_original(const struct review *w, uint64_t node)
{
    const Swarm__V1__ReplicaReport *copy = replicator_copy(w->r, node, w->record->id);

    return copy != nullptr && !replicated_volume_is_member(w->record, node) &&
           w->record->config->state != REPLICA_STATE(REMOVING) &&
           copy->accepted->promoted_ns == w->record->config->promoted_ns &&
           was_writing_alone(copy) && !replicated_volume_is_member(w->record, copy->node) &&
           node_present_key(w->r->view, copy->node) != node;
}

bool divergence_is_on(const struct review *w, uint64_t node)
{
    return replica_is_diverged(w->record->config, replicator_copy(w->r, node, w->record->id)) ||
           divergence_is_original(w, node);
}

/* Epochs order only the configurations that follow the same promotion. */
static const Swarm__V1__ReplicaConfig *newest_config(const struct review *w,
                                                     const Swarm__V1__ReplicaReport *copy)
{
    const Swarm__V1__ReplicaConfig *newest = copy->accepted;
    uint64_t node;

    for (size_t it = 0; sw_map_next_key(&w->r->reports, &it, &node) != NULL;) {
        const Swarm__V1__ReplicaReport *other = replicator_copy(w->r, node, w->record->id);

        if (other != NULL && other->accepted->promoted_ns == newest->promoted_ns &&
            other->accepted->epoch > newest->epoch)
            newest = other->accepted;
    }
    return newest;
}

/* A copy's own configuration is not enough: a node that drops out still has PROTECTED stored. */
static enum rank rank_of(const struct review *w, uint64_t node)
{
    const Swarm__V1__ReplicaReport *copy = replicator_copy(w->r, node, w->record->id);
    const Swarm__V1__ReplicaConfig *c;

    if (divergence_is_original(w, node))
        return PRIMARY;
    if (!replica_is_diverged(w->record->config, copy))
        return NOT_DIVERGED;
    if (copy->image_bytes == 0)
        return STALE;
    c = newest_config(w, copy);
    if (copy->node == c->primary)
        return PRIMARY;
    if (copy->node == c->standby &&
        (c->state == REPLICA_STATE(PROTECTED) || c->state == REPLICA_STATE(SWITCHING)))
        return CURRENT_STANDBY;
    return STALE;
}

/* A new leader keeps what its predecessor knew until that node has reported. */
static bool awaits_report(const struct review *w)
{
    const uint64_t node = w->record->diverged_node;

    return view_node(w->r->view, node) != NULL && replicator_reports(w->r, node) == NULL;
}

uint64_t divergence_find(const struct review *w)
{
    enum rank best_rank = NOT_DIVERGED;
    uint64_t best = 0;
    uint64_t node;

    if (awaits_report(w))
        return w->record->diverged_node;
    for (size_t it = 0; sw_map_next_key(&w->r->reports, &it, &node) != NULL;) {
        const enum rank rank = rank_of(w, node);

        if (rank > best_rank) {
            best = node;
            best_rank = rank;
        }
    }
    return best;
}

int divergence_check_current(const struct review *w, uint64_t node, struct sw_err *err)
{
    const enum rank rank = rank_of(w, node);
    const char *hostname = view_node_name(view_node(w->r->view, node));
    const uint64_t best = divergence_find(w);
    const struct view_node *other = view_node(w->r->view, best);

    if (rank == NOT_DIVERGED || (rank != STALE && !awaits_report(w)))
        return 0;
    if (other != NULL && best != node && (awaits_report(w) || rank_of(w, best) != STALE))
        return sw_err_set(err, SW_E_CONFLICT,
                          "the diverged copy on %s may be stale or partly synchronized: promote "
                          "%s/%s, or the primary on %s",
                          hostname, view_node_name(other), w->volume->name,
                          w->record->primary_hostname);
    return sw_err_set(err, SW_E_CONFLICT,
                      "the diverged copy on %s may be stale or partly synchronized: start the node "
                      "that was its primary, or promote the primary on %s",
                      hostname, w->record->primary_hostname);
}

void divergence_keep_copies(struct review *w, struct txn *x)
{
    Swarm__V1__ReplicatedVolume *record = w->record;
    uint64_t kept = 0;

    for (size_t i = record->n_former; i-- > 0;) {
        if (replica_is_diverged(record->config,
                                replicator_copy(w->r, record->former[i], record->id))) {
            kept = record->former[i];
            record->former[i] = record->former[--record->n_former];
        }
    }
    if (kept != 0) /* the marker finds the other nodes itself */
        replicated_volume_mark_replaced(w->r->view, record->id, &kept, 1, x);
}

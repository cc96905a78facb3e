/* SPDX-License-Identifier: Apache-2.0
 * unconfirmed.h - the nodes whose stored state "ready" this manager cannot rely on yet. Pure.
 *
 * Only a leader marks nodes as down, so the stored states are arbitrarily old after a time without one. For example,
 * three nodes lose power and two return: the third stays "ready" until its grace period ends. From unconfirmed_begin(),
 * a ready node is therefore *unconfirmed* until it is known to have a session.
 *
 * This is local to one manager and not stored. It changes what is shown and waited for, but no problem, no alert and no
 * placement. All queries accept NULL, which has no such nodes. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_VERDICT_UNCONFIRMED_H
#define SWARM_MANAGER_STATUS_PROBLEMS_VERDICT_UNCONFIRMED_H

#include "manager/view/view.h"
#include "swarm/v1/replication.pb-c.h"

struct unconfirmed { /* {0} has no such nodes; release with unconfirmed_fini() */
    /** has_session() - true if this manager leads and @node is connected to it. May be NULL. */
    bool (*has_session)(void *arg, uint64_t node);
    void *arg;
    bool is_active; /* read-only: between unconfirmed_begin() and unconfirmed_fini() */

    /* private */
    struct sw_map confirmed; /* a set of node keys */
};

/** unconfirmed_begin() - all ready nodes are unconfirmed, also those that the view gets only later. */
void unconfirmed_begin(struct unconfirmed *u);
/** unconfirmed_confirm() - @node has a session with the leader. Return: true if that was not known. */
bool unconfirmed_confirm(struct unconfirmed *u, uint64_t node);
/** unconfirmed_fini() - the stored states count again. @u stays usable. */
void unconfirmed_fini(struct unconfirmed *u);

/** unconfirmed_node() - whether @n, which may be NULL, is unconfirmed. */
bool unconfirmed_node(const struct unconfirmed *u, const Swarm__V1__Node *n);
/** unconfirmed_any() - whether some node is. Between unconfirmed_begin() and unconfirmed_fini(), it reads all nodes. */
bool unconfirmed_any(const struct unconfirmed *u, const struct view *v);
/** unconfirmed_node_state() - node_state(), but UNKNOWN for an unconfirmed node. */
Swarm__V1__NodeState unconfirmed_node_state(const struct unconfirmed *u, const Swarm__V1__Node *n);
/** unconfirmed_volume() - whether @record, which may be NULL, says that both copies are current, while the node of one is
 * unconfirmed. */
bool unconfirmed_volume(const struct unconfirmed *u, const struct view *v,
                        const Swarm__V1__ReplicatedVolume *record);
/** unconfirmed_volume_state() - replicated_volume_state(), but "unknown" for such a volume. Static. */
const char *unconfirmed_volume_state(const struct unconfirmed *u, const struct view *v,
                                     const Swarm__V1__ReplicatedVolume *record);

#endif

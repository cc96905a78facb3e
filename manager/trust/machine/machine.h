/* SPDX-License-Identifier: Apache-2.0
 * machine.h - keeps one node for each machine. README.md has the rules. Pure.
 *
 * The callers have verified all keys that they pass in (common/crypto/machine_proof.h). */
#ifndef SWARM_MANAGER_TRUST_MACHINE_MACHINE_H
#define SWARM_MANAGER_TRUST_MACHINE_MACHINE_H

#include "common/base/err.h"
#include "manager/view/txn.h"

/* What the leader observes of a node at this moment. */
enum machine_signs : unsigned {
    MACHINE_HAS_SESSION = 1, /* and its heartbeats are on time */
    MACHINE_IN_RAFT = 2,     /* its manager is the leader, or answers the leader */
};

struct machine_join {
    const struct view *view;
    int64_t now_ns;
    bool is_copy;                                                 /* JoinRequest.is_copy */
    unsigned (*observe)(void *arg, const struct view_node *node); /* a mask of enum machine_signs */
    void *arg;
};

/**
 * machine_join() - create the node of a machine that joins, in place of its former one
 * @n:   owned, also on failure. It has its description, its status and, unless it runs 2.0, its machine_key.
 * @key: set to the key of the new node
 *
 * Return: 0; SW_E_PERMISSION if the joiner is a copy of a running machine; SW_E_SEQUENCE if it should ask again,
 * because the former node may still be running. @x is then unchanged.
 */
[[nodiscard]] int machine_join(const struct machine_join *join, Swarm__V1__Node *n, struct txn *x,
                               uint64_t *key, struct sw_err *err);

struct machine_keys { /* what a session has proved; borrowed, and each may be empty */
    ProtobufCBinaryData present, spare;
};

/** machine_register() - a session changes the stored node @was into @now, which @x is about to own. Store the
 * present key, and remember an address that the node has left. */
void machine_register(const struct view *v, const Swarm__V1__Node *was, Swarm__V1__Node *now,
                      struct machine_keys keys, struct txn *x);

/* A machine that is refused a session, because another one is the node. All members are borrowed. */
struct machine_rival {
    const struct sw_id *node_id; /* of its certificate */
    const Swarm__V1__NodeDescription *description;
    ProtobufCBinaryData spare_key; /* may be empty */
};

/**
 * machine_note_return() - give @rival a node of its own, if @node has replaced it
 *
 * That node is down and has no certificate. It lists the rival's volumes, which makes their tasks wait for a choice.
 *
 * Return: true if it was added to @x; false if it was added before, or if @rival has never been the node.
 */
bool machine_note_return(const struct view *v, const struct view_node *node,
                         const struct machine_rival *rival, int64_t now_ns, struct txn *x);

/** machine_merge() - remove @former, and let @node take its place. For the migration of the two nodes that 2.0 has
 * stored for one machine. */
void machine_merge(const struct view *v, const struct view_node *former,
                   const struct view_node *node, int64_t now_ns, struct txn *x);

#endif

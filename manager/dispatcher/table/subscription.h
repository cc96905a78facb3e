/* SPDX-License-Identifier: Apache-2.0
 * subscription.h - the tables that one node follows, and how much of each it has. Pure.
 *
 * A node follows the node list and the table of each network that it takes part in. In a large
 * cluster, two of them are reduced to what the node can use:
 *
 * - Ingress traffic flows only to and from nodes that have a published task. A worker without one
 *   gets those nodes, the managers and itself as the members of the ingress network. The managers
 *   are there so that every node has a peer that can ping it (liveness.h).
 * - The node list authorizes nodes that fetch images. A worker without images gets only the entries
 *   of present and former managers. */
#ifndef SWARM_MANAGER_DISPATCHER_TABLE_SUBSCRIPTION_H
#define SWARM_MANAGER_DISPATCHER_TABLE_SUBSCRIPTION_H

#include "manager/dispatcher/table/catalog.h"

#define SUBSCRIPTION_NODE_LIST 0 /* the key of the node list */
#define SUBSCRIPTION_FEEDS     4

struct subscription {
    struct sw_list link;
    uint64_t key;
    struct catalog_network *network;                /* holds a reference; NULL for the node list */
    struct feed_reader readers[SUBSCRIPTION_FEEDS]; /* read in this order */
    size_t n_readers;
    struct feed *self; /* the node's own entry, in a reduced ingress table; or NULL */
    uint64_t node;     /* the key of that entry */
    uint64_t version;  /* of the last update that was written */
    enum { SUBSCRIPTION_NEW, SUBSCRIPTION_COPYING, SUBSCRIPTION_RESUMED, SUBSCRIPTION_LIVE } state;
    bool reduced;
    bool wanted; /* during subscriptions_update() */
};

struct subscriptions {
    struct sw_list list;
    struct sw_map by_key;
    void *owner; /* becomes feed_reader.owner */
};

struct subscription_needs {
    uint64_t node;
    bool all_members; /* the ingress table is never reduced */
    bool all_nodes;   /* the node list is not reduced */
};

void subscriptions_init(struct subscriptions *all, void *owner);
/** subscriptions_clear() - end every subscription. */
void subscriptions_clear(struct subscriptions *all, struct catalog *c);
/** subscriptions_update() - follow the tables that the node needs now, and add the networks that
 * it has left to @down->networks_gone. */
void subscriptions_update(struct subscriptions *all, struct catalog *c,
                          const struct subscription_needs *needs, Swarm__V1__SessionDown *down);
/** subscriptions_resume() - spare the node a copy of a table that it already has, if @state is
 * known. Call it before anything is written. */
void subscriptions_resume(struct subscriptions *all, const Swarm__V1__TableState *state);
/** subscriptions_restart() - send a complete copy of table @key, if the node follows it. */
void subscriptions_restart(struct subscriptions *all, uint64_t key);
/** subscriptions_write() - append SessionDown.tables to @out until it has about @limit_bytes.
 * @work: increased by the units used, as in catalog_work().
 * Return: 0 if the node is now up to date; 1 if more remains; -ENOMEM. */
[[nodiscard]] int subscriptions_write(struct subscriptions *all, struct sw_buf *out,
                                      size_t limit_bytes, size_t *work);
/** subscriptions_are_whole() - true if the node has a complete, possibly older, copy of each. */
bool subscriptions_are_whole(const struct subscriptions *all);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * removal_order.h - in which order a service that is scaled down gives up its slots.
 *
 * The order is the reverse of the scheduler's. Slots without a node go first. The others are taken
 * from the group of nodes with the most tasks of the service, for each placement preference in
 * turn, and within that from the node with the most; for a packed service, the fewest. Among equals,
 * a slot that is not running goes first, then the one with the higher number. Slots with data are
 * all added without a node, so that only their numbers count.
 *
 * Add all candidates, rank until that is finished, then take them out. Each call takes logarithmic
 * time, so that the caller can spread a large service over several steps. Pure. */
#ifndef SWARM_MANAGER_SERVICE_ORCHESTRATOR_REMOVAL_ORDER_H
#define SWARM_MANAGER_SERVICE_ORCHESTRATOR_REMOVAL_ORDER_H

#include <stdbool.h>
#include <stdint.h>

#include "manager/view/view.h"

struct removal_candidate {
    uint64_t slot;
    uint64_t node; /* 0 if the slot has no node, or more than one wanted task */
    bool running;
};

struct removal_order; /* opaque */

/** removal_order_new() - an empty order for a service with the specification @spec, of which the
 * placement is copied. Return: for removal_order_free(). */
struct removal_order *removal_order_new(const Swarm__V1__ServiceSpec *spec);
void removal_order_free(struct removal_order *o);

/** removal_order_add() - add a candidate, before the first removal_order_rank(). */
void removal_order_add(struct removal_order *o, struct removal_candidate c);
/** removal_order_rank() - rank one candidate at one level, by the labels of the nodes in @v.
 * Return: 1 if one was left; 0 if not. */
[[nodiscard]] int removal_order_rank(struct removal_order *o, const struct view *v);
/** removal_order_next() - take out the slot to give up next. Return: false if none is left. */
bool removal_order_next(struct removal_order *o, uint64_t *slot);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * place.h - choose nodes for a group of equal tasks, without a pass over all nodes.
 *
 * The best node is one that is not failing lately, then has the fewest tasks of this service, the
 * fewest tasks, the least reserved, and is the oldest. There are two ways to find it, which give the
 * same answer:
 *
 * - The *search* goes through one heap of all ready nodes, which is ordered by the last three
 *   criteria. It ends at the first node that passes the filters and has no task of the service, which
 *   for most services is the first one.
 * - A *ranking* (ranking.h) has all nodes that can take the task. It is made when the service has
 *   placement preferences or the search has rejected many nodes, and is kept for later steps.
 *
 * For a service with the strategy "pack" the fullest node is the best (candidates.h), and it always
 * has a ranking. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_PLACE_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_PLACE_H

#include <stdint.h>

#include "manager/service/scheduler/ranking.h"

#define PLACE_RANKINGS 32 /* that are kept; each takes about 50 bytes per node */

struct kept_ranking {
    uint64_t service;
    uint64_t version;
    struct ranking *ranking;
};

struct place_cache {                          /* all zero: empty */
    struct candidates ready;                  /* for the search; owns its positions */
    size_t cap;                               /* nodes.cap and */
    uint64_t seen;                            /* nodes.n_changes when @ready was last updated */
    struct kept_ranking kept[PLACE_RANKINGS]; /* the most recently used one first */
    uint64_t evaluated;                       /* nodes that were filtered or sorted, ever */
};

struct place; /* opaque */

/** place_cache_clear() - free everything. Call it when the table of nodes is cleared, or when
 * something else that the filters read has changed. */
void place_cache_clear(struct place_cache *c);

/** place_new() - begin to place a group. @c and @f are borrowed. Until place_free(), the table of
 * nodes may change only by the charges that place_charged() reports. */
struct place *place_new(struct place_cache *c, const struct filter_run *f, int64_t now_ns);
void place_free(struct place *p);
#define PLACE_NONE 1
/** place_choose() - find the best node.
 * Return: 0, and @out is set; PLACE_NONE if no node fits. */
[[nodiscard]] int place_choose(struct place *p, struct candidate *out);
/** place_charged() - @node, which was just chosen, has one task more. */
void place_charged(struct place *p, uint32_t node);
/** place_best() - Return: the index of the best node for one task of f->spec; NODES_NONE if none fits. */
uint32_t place_best(struct place_cache *c, const struct filter_run *f, int64_t now_ns);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * candidates.h - a binary heap of nodes, the one that should get the next task first. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_CANDIDATES_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_CANDIDATES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CANDIDATE_ABSENT UINT32_MAX

/* The first five members are compared in this order, and less is better. With @pack, the order is
 * fewer failures, then more load, more tasks in total and more of the service, then the node. */
struct candidate {
    uint32_t failures; /* 0 below SCHED_MAX_FAILURES */
    uint32_t of_service;
    uint32_t active;
    uint32_t load;
    uint32_t node;
    bool unchecked; /* the filters have not run, and the members above are only lower bounds */
    bool pack;      /* the same for all candidates of a heap */
};

struct candidates { /* all zero: empty */
    struct candidate *v;
    size_t n, cap;
    /* Node -> its index in @v, or CANDIDATE_ABSENT. Borrowed, may be NULL. Heaps that have no node in
     * common can share it. */
    uint32_t *position;
};

/** candidates_fini() - free the heap and leave it empty. @h->position is not changed. */
void candidates_fini(struct candidates *h);
/** candidates_push() - add @c to the heap. */
void candidates_push(struct candidates *h, struct candidate c);
/** candidates_replace() - put @c, which is for the same node, in the place of @h->v[@i]. */
void candidates_replace(struct candidates *h, size_t i, struct candidate c);
/** candidates_remove() - remove @h->v[@i]. */
void candidates_remove(struct candidates *h, size_t i);

#endif

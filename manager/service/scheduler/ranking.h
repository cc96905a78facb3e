/* SPDX-License-Identifier: Apache-2.0
 * ranking.h - all nodes that can take a task of one specification, kept in order across steps.
 *
 * Candidates are kept in a tree with one level per placement preference (values of a label); without
 * preferences the root is the only leaf. A choice goes down to the branch with the fewest tasks of
 * the service that still has a candidate, and takes the best node of that leaf's heap.
 *
 * An update evaluates only the nodes that have changed since the last one (nodes_changed()). */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_RANKING_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_RANKING_H

#include "manager/service/scheduler/candidates.h"
#include "manager/service/scheduler/filter.h"

struct ranking; /* opaque */

/* What a ranking depends on besides the table of nodes. */
struct ranking_input {
    const struct filter_run *f;
    struct sw_map failures; /* node index -> the number of recent failures there */
    struct sw_map avoided;  /* has the indexes in f->avoided as keys */
    /* The nodes that are avoided, have too many failures or have tasks that are leaving. They are
     * ranked differently in this step only. Only an avoided one may be listed twice. */
    uint32_t *special;
    size_t n_special;
    uint64_t *evaluated; /* counts evaluations of a node */
};

/** ranking_is_last_choice() - true if @node has a problem with the overlay networks that a task of
 * f->spec needs, so that it should get one only if no other node can. */
bool ranking_is_last_choice(const struct filter_run *f, uint32_t node);

/** ranking_evaluate() - Return: false if a filter refuses @node, or it is avoided or gone; otherwise
 * true, and @out is set. */
bool ranking_evaluate(const struct ranking_input *in, uint32_t node, struct candidate *out);

/** ranking_new() - an empty ranking; release it with ranking_free(). */
struct ranking *ranking_new(void);
void ranking_free(struct ranking *r);
/** ranking_update() - bring it up to date. @in is borrowed for the call, and must always be for the
 * same specification. */
void ranking_update(struct ranking *r, const struct ranking_input *in);
/** ranking_update_cost() - about how many nodes an update would evaluate now. */
size_t ranking_update_cost(const struct ranking *r, const struct nodes *t);
/** ranking_best() - Return: the best candidate, borrowed until the next change; NULL if none is
 * left. */
const struct candidate *ranking_best(const struct ranking *r);
/** ranking_charged() - the candidate @node has got a task, and nothing else has changed since the
 * last update or charge. */
void ranking_charged(struct ranking *r, const struct ranking_input *in, uint32_t node);

#endif

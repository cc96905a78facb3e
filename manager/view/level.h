/* SPDX-License-Identifier: Apache-2.0
 * level.h - the cluster's feature level keeps earlier builds from misreading new objects.
 *
 * Each node says which level its build knows (common/base/level.h). The cluster's level is the
 * highest that it has ever used: it rises with the first use of a feature, not with an upgrade, so
 * that until then a manager can go back to the build it had. No node below it becomes a manager.
 *
 * Nodes that are down count, as they may come back. Pure. */
#ifndef SWARM_MANAGER_VIEW_LEVEL_H
#define SWARM_MANAGER_VIEW_LEVEL_H

#include "common/base/level.h"
#include "manager/view/txn.h"

struct level_feature {
    const char *name; /* begins a sentence for the user: "autolock" */
    enum sw_level level;
    bool workers; /* they must know it too, not only the managers */
};

/** level_of_node() - what its build knows, as it said last. */
uint32_t level_of_node(const Swarm__V1__Node *n);
/** level_of_cluster() - what every manager must know; 0 while there is no cluster. */
uint32_t level_of_cluster(const struct view *v);

/** level_check() - do all know @f that must?
 * Return: 0; SW_E_PRECONDITION, which names the nodes to upgrade. */
int level_check(const struct view *v, const struct level_feature *f, struct sw_err *err);

/** level_use() - level_check(), and raise the cluster's level in @x if it is lower. Call it before
 * the changes that use @f, with no txn_mark() between. Return: as level_check(); -ENOMEM. */
int level_use(const struct view *v, const struct level_feature *f, struct txn *x,
              struct sw_err *err);

/** level_admit_manager() - may the node that @d describes (NULL: nothing is known) become one?
 * Return: 0; SW_E_PRECONDITION. */
int level_admit_manager(const struct view *v, const Swarm__V1__NodeDescription *d,
                        struct sw_err *err);

#endif

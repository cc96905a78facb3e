/* SPDX-License-Identifier: Apache-2.0
 * level.h - the cluster's feature level, which keeps earlier builds from misreading new objects.
 * Pure.
 *
 * Each node reports the level that its build supports (common/base/level.h). The cluster's level is
 * the highest that it has ever used. It rises when a feature is first used, not at an upgrade, so
 * until then a manager can be downgraded. A node below the cluster's level cannot become a manager.
 *
 * Nodes that are down are included in the checks, because they may come back. */
#ifndef SWARM_MANAGER_VIEW_LEVEL_H
#define SWARM_MANAGER_VIEW_LEVEL_H

#include "common/base/level.h"
#include "manager/view/txn.h"

struct level_feature {
    const char *name; /* the subject of the error message, such as "autolock" */
    enum sw_level level;
    bool workers; /* workers must support it too, not only managers */
};

/** level_of_node() - the level that the node last reported. */
uint32_t level_of_node(const Swarm__V1__Node *n);
/** level_of_cluster() - the level that every manager must support; 0 if there is no cluster yet. */
uint32_t level_of_cluster(const struct view *v);

/** level_of_mounts() - the level that a node needs to apply the mounts of @c, which may be NULL. */
uint32_t level_of_mounts(const Swarm__V1__ContainerSpec *c);

/** level_check() - check that every node that needs to support @f does.
 * Return: 0; SW_E_PRECONDITION, naming the nodes to upgrade. */
int level_check(const struct view *v, const struct level_feature *f, struct sw_err *err);

/** level_use() - level_check(), then raise the cluster's level in @x if it is lower. Call it before
 * adding the changes that use @f, with no txn_mark() in between.
 * Return: 0; the errors of level_check(). */
int level_use(const struct view *v, const struct level_feature *f, struct txn *x,
              struct sw_err *err);

/** level_admit_manager() - check that the node with description @d (NULL if unknown) may become a
 * manager. Return: 0; SW_E_PRECONDITION. */
int level_admit_manager(const struct view *v, const Swarm__V1__NodeDescription *d,
                        struct sw_err *err);

/** level_admit_node() - check that the node with description @d (NULL if unknown) may join in any
 * role. Return: 0; SW_E_PRECONDITION. */
int level_admit_node(const struct view *v, const Swarm__V1__NodeDescription *d, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * migrate.h - bring the cluster's stored state to the format of this release. Pure.
 *
 * README.md has the stages and the rules for a conversion. */
#ifndef SWARM_MANAGER_MIGRATE_MIGRATE_H
#define SWARM_MANAGER_MIGRATE_MIGRATE_H

#include "manager/view/txn.h"

/** migrate_is_needed() - true until the cluster has the number of this release. */
bool migrate_is_needed(const struct view *v);

/** migrate_is_affected() - true if the next step may differ after the change @c. */
bool migrate_is_affected(const struct view_change *c);

/** migrate_step() - add the next changes to @x. Repeat it after they are decided, until it adds none.
 * Return: true if the state in @v is still in a format that the rest of the manager cannot read. */
bool migrate_step(const struct view *v, int64_t now_ns, struct txn *x);

#endif

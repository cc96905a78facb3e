/* SPDX-License-Identifier: Apache-2.0
 * backups.h - the problem of a failed, partial or late backup. Pure. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_BACKUPS_H
#define SWARM_MANAGER_STATUS_PROBLEMS_BACKUPS_H

#include "manager/status/problems/resources.h"

/** backups_examine() - report it for @r, the schedule. */
void backups_examine(struct resource_search *s, const Swarm__V1__Resource *r);

#endif

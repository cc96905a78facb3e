/* SPDX-License-Identifier: Apache-2.0
 * steps.h - the steps of plan_project(). Private to the folder. */
#ifndef SWARM_CLI_DEPLOY_PLAN_STEPS_H
#define SWARM_CLI_DEPLOY_PLAN_STEPS_H

#include "cli/deploy/plan/plan.h"

/** plan_set_defaults() - set the replicas, the order of updates and the wait for ports unless the files do, and
 * adapt the mounts and host names. @relative: of the mounts. */
void plan_set_defaults(struct deploy_plan *p, const json_t *relative);
/** plan_adapt_mounts() - have the missing host paths of @spec created, and keep the names that deployed
 * mounts without a source have. @relative: the targets of its relative mounts. */
void plan_adapt_mounts(struct deploy_plan *p, json_t *spec, json_t *relative);
/** plan_may_write_data() - whether a task of @spec can write to a volume or folder that its replacement
 * would mount too. The mounts must be final. */
bool plan_may_write_data(const json_t *spec);

#endif

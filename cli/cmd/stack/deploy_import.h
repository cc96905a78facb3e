/* SPDX-License-Identifier: Apache-2.0
 * deploy_import.h - "swarm deploy --import". README.md has the rules. The functions are in the order of their calls. */
#ifndef SWARM_CLI_CMD_STACK_DEPLOY_IMPORT_H
#define SWARM_CLI_CMD_STACK_DEPLOY_IMPORT_H

#include "cli/cmd/stack/stack_deploy.h"
#include "cli/project/plan.h"

/** deploy_import_read() - add the options to "imports" of d->wanted, and their paths to plan->imported. The plan has its
 * mounts. Invalid options are refused. */
void deploy_import_read(struct deploy *d, struct project_plan *plan);
/** deploy_import_relate() - after project_plan_apply(), find the other volumes above and below those paths. */
void deploy_import_relate(struct deploy *d, const struct project_plan *plan);
/** deploy_import_check() - after stack_dry_run(), refuse the sources that cannot be read, and the data of other imports. */
void deploy_import_check(struct deploy *d);
/** deploy_import_run() - after stack_build(), fill the volumes, and wait until the leader knows that. After a failure, it
 * removes those that it has filled. Return: 0; 1 if refusals have been printed; an error. */
[[nodiscard]] int deploy_import_run(struct deploy *d, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * deploy_copy.h - "swarm deploy --data-from". Without that option, the functions do nothing. */
#ifndef SWARM_CLI_CMD_STACK_DEPLOY_COPY_H
#define SWARM_CLI_CMD_STACK_DEPLOY_COPY_H

#include "cli/cmd/stack/stack_deploy.h"
#include "cli/project/plan.h"

/** deploy_copy_read() - before project_plan_apply(), give @plan the paths at which the other stack has data. The paths
 * in them for which that remembers --no-upload are added to @no_upload and remembered, unless this stack has a choice. */
[[nodiscard]] int deploy_copy_read(struct deploy *d, struct project_plan *plan,
                                   struct strv *no_upload, struct sw_err *err);
/** deploy_copy_confirm() - print the leader's plan, and unless it is a dry run, ask before data is replaced.
 * Return: 0; 1 after a refusal or the answer no. */
[[nodiscard]] int deploy_copy_confirm(struct deploy *d);
/** deploy_copy_run() - after stack_build(), have the cluster copy the data, and wait until the leader knows the new volumes. */
[[nodiscard]] int deploy_copy_run(struct deploy *d, struct sw_err *err);
/** deploy_copy_explain() - say what has changed, although stack_apply() has not been accepted. */
void deploy_copy_explain(const struct deploy *d);

#endif

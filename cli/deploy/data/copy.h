/* SPDX-License-Identifier: Apache-2.0
 * copy.h - "swarm deploy --data-from". Without that option, the functions do nothing. */
#ifndef SWARM_CLI_DEPLOY_DATA_COPY_H
#define SWARM_CLI_DEPLOY_DATA_COPY_H

#include "cli/deploy/check/preview.h"

/** copy_read() - before project_plan_apply(), give the plan of @m the paths at which the other stack has data, and fill
 * its members for this option. */
[[nodiscard]] int copy_read(struct deploy_mounts *m, struct sw_err *err);
/** copy_confirm() - print the leader's plan, and unless it is a dry run, ask before data is replaced.
 * Return: 0; 1 after a refusal or the answer no. */
[[nodiscard]] int copy_confirm(const struct deploy_mounts *m, const struct deploy_preview *preview);
/** copy_run() - after images_build(), have the cluster copy the data, and wait until the leader knows the new volumes.
 * @shown: what copy_confirm() has printed. Return: 0; 1 if refusals have been printed; an error. */
[[nodiscard]] int copy_run(const struct deploy_request *r, const struct deploy_preview *shown,
                           struct sw_err *err);
/** copy_explain() - say what has changed, although the deploy has not been accepted. */
void copy_explain(const struct deploy_cluster *cluster);

#endif

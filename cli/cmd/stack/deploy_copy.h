/* SPDX-License-Identifier: Apache-2.0
 * deploy_copy.h - "swarm deploy --data-from". Without that option, the functions do nothing. */
#ifndef SWARM_CLI_CMD_STACK_DEPLOY_COPY_H
#define SWARM_CLI_CMD_STACK_DEPLOY_COPY_H

#include "cli/cmd/stack/stack_deploy.h"

/** deploy_copy_confirm() - print the leader's plan, and unless it is a dry run, ask before data is replaced.
 * Return: 0; 1 after a refusal or the answer no. */
int deploy_copy_confirm(struct deploy *d);
/** deploy_copy_run() - after stack_build(), have the cluster copy the data, and wait until the leader knows the new volumes. */
int deploy_copy_run(struct deploy *d, struct sw_err *err);

#endif

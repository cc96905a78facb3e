/* SPDX-License-Identifier: Apache-2.0
 * project_notices.h - warn of the files that nodes have kept aside during a deploy. */
#ifndef SWARM_CLI_CMD_STACK_PROJECT_NOTICES_H
#define SWARM_CLI_CMD_STACK_PROJECT_NOTICES_H

#include "cli/cmd/stack/stack_deploy.h"

/** project_notices_prefetch() - announce the request of the next project_notices_read(). */
void project_notices_prefetch(const struct deploy *d);
/** project_notices_read() - task ID -> the notices in its status. Return: release with json_decref(). It is
 * empty after an error, because the list of problems has the same warning. */
json_t *project_notices_read(const struct deploy *d);
/** project_notices_print() - print the notices that are not in @before on standard error. */
void project_notices_print(const struct deploy *d, const json_t *before);

#endif

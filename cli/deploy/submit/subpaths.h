/* SPDX-License-Identifier: Apache-2.0
 * subpaths.h - end a refusal for a relative mount to which no task has written.
 *
 * With the mounts "." and "./nginx.conf", both are in one volume, and the leader knows only whether that has data. */
#ifndef SWARM_CLI_DEPLOY_SUBMIT_SUBPATHS_H
#define SWARM_CLI_DEPLOY_SUBMIT_SUBPATHS_H

#include "cli/deploy/deploy.h"

/** subpaths_examine() - ask the nodes about the "Subpaths" of @plan, which may be NULL, and add the unwritten ones to
 * the request @body. One whose node does not answer counts as written.
 * Return: true if @body has changed, so that the request should be repeated. */
bool subpaths_examine(struct cli *cli, const json_t *plan, json_t *body);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * rollback.h - "swarm rollback": a deploy of a revision that the leader has stored. */
#ifndef SWARM_CLI_DEPLOY_ROLLBACK_H
#define SWARM_CLI_DEPLOY_ROLLBACK_H

#include "cli/cmd/common.h"

/** deploy_roll_back() - send the request, print what it changes, and follow it to its result.
 * @record: the response to GET /stacks/{@stack}
 * Return: the exit status, which is 1 also if a service keeps its specification; an error of the client. */
[[nodiscard]] int deploy_roll_back(struct cli *cli, const struct args *args, const char *stack,
                                   const json_t *record, struct sw_err *err);

#endif

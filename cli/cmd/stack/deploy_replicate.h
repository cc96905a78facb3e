/* SPDX-License-Identifier: Apache-2.0
 * deploy_replicate.h - "swarm deploy --replicate". The leader decides and converts; the client measures, and waits. */
#ifndef SWARM_CLI_CMD_STACK_DEPLOY_REPLICATE_H
#define SWARM_CLI_CMD_STACK_DEPLOY_REPLICATE_H

#include "cli/cmd/stack/stack_watch.h"

struct deploy;

/** deploy_replicate_request() - add "Replicate" and "VolumeSizes" to the @body of a deploy, as the options need them. */
[[nodiscard]] int deploy_replicate_request(struct deploy *d, json_t *body, struct sw_err *err);
/** deploy_replicate_watch() - stack_watch(), and then wait for the conversions that follow the deploy. Return: as that. */
[[nodiscard]] int deploy_replicate_watch(struct deploy *d, const struct stack_watch *o);

#endif

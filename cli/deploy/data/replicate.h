/* SPDX-License-Identifier: Apache-2.0
 * replicate.h - "swarm deploy --replicate". The leader decides and converts; the client measures, and waits. */
#ifndef SWARM_CLI_DEPLOY_DATA_REPLICATE_H
#define SWARM_CLI_DEPLOY_DATA_REPLICATE_H

#include "cli/deploy/submit/request.h"
#include "cli/deploy/watch/watch.h"

/** replicate_measure() - if the option turns replication on, ask the nodes for the sizes of the local volumes.
 * @out: returned, or left NULL. Return: 0; an error of the client. */
[[nodiscard]] int replicate_measure(const struct deploy_command *c, json_t **out,
                                    struct sw_err *err);
/** replicate_add_members() - add "Replicate" and "VolumeSizes" to the @body of @r, as the options need them. */
void replicate_add_members(const struct deploy_request *r, json_t *body);
/** replicate_watch() - stack_watch(), and then wait for the conversions that follow the deploy. Return: as that. */
[[nodiscard]] int replicate_watch(const struct deploy_cluster *cluster,
                                  const struct stack_watch *o);

#endif

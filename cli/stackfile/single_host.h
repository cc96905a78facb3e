/* SPDX-License-Identifier: Apache-2.0
 * single_host.h - keep what a Compose file takes for granted because its containers run on one host. Pure. */
#ifndef SWARM_CLI_STACKFILE_SINGLE_HOST_H
#define SWARM_CLI_STACKFILE_SINGLE_HOST_H

#include "cli/base/js.h"

/** compose_group_volumes() - give the @services (an array of specifications) that are connected by local volumes one
 * volume group and the strictest of their constraints, so that the first task is placed where the others can follow.
 * Services that are deployed already get nothing that could replace their tasks.
 * @deployed: name -> existing service; may be NULL. The volumes named in @ignored do not count.
 * Lines for the user are appended to @warnings. */
void compose_group_volumes(json_t *services, const json_t *deployed, const struct strv *ignored,
                           struct strv *warnings);

/** compose_group_nodes() - if one of the @services mounts the Docker socket and is not written for a swarm, put them
 * into the node group @stack. The names of those that cannot join are appended to @apart.
 * Return: the name of that service, borrowed; NULL if there is no group. */
const char *compose_group_nodes(json_t *services, const char *stack, struct strv *apart);

/** compose_add_own_names() - make the aliases of each of the @services resolve to the task itself inside its
 * containers, if a health check may use them. The service's address may lead to another replica. */
void compose_add_own_names(json_t *services);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * inspect_defaults.h - members of HostConfig that nobody asked for. */
#ifndef SWARM_AGENT_API_CONTAINER_INSPECT_DEFAULTS_H
#define SWARM_AGENT_API_CONTAINER_INSPECT_DEFAULTS_H

#include <jansson.h>

/** inspect_defaults_add() - what is not in @host, as dockerd shows it: programs read such members
 * without a look whether they are there. */
void inspect_defaults_add(json_t *host);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * inspect_defaults.h - default values for the fields of HostConfig that the request did not set. */
#ifndef SWARM_AGENT_API_CONTAINER_INSPECT_DEFAULTS_H
#define SWARM_AGENT_API_CONTAINER_INSPECT_DEFAULTS_H

#include <jansson.h>

/** inspect_defaults_add() - add the missing fields to @host with dockerd's values. Clients read
 * these fields without checking that they exist. */
void inspect_defaults_add(json_t *host);

#endif

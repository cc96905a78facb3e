/* SPDX-License-Identifier: Apache-2.0
 * port_forward.h - routes that connect a client to a TCP port of a container, or to the visualizer. */
#ifndef SWARM_AGENT_API_CONTAINER_PORT_FORWARD_H
#define SWARM_AGENT_API_CONTAINER_PORT_FORWARD_H

#include "agent/api/api_priv.h"

extern const struct api_table api_port_forward;

#endif

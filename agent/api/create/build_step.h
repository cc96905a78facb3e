/* SPDX-License-Identifier: Apache-2.0
 * build_step.h - decodes the limits and the network of a build's RUN containers. */
#ifndef SWARM_AGENT_API_CREATE_BUILD_STEP_H
#define SWARM_AGENT_API_CREATE_BUILD_STEP_H

#include <jansson.h>

#include "common/base/err.h"
#include "swarm/v1/container.pb-c.h"

struct container_host;

/**
 * create_build_step() - check and decode @host_config as POST /containers/create does
 * @host_config: settings that the kernel lacks are set to null
 * @warnings:    an array that receives Docker's warnings about those settings
 * @out:         returned, without an image or a command; release with pb_free()
 *
 * Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED.
 */
int create_build_step(const struct container_host *machine, json_t *host_config, json_t *warnings,
                      Swarm__V1__ContainerConfig **out, struct sw_err *err);

#endif

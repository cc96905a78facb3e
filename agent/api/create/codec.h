/* SPDX-License-Identifier: Apache-2.0
 * codec.h - decodes the bodies of POST /containers/create and /update into a container
 * specification. Does no I/O.
 *
 * Config, HostConfig and NetworkingConfig are decoded by tables, one for each protobuf message that
 * stores their fields. Unsupported fields are refused by name. */
#ifndef SWARM_AGENT_API_CREATE_CODEC_H
#define SWARM_AGENT_API_CREATE_CODEC_H

#include <jansson.h>

#include "agent/image/image.h"
#include "swarm/v1/container.pb-c.h"

/**
 * create_decode() - decode the specification of a new container, except its name
 * @out:   returned; release with pb_free()
 * @image: supplies the exposed ports for -P; NULL if this node does not have the image yet
 *
 * Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED, naming the field; SW_E_NOT_FOUND if the image is
 * needed.
 */
[[nodiscard]] int create_decode(Swarm__V1__ContainerConfig **out, const json_t *body,
                                const struct image_config *image, struct sw_err *err);
/** update_decode() - change the limits and the restart policy of @spec. A value of 0 changes
 * nothing. Return: as create_decode(). */
[[nodiscard]] int update_decode(Swarm__V1__ContainerConfig *spec, const json_t *body,
                                struct sw_err *err);

struct container_host;

/**
 * create_build_step() - check and decode @host_config as POST /containers/create does
 * @host_config: settings that the kernel lacks are set to null
 * @warnings:    an array that receives Docker's warnings about those settings
 * @out:         returned, without an image or a command; release with pb_free()
 *
 * Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED.
 */
[[nodiscard]] int create_build_step(const struct container_host *machine, json_t *host_config,
                                    json_t *warnings, Swarm__V1__ContainerConfig **out,
                                    struct sw_err *err);

#endif

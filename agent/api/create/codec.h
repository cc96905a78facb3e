/* SPDX-License-Identifier: Apache-2.0
 * codec.h - what POST /containers/create and /update say, as a specification. Pure.
 *
 * Config, HostConfig and NetworkingConfig are read by tables, one for each message in which their
 * members live. What we don't do is refused by name. */
#ifndef SWARM_AGENT_API_CREATE_CODEC_H
#define SWARM_AGENT_API_CREATE_CODEC_H

#include <jansson.h>

#include "agent/image/image.h"
#include "swarm/v1/container.pb-c.h"

/**
 * create_decode() - a new container's specification, without its name
 * @image: for what its image decides (-P); NULL: this node does not have it yet
 * @out:   pb_free()
 * Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED naming the member; SW_E_NOT_FOUND: it needs the image;
 * -ENOMEM.
 */
int create_decode(Swarm__V1__ContainerConfig **out, const json_t *body,
                  const struct image_config *image, struct sw_err *err);
/** update_decode() - change the limits and the restart policy of @spec; what is 0 stays. Return: as
 * create_decode(). */
int update_decode(Swarm__V1__ContainerConfig *spec, const json_t *body, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * image_volumes.h - warn of a mount that misses the VOLUME of the service's image. Pure. */
#ifndef SWARM_MANAGER_API_SERVICE_IMAGE_VOLUMES_H
#define SWARM_MANAGER_API_SERVICE_IMAGE_VOLUMES_H

#include "common/base/strs.h"
#include "swarm/v1/objects.pb-c.h"

/**
 * image_volumes_warn() - append a warning for each VOLUME that @spec seems to be meant to cover, but does not
 * @volumes: the value of DOCKER_IMAGE_VOLUMES_HEADER; NULL if the image is not known
 * @was:     the specification that @spec replaces, or NULL. If the tasks stay, there is no warning.
 */
void image_volumes_warn(const char *volumes, const Swarm__V1__ServiceSpec *spec,
                        const Swarm__V1__ServiceSpec *was, struct sw_strs *out);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * mount_labels.h - warn of a label swarm.mount.PATH that matches no mount, or asks for an impossible backup. Pure. */
#ifndef SWARM_MANAGER_API_SERVICE_MOUNT_LABELS_H
#define SWARM_MANAGER_API_SERVICE_MOUNT_LABELS_H

#include "common/base/strs.h"
#include "swarm/v1/objects.pb-c.h"

/**
 * mount_labels_warn() - append a warning for each such label of @spec, up to a limit
 * @volumes: the value of DOCKER_IMAGE_VOLUMES_HEADER; NULL if the image is not known
 * @was:     the specification that @spec replaces, or NULL
 *
 * The path may be a VOLUME of an unknown image. The warning then says so, is not given for "disposable",
 * and is not repeated while the label and the tasks stay.
 */
void mount_labels_warn(const char *volumes, const Swarm__V1__ServiceSpec *spec,
                       const Swarm__V1__ServiceSpec *was, struct sw_strs *out);

#endif

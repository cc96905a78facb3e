/* SPDX-License-Identifier: Apache-2.0
 * labels.h - the labels of a container. Pure. */
#ifndef SWARM_AGENT_CONTAINER_SPEC_LABELS_H
#define SWARM_AGENT_CONTAINER_SPEC_LABELS_H

#include <stddef.h>

#include "agent/image/image.h"
#include "swarm/v1/container.pb-c.h"

/** labels_each() - visit the image's labels and then the container's; a later label overrides one
 * with the same key. @image: NULL if it has been removed. @key is @n bytes long and not
 * NUL-terminated; all arguments of @visit are borrowed. */
void labels_each(const struct image_config *image, const Swarm__V1__ContainerConfig *b,
                 void (*visit)(void *arg, const char *key, size_t n, const char *value), void *arg);

/** labels_get() - the last value of @key among the labels of @c, borrowed; NULL if there is none. */
const char *labels_get(const Swarm__V1__ContainerSpec *c, const char *key);

#endif

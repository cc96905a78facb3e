/* SPDX-License-Identifier: Apache-2.0
 * unpublished.h - the images that a backup has to consider. Pure. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_UNPUBLISHED_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_UNPUBLISHED_H

#include <jansson.h>

#include "manager/dispatcher/image/inventory.h"

/**
 * unpublished_images() - list the digests that a tag of the cluster or a service refers to
 * @truncated: the image list of some node may be incomplete
 *
 * Each element has Digest, Reference, Names, Local (it is certain that no registry has it) and Expected
 * (some node should be able to supply it). A needed tag that only workers have has no Digest, because
 * a worker may not decide which image a tag means. It has Reference and Names. Both kinds have Required: a
 * service's current specification uses it, and no node has it from a registry.
 *
 * Pulled says that a registry is known to have the digest or the tag. It then needs a backup only if that
 * registry is inside the cluster.
 *
 * Return: an array; release with json_decref().
 */
json_t *unpublished_images(const struct inventory *inv, bool truncated);

#endif

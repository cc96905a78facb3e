/* SPDX-License-Identifier: Apache-2.0
 * release.h - decide which of its unused images a node may remove (METHOD_RELEASE_IMAGES).
 *
 * An image must stay if the current, the previous or a still running specification of any service
 * refers to it, on whichever node the service runs; for one from a registry, only the first two count.
 * An image that no registry is known to have must
 * also stay unless another node keeps a copy, or the request is for a user's prune. The last copy of a
 * build may go once no tag refers to it and, in an automatic run, no version in a service's history.
 * A request for superseded builds, which comes however empty the disk is, is granted only for those.
 *
 * How it works. Two nodes with the last two copies may ask at the same time, and a node's
 * description lists an image for a moment after its removal. The leader therefore remembers what it
 * has allowed each node to remove, and does not count those copies. This needs no replication: only
 * nodes that have a session count, and a session with a new leader begins with a new description. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_RELEASE_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_RELEASE_H

#include "manager/dispatcher/dispatcher.h"
#include "swarm/v1/disk.pb-c.h"

#define RELEASE_IMAGES_MAX  256u  /* in one request */
#define RELEASE_PENDING_MAX 4096u /* copies of one node that are not counted */
#define RELEASE_PENDING_S   120   /* far longer than a node takes to report a removal */

/* The copies that one node was allowed to remove. {0} is empty. */
struct released_images {
    uint64_t *hashes; /* of the manifests' digests; release with sw_free() */
    size_t n;
    int64_t until_ns; /* monotonic */
};

/**
 * release_images() - answer the request of @node. Call it on the leader only.
 * @removable: filled, one for each image of @req; has room for RELEASE_IMAGES_MAX
 *
 * It visits the nodes until it has found the copies that it needs.
 * Return: 0; SW_E_UNAVAILABLE if @node has no session; SW_E_INVALID if @req is too long.
 */
[[nodiscard]] int release_images(struct dispatcher *d, uint64_t node,
                                 const Swarm__V1__ReleaseImagesRequest *req,
                                 protobuf_c_boolean *removable, struct sw_err *err);

/** release_state_id() - identifies the cluster and its last restore; 0 without a cluster. A state with
 * another ID may lack the service that needs a build, so it cannot declare that build superseded. */
uint64_t release_state_id(const struct view *v);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * copy_queue.h - ask nodes to fetch the needed images that have too few copies (METHOD_COPY_IMAGE).
 *
 * A copy is missing if a service's image is on fewer than two nodes that can run the service
 * (failover.h), or if a needed image that no registry has is on fewer than two nodes of any kind.
 *
 * How it works. An image that has changed and may lack a copy has a job, which is on one list at a time:
 *
 *   delayed --its time--> due --a node is chosen--> running --reply or error--> delayed
 *                         due --there is no node--> blocked --a node is added--> delayed
 *
 * A job checks the image's services when it is due, and ends if no copy is missing.
 * The first delay lets the service's own tasks fetch the image, and lets nodes return after an
 * election. Each attempt goes to the next node, and the delay doubles after every third one, up to
 * 320 s. Loop thread only. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_COPY_QUEUE_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_COPY_QUEUE_H

#include "manager/dispatcher/dispatcher.h"
#include "manager/dispatcher/image/inventory.h"

#define IMAGE_COPY_DELAY_MS 5000

struct copy_queue; /* opaque */

/** copy_queue_new() - both arguments are borrowed. @inv must be completely loaded. */
struct copy_queue *copy_queue_new(struct dispatcher *d, struct inventory *inv);
/** copy_queue_free() - cancels the calls in progress. The nodes finish their transfers. */
void copy_queue_free(struct copy_queue *q);
/** copy_queue_step() - call it when the inventory has changed. It does a bounded amount of work, and
 * continues by itself. */
void copy_queue_step(struct copy_queue *q);
/** copy_queue_is_pulling() - true while @node has been asked to pull an image of @service from its
 * registry. */
bool copy_queue_is_pulling(const struct copy_queue *q, uint64_t node, uint64_t service);
/** copy_queue_lacks_space() - true if @node has no disk space for the second copy of an image that no registry has, and
 * no other node has taken it. It is true of one node for each image. */
bool copy_queue_lacks_space(const struct copy_queue *q, uint64_t node);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * copies.h - keep the images of services on two nodes, so that a failover needs no registry.
 *
 * How it works. The leader keeps an inventory of the needed images and their holders (inventory.h).
 * It tells each node which of its images are needed (keep.h), and the node protects those from
 * prunes. Every holder does so, not only two, so simultaneous prunes need no coordination. If a copy
 * is missing, another node is asked to fetch the image (copy_queue.h). So are the nodes that an update
 * is going to reach (prefetch.h).
 *
 * Nothing is replicated: a new leader loads the inventory from its view, in steps, and tells all
 * nodes again. Loop thread only. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_COPIES_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_COPIES_H

#include "common/base/strs.h"
#include "manager/dispatcher/dispatcher.h"

struct json_t;
struct image_copies; /* opaque */

/** image_copies_start() - set @d->copies and begin to load, unless it is set already. */
void image_copies_start(struct dispatcher *d);
/** image_copies_stop() - cancel all calls and free @d->copies, if it is set. */
void image_copies_stop(struct dispatcher *d);
/** image_copies_on_node() - the state or dispatcher_description() of @node may have changed. */
void image_copies_on_node(const struct dispatcher *d, uint64_t node);

/** image_copies_is_referenced() - whether a service refers to @key, a digest or a full tag. If the
 * services have not been loaded yet, this call loads them. */
bool image_copies_is_referenced(struct dispatcher *d, const char *key);
/** image_copies_is_reachable() - whether a tag of the cluster refers to @digest or, if
 * @with_history, a version that "service rollback --to" can restore. It loads the services too. */
bool image_copies_is_reachable(struct dispatcher *d, const char *digest, bool with_history);
/** image_copies_is_missing() - whether no ready node lists @digest; false until the inventory is
 * loaded. */
bool image_copies_is_missing(const struct dispatcher *d, const char *digest);
/** image_copies_is_pulling() - true while @node has been asked to pull an image of @service, for
 * which it may have the service's registry credentials. */
bool image_copies_is_pulling(const struct dispatcher *d, uint64_t node, uint64_t service);
/** image_copies_lacks_space() - copy_queue_lacks_space(); false until the inventory is loaded. */
bool image_copies_lacks_space(const struct dispatcher *d, uint64_t node);
/** image_copies_only_on() - add to the sorted list @out the images of services that @node has and
 * that no other ready node could supply. An earlier version counts only if it is from no registry.
 * Return: false if the inventory is not loaded. */
bool image_copies_only_on(const struct dispatcher *d, uint64_t node, struct sw_strs *out);
/** image_copies_needs_node() - failover_service_needs(); true until the inventory is loaded. */
bool image_copies_needs_node(const struct dispatcher *d, uint64_t service, uint64_t node);
/** image_copies_unpublished() - unpublished_images(). It finishes loading the inventory first. */
struct json_t *image_copies_unpublished(struct dispatcher *d);

#endif

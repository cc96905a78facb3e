/* SPDX-License-Identifier: Apache-2.0
 * standby_images.h - gets the images of the tasks that would fail over to this node, so that a failover
 * needs neither a pull nor a registry. Loop thread only. */
#ifndef SWARM_AGENT_CLUSTER_ADAPTERS_STANDBY_IMAGES_H
#define SWARM_AGENT_CLUSTER_ADAPTERS_STANDBY_IMAGES_H

#include "swarm/v1/replication.pb-c.h"

struct puller;
struct uv_loop_s;
struct standby_images; /* opaque */

/** standby_images_new() - @loop and @puller are borrowed. Release with standby_images_free(). */
struct standby_images *standby_images_new(struct uv_loop_s *loop, const struct puller *puller);
/** standby_images_free() - a pull in progress continues. NULL is legal. */
void standby_images_free(struct standby_images *s);
/** standby_images_assign() - get the images in @orders (copied, may be NULL), one after the other. */
void standby_images_assign(struct standby_images *s, const Swarm__V1__ReplicaOrders *orders);

#endif

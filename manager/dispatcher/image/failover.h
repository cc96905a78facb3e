/* SPDX-License-Identifier: Apache-2.0
 * failover.h - whether two nodes that can run a service have its image. Pure.
 *
 * A node can run a service if it is ready and active, has no problem that prevents all tasks, and
 * meets the service's constraints and platforms. Resources and ports do not count, because they
 * change with every task. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_FAILOVER_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_FAILOVER_H

#include "manager/dispatcher/image/inventory.h"

#define IMAGE_COPIES_WANTED 2

enum failover_verdict {
    FAILOVER_NO_COPY_NEEDED, /* it has enough copies, or the image cannot be copied */
    FAILOVER_NEEDS_COPY,
    FAILOVER_NO_NODE, /* no further node that can run the service may be asked to fetch it */
};

/** failover_can_run() - whether @node can run the service of @use. */
bool failover_can_run(const struct view *v, const struct inventory_use *use,
                      const struct inventory_node *node);

/** failover_can_copy() - whether a node may be asked to fetch the image of @use now. */
bool failover_can_copy(const struct inventory_use *use);

/**
 * failover_check() - does @use need another copy of its image?
 * @looks: increased by the number of nodes that were looked at
 *
 * After FAILOVER_NO_NODE, further calls look only at the nodes that have changed since.
 */
enum failover_verdict failover_check(const struct inventory *inv, const struct view *v,
                                     struct inventory_use *use, size_t *looks);

/** failover_needs_registry() - whether no other node can supply @image to @node: no ready node has it,
 * it is for another architecture, or it is a tag that only workers have. */
bool failover_needs_registry(const struct inventory_image *image,
                             const struct inventory_node *node);

/** failover_depends_on() - whether a service's tasks would need a registry without the holder @node. */
bool failover_depends_on(const struct view *v, const struct inventory_image *image,
                         const struct inventory_node *node);

/** failover_service_needs() - whether the service with the key @service has an image that neither a registry nor
 * another node than the one with the key @node is known to supply. */
bool failover_service_needs(const struct inventory *inv, const struct view *v, uint64_t service,
                            uint64_t node);

#endif

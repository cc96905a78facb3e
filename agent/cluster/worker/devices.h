/* SPDX-License-Identifier: Apache-2.0
 * devices.h - the devices that the generic resources of this node stand for.
 *
 * The name of a resource selects a device in these cases:
 *
 *   /dev/ttyUSB0           an absolute path: that device node, or those below that directory
 *   vendor.com/class=name  that CDI device
 *   GPU-45cbf7b3           if the kind contains "gpu": a CDI device of the class "gpu" with that
 *                          name, or whose UUID begins with it, as Docker's users configure GPUs
 *
 * Any other resource is only counted. The functions read the CDI files and call stat(2), so they
 * block briefly, but only for a task that has devices or named resources. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_DEVICES_H
#define SWARM_AGENT_CLUSTER_WORKER_DEVICES_H

#include "agent/container/cdi/cdi.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct node_devices { /* borrowed */
    const Swarm__V1__Resources *offered;
    struct cdi_dirs cdi_dirs;
};

/** devices_add_scheduled() - add the devices of the resources that are assigned to @t to the host
 * options of @c. Return: 0; SW_E_INVALID if the node does not offer such a resource; -ENOMEM. */
[[nodiscard]] int devices_add_scheduled(Swarm__V1__ContainerSpec *c,
                                        const Swarm__V1__AssignedTask *t,
                                        const struct node_devices *node, struct sw_err *err);

/** devices_check_requested() - check that the service of @t does not name a device, under any path
 * or CDI name, that belongs to a resource which is not assigned to @t.
 * Return: 0; SW_E_INVALID; -ENOMEM. */
[[nodiscard]] int devices_check_requested(const Swarm__V1__AssignedTask *t,
                                          const struct node_devices *node, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * local_volume.h - find the volumes of a task that hold data on one node, and the service's policy
 * for them. Pure. */
#ifndef SWARM_MANAGER_VOLUME_LOCAL_VOLUME_H
#define SWARM_MANAGER_VOLUME_LOCAL_VOLUME_H

#include "manager/view/view.h"

#define LOCAL_VOLUME_LOST   "swarm.lost-volume"
#define LOCAL_VOLUME_FOLLOW "swarm.follow-volume"

struct local_volume_policy {
    bool follow; /* schedule tasks on the node that has their data */
    bool wait;   /* wait for that node even if it is down, drained or removed */
};

/** local_volume_policy() - read the policy from the labels of @service, which may be NULL. */
struct local_volume_policy local_volume_policy(const Swarm__V1__Annotations *service);

/** local_volume_any() - true if @spec mounts a named volume of the "local" driver without driver
 * options. @spec may be NULL. */
bool local_volume_any(const Swarm__V1__TaskSpec *spec);

struct local_volumes { /* {0} is the empty list */
    char **names;
    size_t n;
    bool of_slot; /* one of the names contains the slot number */
};

/** local_volumes_of() - the local volumes of @t, with templates expanded. A volume that is named
 * after its task or node is left out, since no later task can return to it. Release @out with
 * local_volumes_fini(). */
void local_volumes_of(const struct view_task *t, struct local_volumes *out);
void local_volumes_fini(struct local_volumes *l);

/** local_volume_on() - the volume @name as reported by @node (which may be NULL), borrowed; NULL if
 * the node does not list it. */
const Swarm__V1__NodeVolume *local_volume_on(const struct view_node *node, const char *name);

#endif

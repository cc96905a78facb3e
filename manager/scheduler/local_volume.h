/* SPDX-License-Identifier: Apache-2.0
 * local_volume.h - which volumes of a task hold data on one node, and what its service wants done
 * about that. Pure. */
#ifndef SWARM_MANAGER_SCHEDULER_LOCAL_VOLUME_H
#define SWARM_MANAGER_SCHEDULER_LOCAL_VOLUME_H

#include "manager/view/view.h"

#define LOCAL_VOLUME_LOST   "swarm.lost-volume"   /* labels of a service: new, wait */
#define LOCAL_VOLUME_FOLLOW "swarm.follow-volume" /* true, false */

struct local_volume_policy {
    bool follow; /* tasks go where their data is */
    bool wait;   /* also when that node is down, drained or removed */
};

/** local_volume_policy() - by the labels in @service, which may be NULL.
 * Return: 0; SW_E_INVALID names a value that means nothing: @out has the default for it. */
int local_volume_policy(const Swarm__V1__Annotations *service, struct local_volume_policy *out,
                        struct sw_err *err);

/** local_volume_any() - does @spec mount a volume by name, of the driver "local" and without a device?
 * @spec may be NULL. */
bool local_volume_any(const Swarm__V1__TaskSpec *spec);

struct local_volumes { /* {0}: none */
    char **names;
    size_t n;
    bool of_slot; /* a name has the slot's number in it */
};

/** local_volumes_of() - those of @t, placeholders filled in. One that is named after its task or its
 * node is none to come back to. @out: local_volumes_fini(), also on failure. Return: 0 or -ENOMEM. */
int local_volumes_of(const struct view_task *t, struct local_volumes *out);
void local_volumes_fini(struct local_volumes *l);

/** local_volume_on() - what @node (may be NULL) says of that name. Return: borrowed; NULL: nothing. */
const Swarm__V1__NodeVolume *local_volume_on(const struct view_node *node, const char *name);

#endif

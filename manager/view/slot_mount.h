/* SPDX-License-Identifier: Apache-2.0
 * slot_mount.h - the mounts by which the leader gives a service its replicated slot volumes. Pure.
 *
 * A slot volume (common/rules/service/volume_name.h) has no name in the specification, but a task waits only for the
 * replicated volumes that it names. The leader therefore adds a mount for the image's VOLUME, or gives a source to the
 * mount without one. Like Mount.replicated, that is derived from the volumes whenever the service is written, and no
 * client sees it. */
#ifndef SWARM_MANAGER_VIEW_SLOT_MOUNT_H
#define SWARM_MANAGER_VIEW_SLOT_MOUNT_H

#include "manager/view/view.h"

/** slot_mount_source() - the template for the names of the slot volumes at @target. Release it with sw_free(). */
char *slot_mount_source(const Swarm__V1__ServiceSpec *spec, const char *target);
/** slot_mount_add() - make the slot volumes at @target replicated mounts of @spec. */
void slot_mount_add(Swarm__V1__ServiceSpec *spec, const char *target);
/** slot_mount_is_added() - true if @m is the result of that. */
bool slot_mount_is_added(const Swarm__V1__Mount *m);
/** slot_mount_remove() - undo it for the mount number @i. The later mounts may move up. */
void slot_mount_remove(Swarm__V1__ContainerSpec *c, size_t i);
/** slot_mounts_remove() - undo it for all mounts. */
void slot_mounts_remove(Swarm__V1__ContainerSpec *c);

#endif

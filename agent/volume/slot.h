/* SPDX-License-Identifier: Apache-2.0
 * slot.h - turn the anonymous volume of a task into a named one. Each step is a rename, so it works on a full
 * disk, and containers that have the volume mounted do not notice it. Loop thread only. */
#ifndef SWARM_AGENT_VOLUME_SLOT_H
#define SWARM_AGENT_VOLUME_SLOT_H

#include "agent/volume/volume.h"

/** volumes_can_take_from() - false if the existing directory @dir is on another mount than the volumes. */
bool volumes_can_take_from(const struct volumes *all, const char *dir);
/** volume_take_named() - move @dir, which contains a "_data" directory, here as the volume @name
 * @record: borrowed; it has the labels and the identity, which gets a new ID if it has none
 *
 * Return: 0; SW_E_CONFLICT if a move or another driver has the name; -errno. On failure, @dir was not moved. */
[[nodiscard]] int volume_take_named(struct volumes *all, const char *name, const char *dir,
                                    const Swarm__V1__VolumeRecord *record, struct sw_err *err);
/** volume_set_aside() - rename the local volume @name to @aside, with a new identity. No running container may
 * have it. Return: as volume_take_named(). */
[[nodiscard]] int volume_set_aside(struct volumes *all, const char *name, const char *aside,
                                   struct sw_err *err);

#endif

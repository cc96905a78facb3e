/* SPDX-License-Identifier: Apache-2.0
 * volume_name.h - the names of volumes that are derived from a path. The client, the leader and the nodes
 * must agree on them, and they are stored, so they never change. Pure.
 *
 * A *slot volume* holds what the tasks of one slot write to a mount without a source, or to a VOLUME of
 * their image that has no mount. */
#ifndef SWARM_COMMON_RULES_SERVICE_VOLUME_NAME_H
#define SWARM_COMMON_RULES_SERVICE_VOLUME_NAME_H

#include "common/base/buf.h"
#include "common/rules/settings/settings.h"

/* A restore keeps the former files in a volume whose name continues with this. */
#define SW_VOLUME_REPLACED_INFIX ".replaced-"
/* Longer names are shortened, which leaves room for the slot and for that suffix. */
#define SW_VOLUME_PATH_NAME_MAX 160

/** sw_volume_name_add_path() - append the relative @path to @name, reversibly and in the characters that
 * a volume's name can have. */
void sw_volume_name_add_path(struct sw_buf *name, const char *path);

/** sw_slot_volume_applies() - true if a writable mount without a source, or an image's VOLUME, at @target
 * is a slot volume in a service with @labels. Otherwise each task gets an anonymous volume. */
bool sw_slot_volume_applies(const struct sw_labels *labels, const char *target);
/** sw_slot_volume_name() - "SERVICE.PATH.SLOT". Return: release with sw_free(). */
char *sw_slot_volume_name(const char *service, const char *target, uint64_t slot);

#endif

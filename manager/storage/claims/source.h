/* SPDX-License-Identifier: Apache-2.0
 * source.h - the volume or folder of a mount, and whether it has data. Pure.
 *
 * A *source* is as StackClaim.source: a name that stands for the volumes or folders of all slots. */
#ifndef SWARM_MANAGER_STORAGE_CLAIMS_SOURCE_H
#define SWARM_MANAGER_STORAGE_CLAIMS_SOURCE_H

#include "manager/volume/record.h"

#define SOURCE_SLOT "{{.Task.Slot}}"
/* The last slot whose data is looked for. */
static constexpr uint64_t SOURCE_SLOTS_MAX = 64;

/** source_mount_at() - the mount of @spec at @target, borrowed; or NULL. */
Swarm__V1__Mount *source_mount_at(const Swarm__V1__ServiceSpec *spec, const char *target);
/** source_is_unnamed() - true if @m is NULL, or gives a slot volume because the user has not named a source. */
bool source_is_unnamed(const Swarm__V1__Mount *m);
/** source_of() - the source of @m, or of the image's VOLUME @target if @m is NULL. @spec has a name.
 * Return: for sw_free(); NULL if the cluster does not keep what is written there. */
char *source_of(const struct view *v, const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Mount *m,
                const char *target);
/** source_in_slot() - the name that @source has in @slot. Release it with sw_free(). */
char *source_in_slot(const char *source, uint64_t slot);
/** source_has_name() - true if @name is that of @source in some slot. */
bool source_has_name(const char *source, const char *name);
/** source_is_valid() - true if @source, which a user has typed, can name a volume or a folder. */
bool source_is_valid(const char *source);
/** source_is_known() - true if the cluster has a record of @source in any slot, or a node lists it. */
bool source_is_known(const struct view *v, const char *source);

/* These take the name in one slot. */

/** source_is_unused_import() - true if @there, which may be NULL, has files from an import, and its volume has no home. */
bool source_is_unused_import(const struct view *v, const struct view_node *node,
                             const Swarm__V1__NodeVolume *there);
/** source_data_node() - the key of the node on which @service, or any if that is NULL, has data in @name; or 0.
 * Data that is lost does not count. What its node has not examined yet does. */
uint64_t source_data_node(const struct view *v, const char *name, const char *service);
/** source_replicated_stack() - the stack that has created the replicated volume @name. Borrowed from @v; or NULL. */
const char *source_replicated_stack(const struct view *v, const char *name);
/** source_exists() - true if @name has data, or a user has created it. One that a mount has left empty does not count. */
bool source_exists(const struct view *v, const char *name);

#endif

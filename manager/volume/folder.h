/* SPDX-License-Identifier: Apache-2.0
 * folder.h - the paths of the host that tie a slot to its node.
 *
 * A *folder* is a writable bind mount, or a volume that is bound to a path, unless swarm.mount.PATH declares it
 * disposable or shared, or it is mounted at a temporary path. It has a record like a volume's, whose name is the
 * path. It has no ID, so it is lost only with its node, and it is never moved. Pure. */
#ifndef SWARM_MANAGER_VOLUME_FOLDER_H
#define SWARM_MANAGER_VOLUME_FOLDER_H

#include "common/rules/service/volume.h"
#include "manager/volume/record.h"

#define FOLDER_NAME_BYTES 201

/** folder_is_name() - true if the record, need or claim with @name is about a folder. */
static inline bool folder_is_name(const char *name)
{
    return name[0] == '/';
}

/** folder_noun() - "folder" or "volume", for a message about @name. Static. */
static inline const char *folder_noun(const char *name)
{
    return folder_is_name(name) ? "folder" : "volume";
}

/** folder_name() - the name of the record for the absolute @path. It has no repeated or trailing slashes. Paths that
 * differ only after 200 bytes count as one folder. Return: @out. */
const char *folder_name(const char *path, char out[FOLDER_NAME_BYTES]);

/** folder_mount_use() - sw_mount_use() for @m, a mount of any kind. @service may be NULL. */
enum sw_mount_use folder_mount_use(const Swarm__V1__Annotations *service,
                                   const Swarm__V1__Mount *m);
/** folder_mount_is_data() - sw_mount_is_data() for @m, a mount of any kind. @service may be NULL. */
bool folder_mount_is_data(const Swarm__V1__Annotations *service, const Swarm__V1__Mount *m);
/** folder_mount_has_data() - true if @m is a folder, provided that it mounts a path of the host. @service may be NULL. */
bool folder_mount_has_data(const Swarm__V1__Annotations *service, const Swarm__V1__Mount *m);
/** folder_path() - the path of @m if it is a folder, borrowed and with its templates; otherwise NULL. @service may be
 * NULL. The caller checks volume_policy_follows(). For a mount that only names its volume, see bound_volume.h. */
const char *folder_path(const Swarm__V1__Annotations *service, const Swarm__V1__Mount *m);

/** folder_is_exempt() - true if @node (may be NULL) reports that the folder @name is a socket or a device, or is on a
 * network file system. It then ties no task to that node. */
bool folder_is_exempt(const struct view_node *node, const char *name);

/** folder_is_written() - true if @node reports that a task has changed the folder @name. A global service
 * does not count, nor does one that was removed unless @of_removed is set. */
bool folder_is_written(const struct view *v, const struct view_node *node, const char *name,
                       bool of_removed);

/** folder_token() - the token that @node reports for the folder @name, or their sum if it has several entries; 0: none. It changes
 * when a task uses the folder after a further decision. */
uint64_t folder_token(const struct view *v, const struct view_node *node, const char *name);

/** folder_copy_of() - the entry of the node on which @slot has the folder at @path, borrowed; NULL if none is recorded.
 * @path has no templates. The entry's node is 0 if that was removed. */
const Swarm__V1__VolumeCopy *folder_copy_of(const struct view *v, const char *path,
                                            struct volume_slot slot);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * backup_mounts.h - the paths of the host that a container writes to, under their names in a backup
 * (common/rules/service/backup_mount.h). */
#ifndef SWARM_AGENT_API_VOLUME_BACKUP_MOUNTS_H
#define SWARM_AGENT_API_VOLUME_BACKUP_MOUNTS_H

#include "agent/api/api_priv.h"
#include "agent/container/ctr.h"

struct backup_mount {
    char *name;         /* owned by the list */
    const char *target; /* borrowed until the next iteration of the loop */
};

struct backup_mounts {
    struct backup_mount *v;
    size_t n;
};

/** backup_mounts_of() - release @out with backup_mounts_fini(). */
void backup_mounts_of(const struct agent_api *a, const struct ctr_info *info,
                      struct backup_mounts *out);
void backup_mounts_fini(struct backup_mounts *all);
/** backup_mounts_find() - Return: borrowed; NULL if none has the @name. */
const struct backup_mount *backup_mounts_find(const struct backup_mounts *all, const char *name);
/** backup_mount_is_written_by() - true if the container of @info writes to the mount @name. */
bool backup_mount_is_written_by(const struct agent_api *a, const char *name,
                                const struct ctr_info *info);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * mounts.h - which bind mounts and anonymous volumes a backup saves, and where their files are.
 *
 * An anonymous volume is saved unless it is known to be empty. A path of the host is saved if a service asks
 * for that with a label. The leader names the others (manager/backup/data_places). */
#ifndef SWARM_AGENT_API_BACKUP_MOUNTS_H
#define SWARM_AGENT_API_BACKUP_MOUNTS_H

#include "agent/api/backup/writers.h"

struct backup_mount_plan {
    const char *path;  /* of its files, borrowed until the next iteration of the loop; or NULL */
    const char *cause; /* why it is excluded; NULL if it is not */
    struct sw_err reason;
};

/** backup_mount_plan() - decide on the mount @name.
 * Return: false if the backup does not mention it; @out is then undefined. */
bool backup_mount_plan(const struct agent_api *a, const struct writers *all, const char *name,
                       struct backup_mount_plan *out);

/** backup_mount_source() - the directory of the mount @name, for a capture. @path: returned; release with
 * sw_free(). Return: 0; SW_E_NOT_FOUND; SW_E_PRECONDITION if it is excluded. */
int backup_mount_source(const struct agent_api *a, const struct writers *all, const char *name,
                        char **path, struct sw_err *err);

#endif

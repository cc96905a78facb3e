/* SPDX-License-Identifier: Apache-2.0
 * mounts.h - whether a backup can save a folder, which is a path of the host that a task writes to. */
#ifndef SWARM_AGENT_API_BACKUP_MOUNTS_H
#define SWARM_AGENT_API_BACKUP_MOUNTS_H

#include "agent/api/backup/writers.h"

struct backup_mount_plan {
    const char *path;  /* of its files, borrowed until the next iteration of the loop */
    bool declared;     /* a service has swarm.mount.PATH=backup for it */
    bool written;      /* it is not known to be empty or unchanged */
    const char *cause; /* why it cannot be saved; NULL if it can */
    struct sw_err reason;
};

/** backup_mount_plan() - decide on the folder that has the @name in a backup.
 * Return: false if the backup does not mention it; @out is then undefined. */
bool backup_mount_plan(const struct agent_api *a, const struct writers *all, const char *name,
                       struct backup_mount_plan *out);

/** backup_mount_source() - the directory of the folder @name, for a capture. @path: returned; release with
 * sw_free(). Return: 0; SW_E_NOT_FOUND; SW_E_PRECONDITION if it cannot be saved. */
[[nodiscard]] int backup_mount_source(const struct agent_api *a, const struct writers *all,
                                      const char *name, char **path, struct sw_err *err);

#endif

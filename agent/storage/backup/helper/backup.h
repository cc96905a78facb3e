/* SPDX-License-Identifier: Apache-2.0
 * backup.h - make one backup: the cluster state, the volumes, the images, and the manifest last.
 *
 * If a node or an image fails, the backup continues and is partial. If the repository or the cluster
 * state fails, no manifest is written, and there is no backup. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_BACKUP_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_BACKUP_H

#include "agent/storage/backup/helper/catalog.h"

struct backup {
    struct operation *op;
    bool repairs;           /* it began with a repair of the repository */
    struct catalog catalog; /* as it was at the start */
    const Swarm__V1__Manifest
        *previous; /* this cluster's newest manifest, borrowed from @catalog; or NULL */
    Swarm__V1__Manifest *manifest;
    const char
        *volume_warning; /* the first warning of a capture, borrowed from @manifest; or NULL */
};

/** backup_create() - the result is a BackupResult. */
operation_fn backup_create;

/* ---- images.c: the images that no registry has ---- */

/** images_save() - add those of the leader's candidates (manager/dispatcher/image/unpublished.h) to the
 * manifest. Return: 0, also if some could not be read; < 0 if the backup cannot continue. */
[[nodiscard]] int images_save(struct backup *b, struct sw_err *err);

/* ---- node_files.c: the hooks and the swarmd.conf of each node ---- */

/** node_files_save() - a node that does not answer keeps the files of the previous backup.
 * Return: 0; SW_E_CANCELED. */
[[nodiscard]] int node_files_save(struct backup *b, struct sw_err *err);

#endif

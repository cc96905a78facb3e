/* SPDX-License-Identifier: Apache-2.0
 * files.h - let restic on this node save and restore the files of volumes.
 *
 * A snapshot has the directory /volumes/NAME and the file /attributes/NAME (attributes.h) for each of its
 * volumes. An item has the former as its File, and the digest of the latter. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_FILES_FILES_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_FILES_FILES_H

#include "agent/storage/backup/helper/operation.h"
#include "common/base/strs.h"

#define FILES_VOLUMES    "/volumes"
#define FILES_ATTRIBUTES "/attributes"

/* Volumes of up to this size share a snapshot, so that one start of restic serves many. A larger one has
 * its own, which is its next parent and can expire alone. */
#define SHARED_VOLUME_BYTES   (INT64_C(16) << 20)
#define SHARED_SNAPSHOT_BYTES (INT64_C(256) << 20)

/** files_save() - save the Directory of each of the request's Volumes. The result is an array with an
 * entry for each. One without an item has the Reason why it should be sent as an archive instead. */
operation_fn files_save;
/** files_stage() - files_restore() of the request's Item and Paths into its Directory, which is then synced. */
operation_fn files_stage;
/** files_probe() - download only the attributes of the request's Item, to show that files_stage() can run here. */
operation_fn files_probe;

struct files_target {                    /* all borrowed */
    const char *directory;               /* empty */
    const struct sw_strs *paths;         /* relative to the volume; none or NULL for all files */
    const char *status;                  /* for progress messages */
    bool is_scratch;                     /* end before scratch_room() is used up */
    void (*keep_alive)(const void *arg); /* as in transfer.h */
    const void *arg;
};

/** files_restore() - restore the item of @entry.
 * Return: 0; SW_E_CORRUPT if it differs from the manifest; the errors of restic.h and attributes.h. */
[[nodiscard]] int files_restore(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                                const struct files_target *target, struct sw_err *err);
/** files_read_through() - read all data of the item of @entry without storing it. This waits for each
 * chunk in turn. Return: as files_restore(). */
[[nodiscard]] int files_read_through(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                                     struct sw_err *err);

#endif

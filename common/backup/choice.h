/* SPDX-License-Identifier: Apache-2.0
 * choice.h - decide which backup a restore takes if the user names none.
 *
 * 1. A cluster's own backups are those that it has made. A restored cluster also owns the backup that it
 *    came from, and the earlier ones of that cluster.
 * 2. The choice is the newest own backup that has the data.
 * 3. A volume is an *empty successor* if it took the place of another copy of that name, its predecessor,
 *    and has never been imported or restored. It may have files by now, but not those of its predecessor.
 * 4. An empty successor and another cluster's backup are *doubts*: the user must confirm them by ID. */
#ifndef SWARM_COMMON_BACKUP_CHOICE_H
#define SWARM_COMMON_BACKUP_CHOICE_H

#include "common/backup/manifest.h"
#include "common/base/strs.h"

/* ManifestEntry.copy_origin. It is empty in the backups of earlier versions. */
#define COPY_ORIGIN_CREATED  "created"
#define COPY_ORIGIN_IMPORTED "imported"

/* As the first reference: whichever of the others was saved last. One without a node then means a home on any node. */
#define BACKUP_ANY_VOLUME "*"

struct backup_history { /* all borrowed */
    const Swarm__V1__Manifest *const
        *manifests; /* newest first, with their IDs; NULL if unreadable */
    size_t n;
    const char *cluster_id;    /* of the cluster that asks; "" for that of the newest backup */
    const char *restored_from; /* the backup that it came from; or "" */
    /** has_data() - true if the item of @entry can be restored. NULL stands for manifest_has_item(). */
    bool (*has_data)(const void *arg, const Swarm__V1__ManifestEntry *entry);
    const void *arg;
};

/**
 * backup_choose_for_volumes() - the backup for restoring @references, each of which is [NODE/]NAME
 * @doubts: gets a sentence for each doubt, with the alternative
 *
 * Return: the index of the newest backup that has the first volume; SW_E_NOT_FOUND; SW_E_CORRUPT if all are damaged.
 */
[[nodiscard]] int backup_choose_for_volumes(const struct backup_history *h,
                                            const struct sw_strs *references,
                                            struct sw_strs *doubts, struct sw_err *err);
/** backup_choose_for_cluster() - the same for restoring a whole cluster.
 * Return: the index of the newest backup that has the cluster state; SW_E_NOT_FOUND. */
[[nodiscard]] int backup_choose_for_cluster(const struct backup_history *h, struct sw_strs *doubts,
                                            struct sw_err *err);

/** backup_is_own() - rule 1 for the backup at @index. */
bool backup_is_own(const struct backup_history *h, size_t index);
/** backup_predecessor() - the last saved entry of the predecessor of @entry, which is a volume of the
 * backup at @index. Return: borrowed; NULL unless @entry is an empty successor. */
const Swarm__V1__ManifestEntry *backup_predecessor(const struct backup_history *h, size_t index,
                                                   const Swarm__V1__ManifestEntry *entry);
/** backup_entry_matches() - true if the volume @entry is meant by @reference. */
bool backup_entry_matches(const Swarm__V1__ManifestEntry *entry, const char *reference);

#endif

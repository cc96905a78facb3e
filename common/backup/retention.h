/* SPDX-License-Identifier: Apache-2.0
 * retention.h - decide which backups are kept.
 *
 * 1. The newest @keep backups are kept, and so are the newest @keep complete ones. A series of partial
 *    backups therefore never displaces a complete one.
 * 2. A backup is kept while it has the last copy of a volume.
 * 3. A damaged backup counts for nothing when older ones are judged.
 * 4. Backups of other clusters, and those whose manifest cannot be read, are kept. */
#ifndef SWARM_COMMON_BACKUP_RETENTION_H
#define SWARM_COMMON_BACKUP_RETENTION_H

#include "common/backup/manifest.h"

struct retention_entry {
    const Swarm__V1__Manifest *manifest; /* borrowed; NULL if it cannot be read */
    bool damaged;                        /* a snapshot that it names is missing */
    /* set by retention_decide() */
    bool expired;
    const Swarm__V1__ManifestEntry
        *last_copy; /* a volume of @manifest that no newer backup has; or NULL */
};

/** retention_decide() - judge @n backups, which are sorted with the newest first. @keep is at least 1. */
void retention_decide(struct retention_entry *backups, size_t n, const char *cluster_id,
                      size_t keep);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * retention.h - decide which backups are kept, and what remains of the others.
 *
 * 1. The newest @keep backups are kept, and so are the newest @keep complete ones. A series of partial
 *    backups therefore never displaces a complete one. A damaged backup does not count.
 * 2. A tier keeps one backup of the newest period and of each of the N before it: the first complete
 *    one, or else the first partial one, or else the first. Only periods with a backup count, so neither
 *    a long outage nor a wrong clock expires the history. Periods after that of the newest backup are
 *    counted separately, because it is not known which of the dates is wrong.
 * 3. Rules 1 and 2 are applied to all backups, and again to the scheduled ones alone. Manual backups
 *    therefore never displace a scheduled one.
 * 4. An expired backup is reduced to the volumes of which it has the last copy.
 * 5. If the policy says so, those expire when their period has left the longest tier, but not before
 *    a backup has the date retention_last_copy_expiry_ns().
 * 6. Backups of other clusters, and those whose manifest cannot be read, are kept. */
#ifndef SWARM_COMMON_BACKUP_RETENTION_H
#define SWARM_COMMON_BACKUP_RETENTION_H

#include "common/backup/manifest.h"

/* Periods are those of the calendar in UTC. A week begins on Monday. */
enum retention_tier {
    RETENTION_HOURLY,
    RETENTION_DAILY,
    RETENTION_WEEKLY,
    RETENTION_MONTHLY,
    RETENTION_TIERS,
};

struct retention_policy {
    size_t keep;                       /* at least 1 */
    uint32_t periods[RETENTION_TIERS]; /* 0: the tier keeps nothing */
    /* 0: last copies never expire. Otherwise older ones count as made at this time, so that their
     * expiry can be announced. */
    int64_t last_copies_since_ns;
};

struct retention_entry {
    Swarm__V1__Manifest *manifest; /* borrowed; NULL if it cannot be read */
    bool damaged;
    /* set by retention_decide() */
    bool expired;
    size_t n_last_copies; /* its volumes with the member last_copy, which is set too */
};

/** retention_policy_of() - the policy that @request has. Without Keep, nothing expires. */
struct retention_policy retention_policy_of(const Swarm__V1__BackupRequest *request);
/** retention_decide() - judge @n backups, which are sorted with the newest first. */
void retention_decide(struct retention_entry *backups, size_t n, const char *cluster_id,
                      const struct retention_policy *policy);
/** retention_last_copy_expiry_ns() - the earliest time at which the last copies in a backup expire.
 * Return: 0 if they never do. */
int64_t retention_last_copy_expiry_ns(const struct retention_policy *policy, int64_t created_ns);
/** retention_kept_volumes() - the indices of the last copies in @m, as in "0.17". Release with sw_free(). */
char *retention_kept_volumes(const Swarm__V1__Manifest *m);
/** retention_reduce() - mark @m as reduced, and all its items as expired except those of the volumes @kept. */
void retention_reduce(Swarm__V1__Manifest *m, const char *kept);
/** retention_last_copy_names() - "volume A, volume B". After @max_len bytes, the others are only
 * counted. Release with sw_free(). */
char *retention_last_copy_names(const struct retention_entry *b, size_t max_len);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
#include "common/backup/retention.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/time.h"
#include "common/rules/calendar/date.h"

#define DAYS_AFTER_MONDAY 3 /* 1970-01-01 was a Thursday */

/* The indices of some of the backups, newest first. */
struct series {
    size_t *at;
    size_t n;
};

/* One of the distinct copies that newer backups have of a name. */
struct seen_copy {
    const Swarm__V1__ManifestEntry *volume;
    struct seen_copy *next;
};

struct retention_policy retention_policy_of(const Swarm__V1__BackupRequest *request)
{
    return (struct retention_policy){ .keep = request->keep > 0 ? (size_t)request->keep : SIZE_MAX,
                                      .periods = { request->keep_hourly, request->keep_daily,
                                                   request->keep_weekly, request->keep_monthly },
                                      .last_copies_since_ns = request->last_copies_since_ns };
}

/* ---- periods ---- */

static int64_t period_of_time(enum retention_tier tier, int64_t time_ns)
{
    const int64_t day = sw_day_of_time(time_ns / SW_NS_PER_S);
    const struct sw_date date = sw_date_of_day(day);

    if (tier == RETENTION_HOURLY)
        return time_ns / SW_NS_PER_S / SW_S_PER_HOUR;
    if (tier == RETENTION_MONTHLY)
        return date.year * 12 + date.month - 1;
    return tier == RETENTION_WEEKLY ? (day + DAYS_AFTER_MONDAY) / 7 : day;
}

static int64_t period_start_s(enum retention_tier tier, int64_t period)
{
    if (tier == RETENTION_HOURLY)
        return period * SW_S_PER_HOUR;
    if (tier == RETENTION_MONTHLY)
        return sw_day_of_date((struct sw_date){ period / 12, (int)(period % 12) + 1, 1 }) *
               SW_S_PER_DAY;
    return (tier == RETENTION_WEEKLY ? period * 7 - DAYS_AFTER_MONDAY : period) * SW_S_PER_DAY;
}

static int64_t period_of(enum retention_tier tier, const Swarm__V1__Manifest *m)
{
    return period_of_time(tier, manifest_time_ns(m->created_at));
}

/* Return: RETENTION_TIERS if last copies never expire. */
static enum retention_tier tier_of_last_copies(const struct retention_policy *policy)
{
    static const int64_t hours[RETENTION_TIERS] = { 1, 24, 168, 730 };
    enum retention_tier longest = RETENTION_TIERS;
    int64_t span = 0;

    for (enum retention_tier tier = 0; tier < RETENTION_TIERS; tier++) {
        if (policy->last_copies_since_ns > 0 && policy->periods[tier] * hours[tier] > span) {
            span = policy->periods[tier] * hours[tier];
            longest = tier;
        }
    }
    return longest;
}

static int64_t period_of_last_copies(const struct retention_policy *policy,
                                     enum retention_tier tier, int64_t created_ns)
{
    return period_of_time(tier, SW_MAX(created_ns, policy->last_copies_since_ns));
}

int64_t retention_last_copy_expiry_ns(const struct retention_policy *policy, int64_t created_ns)
{
    const enum retention_tier tier = tier_of_last_copies(policy);
    int64_t time_s;

    if (tier == RETENTION_TIERS)
        return 0;
    time_s = period_start_s(tier, period_of_last_copies(policy, tier, created_ns) +
                                      policy->periods[tier] + 1);
    return SW_MIN(time_s, INT64_MAX / SW_NS_PER_S) * SW_NS_PER_S;
}

/* ---- whole backups ---- */

static bool is_own(const struct retention_entry *b, const char *cluster_id)
{
    return b->manifest != NULL && strcmp(b->manifest->cluster_id, cluster_id) == 0;
}

/* Return: 2 for a complete backup, 1 for a partial one, 0 for a damaged one. */
static int quality(const struct retention_entry *b)
{
    return b->damaged ? 0 : 1 + b->manifest->complete;
}

static void keep_newest(struct retention_entry *backups, const struct series *s, size_t keep)
{
    size_t n_intact = 0;
    size_t n_complete = 0;

    for (size_t i = 0; i < s->n; i++) {
        struct retention_entry *b = &backups[s->at[i]];
        const bool complete = quality(b) == 2;

        if ((complete ? n_complete : n_intact) < keep)
            b->expired = false;
        n_intact += !b->damaged;
        n_complete += complete;
    }
}

/* The backups of a period need not be adjacent, because the clock may have been wrong in between.
 * @periods: that of each backup of @s. Return: NULL if a newer backup has the period of @first. */
static struct retention_entry *best_of_period(struct retention_entry *backups,
                                              const struct series *s, const int64_t *periods,
                                              size_t first)
{
    struct retention_entry *best = &backups[s->at[first]];

    for (size_t i = first; i-- > 0;) {
        if (periods[i] == periods[first])
            return NULL;
    }
    for (size_t i = first; i < s->n; i++) {
        if (periods[i] == periods[first] && quality(&backups[s->at[i]]) >= quality(best))
            best = &backups[s->at[i]];
    }
    return best;
}

/* Return: the manifest that is kept for the oldest period; NULL while the tier has room. */
static const Swarm__V1__Manifest *keep_tier(struct retention_entry *backups, const struct series *s,
                                            enum retention_tier tier, uint32_t limit)
{
    SW_CLEANUP(sw_free_ptr) int64_t *periods = sw_calloc(s->n + 1, sizeof(*periods));
    const Swarm__V1__Manifest *oldest = NULL;
    size_t n_past = 0, n_future = 0;

    for (size_t i = 0; limit > 0 && i < s->n; i++)
        periods[i] = period_of(tier, backups[s->at[i]].manifest);
    for (size_t i = 0; limit > 0 && i < s->n; i++) {
        size_t *n_kept = periods[i] > periods[0] ? &n_future : &n_past;
        struct retention_entry *best =
            *n_kept <= limit ? best_of_period(backups, s, periods, i) : NULL;

        if (best == NULL)
            continue;
        best->expired = false;
        if ((*n_kept)++ == limit && n_kept == &n_past)
            oldest = best->manifest;
    }
    return oldest;
}

/* Rules 1 and 2. Return: as keep_tier(), for the tier of the last copies. */
static const Swarm__V1__Manifest *keep_backups(struct retention_entry *backups, size_t n,
                                               const char *cluster_id, bool with_manual,
                                               const struct retention_policy *policy)
{
    SW_CLEANUP(sw_free_ptr) size_t *at = sw_calloc(n + 1, sizeof(*at));
    const Swarm__V1__Manifest *oldest = NULL;
    struct series s = { at, 0 };

    for (size_t i = 0; i < n; i++) {
        const Swarm__V1__Manifest *m = backups[i].manifest;

        if (is_own(&backups[i], cluster_id) && !m->reduced && (with_manual || !m->manual))
            at[s.n++] = i;
    }
    keep_newest(backups, &s, policy->keep);
    for (enum retention_tier tier = 0; tier < RETENTION_TIERS; tier++) {
        const Swarm__V1__Manifest *last = keep_tier(backups, &s, tier, policy->periods[tier]);

        if (tier == tier_of_last_copies(policy))
            oldest = last;
    }
    return oldest;
}

/* ---- last copies ---- */

/* A volume that was lost and created again has a new ID, and must not replace the backup of the old
 * data. A move keeps the ID, but so does cloning a machine, so a copy on another node counts only if it
 * is the current one. */
static bool supersedes(const Swarm__V1__ManifestEntry *newer, const Swarm__V1__ManifestEntry *older)
{
    const char *id = older->copy_id;
    bool same_id = strcmp(newer->copy_id, id) == 0;

    if (strcmp(newer->node_id, older->node_id) == 0)
        return same_id || *id == '\0';
    return same_id && *id != '\0' && manifest_is_home(newer) &&
           strcmp(older->copy_state, "diverged") != 0;
}

/* @seen: name -> list of struct seen_copy, owned. */
static bool is_seen(const struct sw_map *seen, const Swarm__V1__ManifestEntry *volume)
{
    const struct seen_copy *copy = sw_strmap_get(seen, volume->name);

    while (copy != NULL && !supersedes(copy->volume, volume))
        copy = copy->next;
    return copy != NULL;
}

static void seen_fini(struct sw_map *seen)
{
    struct seen_copy *copy;

    for (size_t it = 0; (copy = sw_map_next(seen, &it)) != NULL;) {
        while (copy != NULL) {
            struct seen_copy *next = copy->next;

            sw_free(copy);
            copy = next;
        }
    }
    sw_map_fini(seen);
}

static void find_last_copies(struct retention_entry *b, struct sw_map *seen)
{
    for (size_t i = 0; i < b->manifest->n_volumes; i++) {
        Swarm__V1__ManifestEntry *volume = b->manifest->volumes[i];
        struct seen_copy *copy;

        if (!manifest_has_item(volume) || is_seen(seen, volume))
            continue;
        /* Nodes delete and create such project volumes whenever tasks move. */
        if (strcmp(volume->copy_state, "unwritten") != 0) {
            volume->last_copy = true;
            b->n_last_copies++;
        }
        if (volume->damaged)
            continue;
        copy = sw_malloc(sizeof(*copy));
        *copy = (struct seen_copy){ volume, sw_strmap_get(seen, volume->name) };
        sw_strmap_set(seen, volume->name, copy);
    }
}

void retention_decide(struct retention_entry *backups, size_t n, const char *cluster_id,
                      const struct retention_policy *policy)
{
    const enum retention_tier tier = tier_of_last_copies(policy);
    SW_CLEANUP(seen_fini) struct sw_map seen = { 0 };
    const Swarm__V1__Manifest *oldest, *newest = NULL;
    bool beyond_tier = false;

    for (struct retention_entry *b = backups; b < backups + n; b++) {
        b->expired = is_own(b, cluster_id);
        b->n_last_copies = 0;
        for (size_t i = 0; b->manifest != NULL && i < b->manifest->n_volumes; i++)
            b->manifest->volumes[i]->last_copy = false;
    }
    (void)keep_backups(backups, n, cluster_id, false, policy);
    oldest = keep_backups(backups, n, cluster_id, true, policy);
    for (struct retention_entry *b = backups; b < backups + n; b++) {
        int64_t created_ns;

        if (!is_own(b, cluster_id))
            continue;
        created_ns = manifest_time_ns(b->manifest->created_at);
        if (newest == NULL)
            newest = b->manifest;
        if (!beyond_tier || !b->expired ||
            period_of_last_copies(policy, tier, created_ns) >= period_of(tier, oldest) ||
            manifest_time_ns(newest->created_at) <
                retention_last_copy_expiry_ns(policy, created_ns))
            find_last_copies(b, &seen);
        beyond_tier |= b->manifest == oldest;
    }
}

char *retention_kept_volumes(const Swarm__V1__Manifest *m)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf kept = SW_BUF_INIT;

    for (size_t i = 0; i < m->n_volumes; i++) {
        if (m->volumes[i]->last_copy)
            sw_buf_printf(&kept, "%s%zu", kept.len > 0 ? "." : "", i);
    }
    return sw_strdup(sw_buf_str(&kept));
}

static void mark_expired(Swarm__V1__ManifestEntry *entry)
{
    if (!manifest_has_item(entry))
        return;
    entry->expired = true;
    entry->size = 0;
    pb_set_string(&entry->snapshot, "");
    pb_set_string(&entry->error, "it has expired");
}

void retention_reduce(Swarm__V1__Manifest *m, const char *kept)
{
    SW_CLEANUP(sw_free_ptr) char *list = sw_asprintf(".%s.", kept);

    m->reduced = true;
    mark_expired(m->state);
    for (size_t i = 0; i < m->n_images; i++)
        mark_expired(m->images[i]);
    for (size_t i = 0; i < m->n_volumes; i++) {
        SW_CLEANUP(sw_free_ptr) char *index = sw_asprintf(".%zu.", i);

        if (strstr(list, index) == NULL)
            mark_expired(m->volumes[i]);
    }
}

char *retention_last_copy_names(const struct retention_entry *b, size_t max_len)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    size_t n = 0;

    for (size_t i = 0; n < b->n_last_copies && text.len <= max_len; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(b->manifest->volumes[i]);

        if (b->manifest->volumes[i]->last_copy)
            sw_buf_printf(&text, "%s%s", n++ > 0 ? ", " : "", name);
    }
    if (n < b->n_last_copies)
        sw_buf_printf(&text, " and %zu more", b->n_last_copies - n);
    return sw_strdup(sw_buf_str(&text));
}

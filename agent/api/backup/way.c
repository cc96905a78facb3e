/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/way.h"

#include <inttypes.h>
#include <stdio.h>

#include "common/rules/service/backup.h"

#define MIB (UINT64_C(1) << 20)

#define BUSY_FILES_MAX   256 /* each is a mount, and up to 100 groups share a mount namespace */
#define BUSY_PERCENT_MAX 10
#define CHEAP_COPY_BYTES (16 * MIB)

const char *way_name(enum way way)
{
    static const char *const names[WAYS] = {
        [WAY_LIVE] = "live",
        [WAY_IN_PLACE] = "in-place",
        [WAY_CLONE] = "clone",
        [WAY_ARCHIVE] = "archive",
        [WAY_COPY] = "copy",
        [WAY_TWO_PASSES] = "two-passes",
        [WAY_PARTIAL_COPY] = "partial-copy",
    };

    return names[way];
}

bool ways_include(const struct way_volume *v, size_t n, enum way way)
{
    for (size_t i = 0; i < n; i++) {
        if (v[i].way == way)
            return true;
    }
    return false;
}

static void set_way(struct way_volume *v, enum way way, const char *reason)
{
    v->way = way;
    v->on_own_disk = false;
    (void)snprintf(v->reason, sizeof(v->reason), "%s", reason);
}

/* Return: the bytes that @v needs next to the volumes. */
static uint64_t choose_with_room(struct way_volume *v, bool may_clone)
{
    if (v->live) {
        set_way(v, WAY_LIVE, "the label " SW_LABEL_BACKUP " is \"live\"");
    } else if (may_clone && v->can_clone &&
               (!v->has_own_disk || v->small_bytes <= v->own_usable_bytes)) {
        set_way(v, WAY_CLONE, "its file system can clone files");
        v->on_own_disk = v->has_own_disk;
        return v->on_own_disk ? 0 : v->small_bytes;
    } else if (v->has_archive) {
        set_way(v, WAY_ARCHIVE, "the label " SW_LABEL_BACKUP_ARCHIVE " has a command");
    } else {
        set_way(v, WAY_COPY, "its files cannot be cloned, and there is room for a copy");
        v->on_own_disk = v->has_own_disk && v->bytes <= v->own_usable_bytes;
        return v->on_own_disk ? 0 : v->bytes;
    }
    return 0;
}

static void choose_without_room(const struct way_group *g, struct way_volume *v, uint64_t needed)
{
    (void)choose_with_room(v, false);
    if (v->way != WAY_COPY)
        return;
    set_way(v, WAY_TWO_PASSES, "no room for the local copy: the disk is almost full");
    if (needed > g->usable_bytes)
        (void)snprintf(v->reason, sizeof(v->reason),
                       "no room for the local copy: it needs %" PRIu64 " MiB, and %" PRIu64
                       " MiB can be used",
                       (needed + MIB - 1) / MIB, g->usable_bytes / MIB);
}

static bool is_copied(const struct way_volume *v)
{
    return v->way == WAY_CLONE || v->way == WAY_COPY;
}

/* If a file changes while it is read in place, the group is copied and read again. A file that was just written is
 * likely to, so it is copied if that is cheap, even if nobody has it open. */
static void avoid_whole_copy(struct way_volume *v, size_t n)
{
    uint64_t bytes = 0, busy_bytes = 0, n_busy = 0;
    bool stable = true, partial = true;

    for (size_t i = 0; i < n; i++) {
        if (!is_copied(&v[i]))
            continue;
        bytes += v[i].bytes;
        busy_bytes += v[i].busy_bytes;
        n_busy += v[i].n_busy;
        stable &= v[i].stable;
        partial &= v[i].rest_stable;
    }
    partial &=
        n_busy > 0 && n_busy <= BUSY_FILES_MAX && busy_bytes <= bytes / 100 * BUSY_PERCENT_MAX;
    for (size_t i = 0; i < n && bytes > 0; i++) {
        const bool on_own_disk = v[i].on_own_disk;

        if (is_copied(&v[i]) && partial) {
            set_way(&v[i], WAY_PARTIAL_COPY, "only a few of its files are being written");
            v[i].on_own_disk = on_own_disk;
        } else if (is_copied(&v[i]) && stable && (n_busy == 0 || bytes > CHEAP_COPY_BYTES)) {
            set_way(&v[i], WAY_IN_PLACE, "none of its files is being written");
        }
    }
}

void ways_choose(const struct way_group *g, struct way_volume *v, size_t n)
{
    const bool in_place = !g->has_writer && !g->must_copy;
    uint64_t needed = 0;

    for (size_t i = 0; i < n; i++)
        needed += choose_with_room(&v[i], true);
    for (size_t i = 0; i < n; i++) {
        if (in_place && !v[i].live)
            set_way(&v[i], WAY_IN_PLACE, "no running container writes to it");
        else if (g->copy_failed || needed > g->usable_bytes)
            choose_without_room(g, &v[i], needed);
    }
    if (!g->must_copy && !g->has_after_command)
        avoid_whole_copy(v, n);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "common/backup/retention.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/map.h"

/* A volume that was lost and created again has a new ID, and must not replace the backup of the old
 * data. A move keeps the ID, but so does cloning a machine, so a copy on another node counts only if it
 * is the current one. */
static bool supersedes(const Swarm__V1__ManifestEntry *newer, const Swarm__V1__ManifestEntry *older)
{
    const char *id = older->copy_id;
    bool same_id = strcmp(newer->copy_id, id) == 0;

    if (strcmp(newer->node_id, older->node_id) == 0)
        return same_id || *id == '\0';
    return same_id && *id != '\0' && strcmp(newer->copy_state, "current") == 0 &&
           strcmp(older->copy_state, "diverged") != 0;
}

/* The distinct copies of one name in newer backups. */
struct copies {
    size_t n;
    Swarm__V1__ManifestEntry **v; /* borrowed */
};

static bool is_seen(const struct copies *seen, const Swarm__V1__ManifestEntry *volume)
{
    for (size_t i = 0; seen != NULL && i < seen->n; i++) {
        if (supersedes(seen->v[i], volume))
            return true;
    }
    return false;
}

/* @seen: name -> struct copies, owned. */
static void find_last_copies(struct retention_entry *b, struct sw_map *seen)
{
    for (size_t i = 0; i < b->manifest->n_volumes; i++) {
        Swarm__V1__ManifestEntry *volume = b->manifest->volumes[i];
        struct copies *copies = sw_strmap_get(seen, volume->name);

        if (!manifest_has_item(volume) || is_seen(copies, volume))
            continue;
        b->last_copy = volume;
        if (b->damaged)
            continue;
        if (copies == NULL) {
            copies = sw_calloc(1, sizeof(*copies));
            sw_strmap_set(seen, volume->name, copies);
        }
        pb_add(&copies->n, &copies->v, volume);
    }
}

static void seen_fini(struct sw_map *seen)
{
    struct copies *copies;

    for (size_t it = 0; (copies = sw_map_next(seen, &it)) != NULL;) {
        sw_free(copies->v);
        sw_free(copies);
    }
    sw_map_fini(seen);
}

void retention_decide(struct retention_entry *backups, size_t n, const char *cluster_id,
                      size_t keep)
{
    SW_CLEANUP(seen_fini) struct sw_map seen = { 0 };
    size_t n_intact = 0;
    size_t n_complete = 0;

    for (size_t i = 0; i < n; i++) {
        struct retention_entry *b = &backups[i];
        bool complete = !b->damaged && b->manifest != NULL && b->manifest->complete;

        b->expired = false;
        b->last_copy = NULL;
        if (b->manifest == NULL || strcmp(b->manifest->cluster_id, cluster_id) != 0)
            continue;
        find_last_copies(b, &seen);
        b->expired = (complete ? n_complete : n_intact) >= keep && b->last_copy == NULL;
        n_intact += !b->damaged;
        n_complete += complete;
    }
}

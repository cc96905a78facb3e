/* SPDX-License-Identifier: Apache-2.0 */
#include "common/backup/retention.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/json/member.h"

/* A volume that was lost and created again has a new ID, and must not replace the backup of the old
 * data. A move keeps the ID, but so does cloning a machine, so a copy on another node counts only if it
 * is the current one. */
static bool supersedes(const json_t *newer, const json_t *older)
{
    const char *id = sw_json_text(older, "CopyID");
    bool same_id = strcmp(sw_json_text(newer, "CopyID"), id) == 0;

    if (strcmp(sw_json_text(newer, "NodeID"), sw_json_text(older, "NodeID")) == 0)
        return same_id || *id == '\0';
    return same_id && *id != '\0' && strcmp(sw_json_text(newer, "CopyState"), "current") == 0 &&
           strcmp(sw_json_text(older, "CopyState"), "diverged") != 0;
}

/* @seen: for each name, an array of the distinct copies in newer backups. */
static bool is_seen(const json_t *seen, const json_t *volume)
{
    const json_t *copies = json_object_get(seen, sw_json_text(volume, "Name"));

    for (size_t i = 0; i < json_array_size(copies); i++) {
        if (supersedes(json_array_get(copies, i), volume))
            return true;
    }
    return false;
}

static void find_last_copies(struct retention_entry *b, json_t *seen)
{
    json_t *volume;
    size_t i;

    json_array_foreach(json_object_get(b->manifest, "Volumes"), i, volume)
    {
        const char *name = sw_json_text(volume, "Name");

        if (!manifest_has_item(volume) || is_seen(seen, volume))
            continue;
        b->last_copy = volume;
        if (b->damaged)
            continue;
        if (json_object_get(seen, name) == NULL)
            (void)json_object_set_new(seen, name, json_array());
        (void)json_array_append(json_object_get(seen, name), volume);
    }
}

void retention_decide(struct retention_entry *backups, size_t n, const char *cluster_id,
                      size_t keep)
{
    json_auto_t *seen = sw_allocated(json_object());
    size_t n_intact = 0;
    size_t n_complete = 0;

    for (size_t i = 0; i < n; i++) {
        struct retention_entry *b = &backups[i];
        bool complete = !b->damaged && json_is_true(json_object_get(b->manifest, "Complete"));

        b->expired = false;
        b->last_copy = NULL;
        if (b->manifest == NULL || strcmp(sw_json_text(b->manifest, "ClusterID"), cluster_id) != 0)
            continue;
        find_last_copies(b, seen);
        b->expired = (complete ? n_complete : n_intact) >= keep && b->last_copy == NULL;
        n_intact += !b->damaged;
        n_complete += complete;
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/history.h"

#include <string.h>

#include "agent/storage/backup/helper/choose.h"

static const char *state_of(const struct chooser *c, const Swarm__V1__ManifestEntry *entry)
{
    if (entry->snapshot[0] == '\0')
        return "missing";
    if (!catalog_has(&c->catalog, entry))
        return "damaged";
    return entry->error[0] != '\0' ? "repeated" : "saved";
}

static char *note_of(const struct chooser *c, size_t index, const Swarm__V1__ManifestEntry *entry)
{
    const Swarm__V1__ManifestEntry *predecessor;

    if (!backup_is_own(&c->history, index))
        return sw_strdup("made by another cluster");
    if (entry->error[0] != '\0')
        return sw_strdup(entry->error);
    predecessor = backup_predecessor(&c->history, index, entry);
    if (predecessor != NULL)
        return sw_asprintf("started empty after %s/%s was lost or removed", predecessor->hostname,
                           predecessor->name);
    if (strcmp(entry->copy_state, "diverged") == 0 || strcmp(entry->copy_state, "outdated") == 0)
        return sw_asprintf("%s copy", entry->copy_state);
    return sw_strdup(strcmp(entry->copy_state, "dangling") == 0 ? "of a removed service" : "");
}

static json_t *row_of(const struct chooser *c, size_t index, const Swarm__V1__ManifestEntry *entry)
{
    const Swarm__V1__Manifest *m = c->manifests[index];
    SW_CLEANUP(sw_free_ptr) char *note = note_of(c, index, entry);

    return json_pack("{s:s,s:s,s:s,s:s,s:s,s:s,s:s,s:s,s:I,s:s}", "ID", m->id, "ClusterID",
                     m->cluster_id, "CreatedAt", m->created_at, "SavedAt", entry->captured_at,
                     "Node", entry->hostname, "NodeID", entry->node_id, "CopyID", entry->copy_id,
                     "State", state_of(c, entry), "Size", (json_int_t)entry->size, "Note", note);
}

int history_list(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(chooser_fini) struct chooser c = { 0 };
    json_auto_t *rows = json_array();

    if (chooser_load(&c, op, err) < 0)
        return err->code;
    if (c.unreadable < c.history.n)
        operation_status(op, "WARNING: the list may be incomplete", c.failure.msg);
    for (size_t i = 0; i < c.history.n; i++) {
        const Swarm__V1__Manifest *m = c.manifests[i];

        for (size_t k = 0; m != NULL && k < m->n_volumes; k++) {
            const Swarm__V1__ManifestEntry *entry = m->volumes[k];

            if (backup_entry_matches(entry, op->request->volume) && !entry->expired &&
                (entry->snapshot[0] != '\0' || entry->error[0] != '\0'))
                (void)json_array_append_new(rows, row_of(&c, i, entry));
        }
    }
    if (json_array_size(rows) == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "no backup has the volume %s", op->request->volume);
    *result = json_incref(rows);
    return 0;
}

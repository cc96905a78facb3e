/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/read.h"

#include <fnmatch.h>
#include <string.h>

#include "agent/storage/backup/helper/choose.h"
#include "agent/storage/backup/helper/item.h"
#include "agent/storage/backup/helper/repository/state.h"
#include "common/backup/node_files.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/json/member.h"

static json_int_t total_size(const Swarm__V1__Manifest *manifest)
{
    const Swarm__V1__ManifestEntry *entry;
    uint64_t size = 0;

    for (size_t i = 0; (entry = manifest_entry_at(manifest, i)) != NULL; i++)
        size += (uint64_t)entry->size;
    return (json_int_t)size;
}

static int count_unexpired(size_t n, Swarm__V1__ManifestEntry *const *entries)
{
    int count = 0;

    for (size_t i = 0; i < n; i++)
        count += !entries[i]->expired;
    return count;
}

static json_t *note_of(const struct operation *op, const struct retention_entry *e, bool newest)
{
    const char *cluster = op->request->cluster_id;
    SW_CLEANUP(sw_free_ptr) char *names = retention_last_copy_names(e, SIZE_MAX);

    if (e->manifest == NULL)
        return json_string("its manifest cannot be read");
    if (*cluster != '\0' && strcmp(cluster, e->manifest->cluster_id) != 0)
        return json_string("made by another cluster");
    if (e->n_last_copies > 0 && !newest)
        return json_sprintf("last copy of %s", names);
    return json_string(e->manifest->n_warnings > 0 ? "has warnings; see \"snapshot inspect\"" : "");
}

static const char *state_of(const struct retention_entry *e)
{
    if (e->damaged || e->manifest == NULL)
        return "damaged";
    if (e->manifest->reduced)
        return "expired";
    return e->manifest->complete ? "complete" : "partial";
}

int read_list(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(catalog_fini) struct catalog c = { 0 };
    SW_CLEANUP(sw_free_ptr) struct retention_entry *judged = NULL;

    if (catalog_load(&c, op, err) < 0 || catalog_judge(&c, op, &judged, err) < 0)
        return err->code;
    *result = json_array();
    for (size_t i = 0; i < c.n; i++) {
        static const Swarm__V1__Manifest unreadable = SWARM__V1__MANIFEST__INIT;
        const Swarm__V1__Manifest *m =
            judged[i].manifest != NULL ? judged[i].manifest : &unreadable;
        char created[SW_RFC3339_MAX];

        sw_rfc3339(m != &unreadable ? manifest_time_ns(m->created_at) : c.backups[i].time_ns,
                   created);
        (void)json_array_append_new(
            *result,
            json_pack("{s:s,s:s,s:s,s:s,s:i,s:i,s:I,s:o}", "ID", c.backups[i].id, "ClusterID",
                      m->cluster_id, "CreatedAt", created, "State", state_of(&judged[i]), "Volumes",
                      count_unexpired(m->n_volumes, m->volumes), "Images",
                      count_unexpired(m->n_images, m->images), "Size", total_size(m), "Note",
                      note_of(op, &judged[i], i == 0)));
    }
    return 0;
}

static const char *entry_state(const struct chooser *c, const Swarm__V1__ManifestEntry *entry)
{
    if (entry->snapshot[0] == '\0')
        return "missing";
    if (!catalog_has(&c->catalog, entry))
        return "damaged";
    return entry->error[0] != '\0' ? "repeated" : "saved";
}

static char *entry_note(const struct chooser *c, size_t index,
                        const Swarm__V1__ManifestEntry *entry)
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
    SW_CLEANUP(sw_free_ptr) char *note = entry_note(c, index, entry);

    return json_pack("{s:s,s:s,s:s,s:s,s:s,s:s,s:s,s:s,s:I,s:s}", "ID", m->id, "ClusterID",
                     m->cluster_id, "CreatedAt", m->created_at, "SavedAt", entry->captured_at,
                     "Node", entry->hostname, "NodeID", entry->node_id, "CopyID", entry->copy_id,
                     "State", entry_state(c, entry), "Size", (json_int_t)entry->size, "Note", note);
}

int read_history(struct operation *op, json_t **result, struct sw_err *err)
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

static bool lacks_snapshot(const struct catalog *c, const Swarm__V1__Manifest *manifest)
{
    const Swarm__V1__ManifestEntry *entry;

    for (size_t i = 0; (entry = manifest_entry_at(manifest, i)) != NULL; i++) {
        if (manifest_has_item(entry) && json_object_get(c->snapshots, entry->snapshot) == NULL)
            return true;
    }
    return false;
}

/* @out: returned, release with pb_free(). */
static int find_manifest(struct operation *op, Swarm__V1__Manifest **out, struct sw_err *err)
{
    SW_CLEANUP(catalog_fini) struct catalog c = { 0 };
    const char *id = op->request->id;
    int at;

    if (catalog_load(&c, op, err) < 0)
        return err->code;
    at = catalog_find_or_newest(&c, id, err);
    if (at < 0 || catalog_read(&c.backups[at], op, err) < 0)
        return err->code;
    if (*id == '\0' && lacks_snapshot(&c, c.backups[at].manifest))
        return sw_err_set(
            err, SW_E_CORRUPT,
            "the newest backup, %.*s, is damaged: specify an ID from \"swarm snapshot ls\"",
            MANIFEST_ID_CHARS, c.backups[at].snapshot);
    if (op->request->with_files && catalog_read_contents(&c.backups[at], op, err) < 0)
        return err->code;
    *out = sw_steal(c.backups[at].manifest);
    return 0;
}

int read_manifest(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *manifest = NULL;
    const bool to_restore = op->request->for_cluster || op->request->volume[0] != '\0';

    if ((to_restore ? choose_manifest(op, &manifest, err) : find_manifest(op, &manifest, err)) < 0)
        return err->code;
    if (!op->request->with_files)
        node_files_hide(manifest);
    *result = codec_write(&manifest_codec, manifest);
    return 0;
}

/* The node that saved the image may have had it only by its digest. */
static int tag_image(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                     struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *id = engine_escape(entry->image_id);

    for (size_t i = 0; i < entry->n_names; i++) {
        SW_CLEANUP(sw_free_ptr) char *tag = engine_escape(entry->names[i]);
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/images/%s/tag?repo=%s", id, tag);

        if (engine_call(op, "POST", path, NULL, NULL, err) < 0)
            return err->code;
    }
    return 0;
}

static bool takes_archive(const char *route)
{
    static const char *const patterns[] = { "/swarm/restore", "/images/load", "/volumes/*/import",
                                            "/nodes/*/volumes/*/import",
                                            "/nodes/*/volumes/*/stage" };

    for (size_t i = 0; i < SW_ARRAY_LEN(patterns); i++) {
        if (fnmatch(patterns[i], route, FNM_PATHNAME) == 0)
            return true;
    }
    return false;
}

int read_restore(struct operation *op, json_t **result, struct sw_err *err)
{
    const Swarm__V1__ManifestEntry *entry = op->request->item;
    const char *path = op->request->path;
    SW_CLEANUP(sw_free_ptr) char *route = sw_strndup(path, strcspn(path, "?#"));

    if (entry == NULL)
        return sw_err_set(err, SW_E_INVALID, "the request has no item");
    if (!takes_archive(route))
        return sw_err_set(err, SW_E_INVALID, "an item cannot be restored to \"%s\"", route);
    if (strcmp(route, "/swarm/restore") == 0 && state_open(op, entry, err) < 0)
        return err->code;
    if (strcmp(route, "/images/load") != 0)
        return item_restore(op, entry, path, result, err);
    return item_restore(op, entry, path, NULL, err) < 0 ? err->code : tag_image(op, entry, err);
}

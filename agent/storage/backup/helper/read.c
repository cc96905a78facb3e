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

static bool has_volume(const struct catalog *c, const Swarm__V1__Manifest *manifest,
                       const char *reference)
{
    for (size_t i = 0; i < manifest->n_volumes; i++) {
        if (backup_entry_matches(manifest->volumes[i], reference) &&
            catalog_has(c, manifest->volumes[i]))
            return true;
    }
    return false;
}

/* Return: as catalog_find(). The first pass considers only this cluster's backups. */
static int find_newest(struct catalog *c, struct operation *op, struct sw_err *err)
{
    const char *volume = op->request->volume;

    for (int pass = 1; pass <= 2; pass++) {
        for (size_t i = 0; i < c->n; i++) {
            if (c->backups[i].own != (pass == 1))
                continue;
            if (catalog_read(&c->backups[i], op, err) < 0)
                return err->code;
            if (*volume == '\0' || has_volume(c, c->backups[i].manifest, volume))
                return (int)i;
        }
    }
    if (c->n == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "the repository has no backup yet");
    return sw_err_set(err, SW_E_NOT_FOUND, "no backup has the volume %s", volume);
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
    at = *id != '\0' ? catalog_find(&c, id, err) : find_newest(&c, op, err);
    if (at < 0 || catalog_read(&c.backups[at], op, err) < 0)
        return err->code;
    if (*id == '\0' && *op->request->volume == '\0' && lacks_snapshot(&c, c.backups[at].manifest))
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

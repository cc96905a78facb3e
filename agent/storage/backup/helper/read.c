/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/read.h"

#include <fnmatch.h>
#include <string.h>

#include "agent/storage/backup/helper/catalog.h"
#include "agent/storage/backup/helper/item.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/json/member.h"

static json_int_t total_size(const json_t *manifest)
{
    json_auto_t *entries = manifest_entries(manifest);
    uint64_t size = 0;

    for (size_t i = 0; i < json_array_size(entries); i++)
        size += (uint64_t)sw_json_int(json_array_get(entries, i), "Size");
    return (json_int_t)size;
}

static json_t *note_of(const struct operation *op, const struct retention_entry *e, bool newest)
{
    const char *cluster = sw_json_text(op->request, "ClusterID");
    SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(e->last_copy);

    if (e->manifest == NULL)
        return json_string("its manifest cannot be read");
    if (*cluster != '\0' && strcmp(cluster, sw_json_text(e->manifest, "ClusterID")) != 0)
        return json_string("made by another cluster");
    if (e->last_copy != NULL && !newest)
        return json_sprintf("last copy of %s", name);
    return json_string(json_array_size(json_object_get(e->manifest, "Warnings")) > 0
                           ? "has warnings; see \"snapshot inspect\""
                           : "");
}

static const char *state_of(const struct retention_entry *e)
{
    if (e->damaged)
        return "damaged";
    return json_is_true(json_object_get(e->manifest, "Complete")) ? "complete" : "partial";
}

int read_list(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(catalog_fini) struct catalog c = { 0 };
    SW_CLEANUP(sw_free_ptr) struct retention_entry *judged = NULL;

    if (catalog_load(&c, op, err) < 0 || catalog_judge(&c, op, &judged, err) < 0)
        return err->code;
    *result = json_array();
    for (size_t i = 0; i < c.n; i++) {
        const json_t *m = judged[i].manifest;
        char created[SW_RFC3339_MAX];

        sw_rfc3339(m != NULL ? manifest_time_ns(m, "CreatedAt") : c.backups[i].time_ns, created);
        (void)json_array_append_new(
            *result, json_pack("{s:s#,s:s,s:s,s:s,s:i,s:i,s:I,s:o}", "ID", c.backups[i].snapshot,
                               MANIFEST_ID_CHARS, "ClusterID", sw_json_text(m, "ClusterID"),
                               "CreatedAt", created, "State", state_of(&judged[i]), "Volumes",
                               (int)json_array_size(json_object_get(m, "Volumes")), "Images",
                               (int)json_array_size(json_object_get(m, "Images")), "Size",
                               total_size(m), "Note", note_of(op, &judged[i], i == 0)));
    }
    return 0;
}

static bool has_volume(const struct catalog *c, const json_t *manifest, const char *reference)
{
    const char *slash = strrchr(reference, '/');
    SW_CLEANUP(sw_free_ptr)
    char *node = slash != NULL ? sw_strndup(reference, (size_t)(slash - reference)) : NULL;
    const json_t *v;
    size_t i;

    json_array_foreach(json_object_get(manifest, "Volumes"), i, v)
    {
        if (strcmp(sw_json_text(v, "Name"), slash != NULL ? slash + 1 : reference) == 0 &&
            catalog_has(c, v) &&
            (node == NULL || strcmp(node, sw_json_text(v, "Hostname")) == 0 ||
             strcmp(node, sw_json_text(v, "NodeID")) == 0))
            return true;
    }
    return false;
}

/* Return: as catalog_find(). The first pass considers only this cluster's backups. */
static int find_newest(struct catalog *c, struct operation *op, struct sw_err *err)
{
    const char *volume = sw_json_text(op->request, "Volume");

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

int read_manifest(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(catalog_fini) struct catalog c = { 0 };
    const char *id = sw_json_text(op->request, "ID");
    int at;

    if (catalog_load(&c, op, err) < 0)
        return err->code;
    at = *id != '\0' ? catalog_find(&c, id, err) : find_newest(&c, op, err);
    if (at < 0 || catalog_read(&c.backups[at], op, err) < 0)
        return err->code;
    if (*id == '\0' && *sw_json_text(op->request, "Volume") == '\0' &&
        catalog_is_damaged(&c, c.backups[at].manifest))
        return sw_err_set(
            err, SW_E_CORRUPT,
            "the newest backup, %.*s, is damaged: specify an ID from \"swarm snapshot ls\"",
            MANIFEST_ID_CHARS, c.backups[at].snapshot);
    *result = json_incref(c.backups[at].manifest);
    return 0;
}

int read_verify(struct operation *op, json_t **result, struct sw_err *err)
{
    json_auto_t *manifest = NULL;
    json_auto_t *entries = NULL;
    size_t i, n_damaged = 0;
    const json_t *entry;

    op->bypass_cache = true;
    if (read_manifest(op, &manifest, err) < 0)
        return err->code;
    entries = manifest_entries(manifest);
    json_array_foreach(entries, i, entry)
    {
        SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(entry);
        int r = item_verify(op, entry, err);

        if (r == SW_E_CANCELED || r == SW_E_DEADLINE)
            return sw_err_wrap(err, "%s", name);
        n_damaged += r < 0 && manifest_has_item(entry);
        if (r < 0)
            operation_status(op, name, err->msg);
        else
            operation_status(op, name,
                             *sw_json_text(entry, "Error") != '\0'
                                 ? "intact, but from an earlier backup"
                                 : "intact");
    }
    if (n_damaged > 0)
        return sw_err_set(err, SW_E_CORRUPT,
                          "backup %s is damaged: %zu of %zu items cannot be read",
                          sw_json_text(manifest, "ID"), n_damaged, json_array_size(entries));
    if (!json_is_true(json_object_get(manifest, "Complete")))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "backup %s is partial; what it contains is intact",
                          sw_json_text(manifest, "ID"));
    *result =
        json_pack("{s:s,s:I}", "ID", sw_json_text(manifest, "ID"), "Size", total_size(manifest));
    return 0;
}

/* The node that saved the image may have had it only by its digest. */
static int tag_image(struct operation *op, const json_t *entry, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *id = engine_escape(sw_json_text(entry, "ImageID"));
    const json_t *name;
    size_t i;

    json_array_foreach(json_object_get(entry, "Names"), i, name)
    {
        SW_CLEANUP(sw_free_ptr)
        char *tag = engine_escape(json_is_string(name) ? json_string_value(name) : "");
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
    const json_t *entry = json_object_get(op->request, "Item");
    const char *path = sw_json_text(op->request, "Path");
    SW_CLEANUP(sw_free_ptr) char *route = sw_strndup(path, strcspn(path, "?#"));

    if (!takes_archive(route))
        return sw_err_set(err, SW_E_INVALID, "an item cannot be restored to \"%s\"", route);
    if (strcmp(route, "/images/load") != 0)
        return item_restore(op, entry, path, result, err);
    return item_restore(op, entry, path, NULL, err) < 0 ? err->code : tag_image(op, entry, err);
}

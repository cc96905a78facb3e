/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/catalog.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/storage/backup/helper/item.h"
#include "agent/storage/backup/helper/restic.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/strs.h"
#include "common/io/file.h"
#include "common/json/member.h"

#define CACHE_DIR "%s/manifests"

void catalog_fini(struct catalog *c)
{
    for (size_t i = 0; i < c->n; i++)
        pb_free(c->backups[i].manifest);
    sw_free(c->backups);
    json_decref(c->snapshots);
    json_decref(c->new_ids);
    *c = (struct catalog){ 0 };
}

/* Return: the rest of the tag that begins with @prefix; NULL if there is none. */
static const char *find_tag(const json_t *snapshot, const char *prefix)
{
    const json_t *tags = json_object_get(snapshot, "tags");

    for (size_t i = 0; i < json_array_size(tags); i++) {
        const char *tag = json_string_value(json_array_get(tags, i));

        if (tag != NULL && strncmp(tag, prefix, strlen(prefix)) == 0)
            return tag + strlen(prefix);
    }
    return NULL;
}

static int newest_first(const void *left, const void *right)
{
    const struct catalog_backup *a = left, *b = right;

    if (a->sequence != b->sequence)
        return a->sequence > b->sequence ? -1 : 1;
    return (a->time_ns < b->time_ns) - (a->time_ns > b->time_ns);
}

int catalog_load(struct catalog *c, struct operation *op, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *list = NULL;
    json_t *s;
    size_t i;

    if (restic_run(op,
                   RESTIC_ARGS("snapshots", "--no-lock", "--json", "--quiet", "--tag", TAG_DATA,
                               "--tag", TAG_MANIFEST),
                   &text, err) < 0)
        return err->code;
    list = json_loads(sw_buf_str(&text), JSON_DECODE_ANY, NULL);
    if (!json_is_array(list) && !json_is_null(list))
        return sw_err_set(err, SW_E_PROTOCOL, "restic did not print a list of snapshots");
    catalog_fini(c);
    c->snapshots = sw_allocated(json_object());
    c->new_ids = sw_allocated(json_object());
    c->backups = sw_calloc(json_array_size(list) + 1, sizeof(*c->backups));
    json_array_foreach(list, i, s)
    {
        const char *cluster = find_tag(s, TAG_CLUSTER);
        struct catalog_backup b = { .snapshot = sw_json_text(s, "id"),
                                    .time_ns = manifest_time_ns(sw_json_text(s, "time")) };

        if (!manifest_is_id(b.snapshot) || json_object_get(c->snapshots, b.snapshot) != NULL)
            continue;
        (void)json_object_set(c->snapshots, b.snapshot, s);
        (void)sw_int_parse(find_tag(s, TAG_SEQUENCE), 0, INT64_MAX - 1, &b.sequence);
        if (manifest_is_id(sw_json_text(s, "original")))
            (void)json_object_set(c->new_ids, sw_json_text(s, "original"),
                                  json_object_get(s, "id"));
        b.new_ids = c->new_ids;
        b.own = cluster != NULL && strcmp(cluster, op->request->cluster_id) == 0;
        if (find_tag(s, TAG_MANIFEST) != NULL)
            c->backups[c->n++] = b;
    }
    json_array_foreach(list, i, s) /* an original that still exists takes precedence */
    {
        (void)json_object_del(c->new_ids, sw_json_text(s, "id"));
    }
    qsort(c->backups, c->n, sizeof(*c->backups), newest_first);
    return 0;
}

int catalog_find(const struct catalog *c, const char *id, struct sw_err *err)
{
    int found = -1;

    for (size_t i = 0; *id != '\0' && i < c->n; i++) {
        if (strncmp(c->backups[i].snapshot, id, strlen(id)) != 0)
            continue;
        if (found >= 0)
            return sw_err_set(err, SW_E_INVALID, "the IDs of several backups begin with %s", id);
        found = (int)i;
    }
    if (found < 0)
        return sw_err_set(err, SW_E_NOT_FOUND,
                          "no such backup: %s; \"swarm snapshot ls\" lists the IDs", id);
    return found;
}

static void apply_new_ids(const struct catalog_backup *b)
{
    Swarm__V1__ManifestEntry *entry;

    for (size_t i = 0; (entry = manifest_entry_at(b->manifest, i)) != NULL; i++) {
        const char *id = sw_json_text(b->new_ids, entry->snapshot);

        if (*id != '\0')
            pb_set_string(&entry->snapshot, id);
    }
}

int catalog_read(struct catalog_backup *b, struct operation *op, struct sw_err *err)
{
    static const char file[] = "/" MANIFEST_FILE;
    SW_CLEANUP(sw_free_ptr) char *id = sw_strndup(b->snapshot, MANIFEST_ID_CHARS);
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf(CACHE_DIR "/%s", op->work_dir, b->snapshot);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err ignored;

    if (b->manifest == NULL && !op->bypass_cache &&
        sw_file_read(path, MANIFEST_MAX_BYTES, &text, &ignored) == 0)
        (void)manifest_decode(text.data, text.len, &b->manifest, &ignored);
    if (b->manifest == NULL) {
        sw_buf_clear(&text);
        if (restic_run(op, RESTIC_ARGS("dump", "--no-lock", "--quiet", b->snapshot, file), &text,
                       err) < 0 ||
            manifest_decode(text.data, text.len, &b->manifest, err) < 0)
            return sw_err_wrap(err, "backup %s", id);
        if (sw_dir_make_for(path, 0700, &ignored) == 0)
            (void)sw_file_write(path, text.data, text.len, 0600, &ignored);
    }
    apply_new_ids(b);
    pb_set_string(&b->manifest->id, id);
    return 0;
}

bool catalog_has(const struct catalog *c, const Swarm__V1__ManifestEntry *entry)
{
    return entry != NULL && json_object_get(c->snapshots, entry->snapshot) != NULL;
}

bool catalog_is_damaged(const struct catalog *c, const Swarm__V1__Manifest *manifest)
{
    const Swarm__V1__ManifestEntry *entry;

    for (size_t i = 0; (entry = manifest_entry_at(manifest, i)) != NULL; i++) {
        if (manifest_has_item(entry) && !catalog_has(c, entry))
            return true;
    }
    return manifest == NULL;
}

int catalog_judge(struct catalog *c, struct operation *op, struct retention_entry **out,
                  struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct retention_entry *entries = sw_calloc(c->n + 1, sizeof(*entries));
    int64_t keep = op->request->keep;

    for (size_t i = 0; i < c->n; i++) {
        int r = catalog_read(&c->backups[i], op, err);

        if (r == SW_E_DEADLINE || r == SW_E_CANCELED)
            return r;
        entries[i].manifest = c->backups[i].manifest;
        entries[i].damaged = catalog_is_damaged(c, entries[i].manifest);
    }
    retention_decide(entries, c->n, op->request->cluster_id, keep > 0 ? (size_t)keep : SIZE_MAX);
    *out = sw_steal(entries);
    return 0;
}

int catalog_resolve(const struct catalog *c, Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    const char *prefix = entry->snapshot;
    const char *id, *found = NULL;
    const json_t *snapshot;
    size_t matches = 0;

    if (catalog_has(c, entry))
        return 0;
    json_object_foreach(c->snapshots, id, snapshot)
    {
        if (strncmp(id, prefix, strlen(prefix)) == 0) {
            found = id;
            matches++;
        }
    }
    if (matches != 1)
        return sw_err_set(err, SW_E_NOT_FOUND,
                          "snapshot %s is missing from the repository, or ambiguous", prefix);
    pb_set_string(&entry->snapshot, found);
    return 0;
}

void catalog_trim_cache(const struct catalog *c, const struct operation *op)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf(CACHE_DIR, op->work_dir);
    SW_CLEANUP(sw_close_ptr) int dir = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    if (dir < 0 || sw_dir_names(dir, &names) < 0)
        return;
    for (size_t i = 0; i < names.n; i++) {
        if (json_object_get(c->snapshots, names.v[i]) == NULL)
            (void)unlinkat(dir, names.v[i], 0);
    }
}

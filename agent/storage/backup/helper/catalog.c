/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/catalog.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/storage/backup/helper/diagnostics.h"
#include "agent/storage/backup/helper/item.h"
#include "agent/storage/backup/helper/restic.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/strs.h"
#include "common/io/file.h"
#include "common/json/member.h"

#define CACHE_DIR "%s/catalog"
#define DUMPS_MAX ((size_t)4) /* at one time */

void catalog_fini(struct catalog *c)
{
    for (size_t i = 0; i < c->n; i++) {
        restic_free(c->backups[i].dump);
        pb_free(c->backups[i].manifest);
    }
    sw_free(c->backups);
    json_decref(c->snapshots);
    json_decref(c->new_ids);
    json_decref(c->copies);
    json_decref(c->keys);
    sw_strs_fini(&c->duplicates);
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
    if (a->time_ns != b->time_ns)
        return a->time_ns > b->time_ns ? -1 : 1;
    return strcmp(a->id, b->id);
}

/* @incomplete: "snapshots" only warns of one that it cannot load. If that is a manifest, its data would
 * seem to be unused. */
static int list_snapshots(struct operation *op, json_t **list, bool *incomplete, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf messages = SW_BUF_INIT;
    struct diagnostics d = { 0 };
    int r;

    op->messages = &messages;
    r = restic_run(op,
                   RESTIC_ARGS("snapshots", "--no-lock", "--json", "--quiet", "--tag", TAG_DATA,
                               "--tag", TAG_MANIFEST, "--tag", TAG_KEY),
                   &text, err);
    op->messages = NULL;
    if (r < 0)
        return r;
    diagnostics_add(&d, sw_buf_str(&messages), messages.len);
    *incomplete = d.incomplete;
    *list = json_loads(sw_buf_str(&text), JSON_DECODE_ANY, NULL);
    if (!json_is_array(*list) && !json_is_null(*list))
        return sw_err_set(err, SW_E_PROTOCOL, "restic did not print a list of snapshots");
    return 0;
}

static void add_backup(struct catalog *c, const struct operation *op, const json_t *s)
{
    const char *cluster = find_tag(s, TAG_CLUSTER);
    const char *id = find_tag(s, TAG_ID);
    struct catalog_backup *b = &c->backups[c->n++];

    *b = (struct catalog_backup){ .catalog = c,
                                  .snapshot = sw_json_text(s, "id"),
                                  .kept = find_tag(s, TAG_KEPT),
                                  .time_ns = manifest_time_ns(sw_json_text(s, "time")) };
    (void)snprintf(b->id, sizeof(b->id), "%.*s", MANIFEST_ID_CHARS,
                   id != NULL && strspn(id, "0123456789abcdef") == MANIFEST_ID_CHARS ? id
                                                                                     : b->snapshot);
    (void)sw_int_parse(find_tag(s, TAG_SEQUENCE), 0, INT64_MAX - 1, &b->sequence);
    b->own = cluster != NULL && strcmp(cluster, op->request->cluster_id) == 0;
}

static void add_copies(struct catalog *c, const json_t *s)
{
    const json_t *tags = json_object_get(s, "tags"), *paths = json_object_get(s, "paths");

    for (size_t i = 0; i < json_array_size(tags); i++) {
        const char *tag = json_string_value(json_array_get(tags, i));

        if (tag == NULL || strncmp(tag, TAG_COPY_OF, strlen(TAG_COPY_OF)) != 0)
            continue;
        for (size_t k = 0; json_is_string(json_array_get(paths, k)); k++) {
            SW_CLEANUP(sw_free_ptr)
            char *item = sw_asprintf("%s%s", tag + strlen(TAG_COPY_OF),
                                     json_string_value(json_array_get(paths, k)));

            (void)json_object_set(c->copies, item, json_object_get(s, "id"));
        }
    }
}

/* "restic tag" writes a new snapshot and then removes the old one, which an append-only server refuses.
 * The one that keeps more counts. */
static void drop_duplicates(struct catalog *c)
{
    size_t n = 0;

    for (size_t i = 0; i < c->n; i++) {
        struct catalog_backup *last = n > 0 ? &c->backups[n - 1] : NULL;
        const struct catalog_backup *b = &c->backups[i];

        if (last == NULL || last->sequence != b->sequence || strcmp(last->id, b->id) != 0) {
            c->backups[n++] = *b;
        } else if (last->kept != NULL &&
                   (b->kept == NULL || strlen(b->kept) > strlen(last->kept))) {
            sw_strs_add(&c->duplicates, last->snapshot);
            *last = *b;
        } else {
            sw_strs_add(&c->duplicates, b->snapshot);
        }
    }
    c->n = n;
}

int catalog_load(struct catalog *c, struct operation *op, struct sw_err *err)
{
    json_auto_t *list = NULL;
    bool incomplete = false;
    json_t *s;
    size_t i;

    if (list_snapshots(op, &list, &incomplete, err) < 0)
        return err->code;
    catalog_fini(c);
    c->incomplete = incomplete;
    c->snapshots = sw_allocated(json_object());
    c->new_ids = sw_allocated(json_object());
    c->copies = sw_allocated(json_object());
    c->keys = sw_allocated(json_object());
    c->backups = sw_calloc(json_array_size(list) + 1, sizeof(*c->backups));
    json_array_foreach(list, i, s)
    {
        json_t *id = json_object_get(s, "id");

        if (!manifest_is_id(sw_json_text(s, "id")) ||
            json_object_get(c->snapshots, json_string_value(id)) != NULL)
            continue;
        (void)json_object_set(c->snapshots, json_string_value(id), s);
        if (manifest_is_id(sw_json_text(s, "original")))
            (void)json_object_set(c->new_ids, sw_json_text(s, "original"), id);
        if (find_tag(s, TAG_MANIFEST) != NULL)
            add_backup(c, op, s);
        else if (find_tag(s, TAG_KEY) != NULL && find_tag(s, TAG_KEY_ID) != NULL)
            (void)json_object_set(c->keys, find_tag(s, TAG_KEY_ID), id);
        else
            add_copies(c, s);
    }
    json_array_foreach(list, i, s) /* an original that still exists takes precedence */
    {
        (void)json_object_del(c->new_ids, sw_json_text(s, "id"));
    }
    qsort(c->backups, c->n, sizeof(*c->backups), newest_first);
    drop_duplicates(c);
    return 0;
}

int64_t catalog_next_sequence(const struct catalog *c)
{
    return c->n > 0 ? c->backups[0].sequence + 1 : 1;
}

static char *cache_name(const struct catalog_backup *b)
{
    return sw_asprintf("%s-%lld", b->id, (long long)b->sequence);
}

static char *cache_path(const struct catalog_backup *b, const struct operation *op)
{
    SW_CLEANUP(sw_free_ptr) char *name = cache_name(b);

    return sw_asprintf(CACHE_DIR "/%s", op->work_dir, name);
}

/* @text is edited as JSON, because the codec would drop the members of a later version. */
static void write_cache(const struct catalog_backup *b, const struct operation *op,
                        const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *path = cache_path(b, op);
    SW_CLEANUP(sw_free_ptr) char *cached = NULL;
    json_auto_t *manifest = json_loads(text, 0, NULL);
    const json_t *files = json_object_get(manifest, "NodeFiles");
    struct sw_err ignored;

    for (size_t i = 0; i < json_array_size(files); i++)
        (void)json_object_del(json_array_get(files, i), "Content");
    cached = json_dumps(manifest, JSON_COMPACT);
    if (cached != NULL && sw_dir_make_for(path, 0700, &ignored) == 0)
        (void)sw_file_write(path, cached, strlen(cached), 0600, &ignored);
}

void catalog_add(struct catalog *c, const struct operation *op, const char *id, const char *text)
{
    struct catalog_backup b = {
        .catalog = c, .snapshot = id, .own = true, .sequence = catalog_next_sequence(c)
    };
    struct sw_err ignored;

    (void)snprintf(b.id, sizeof(b.id), "%.*s", MANIFEST_ID_CHARS, id);
    (void)manifest_decode(text, strlen(text), &b.manifest, &ignored);
    write_cache(&b, op, text);
    memmove(c->backups + 1, c->backups, c->n++ * sizeof(b));
    c->backups[0] = b;
}

int catalog_find(const struct catalog *c, const char *id, struct sw_err *err)
{
    int found = -1;

    for (size_t i = 0; *id != '\0' && i < c->n; i++) {
        if (strncmp(c->backups[i].snapshot, id, strlen(id)) != 0 &&
            strncmp(c->backups[i].id, id, strlen(id)) != 0)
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

int catalog_find_or_newest(const struct catalog *c, const char *id, struct sw_err *err)
{
    if (*id != '\0')
        return catalog_find(c, id, err);
    for (size_t i = 0; i < c->n; i++) {
        if (c->backups[i].own)
            return (int)i;
    }
    return c->n > 0 ? 0 : sw_err_set(err, SW_E_NOT_FOUND, "the repository has no backup yet");
}

static bool is_listed(const Swarm__V1__SnapshotDamage *damage, const char *snapshot,
                      const char *file)
{
    const size_t len = strlen(snapshot);

    for (size_t i = 0; damage != NULL && i < damage->n_items; i++) {
        const char *item = damage->items[i];

        if (strncmp(item, snapshot, len) == 0 &&
            (item[len] == '\0' || strcmp(item + len, file) == 0))
            return true;
    }
    return false;
}

static void annotate(const struct catalog_backup *b, const struct operation *op)
{
    Swarm__V1__ManifestEntry *entry;

    pb_set_string(&b->manifest->id, b->id);
    if (b->kept != NULL)
        retention_reduce(b->manifest, b->kept);
    for (size_t i = 0; (entry = manifest_entry_at(b->manifest, i)) != NULL; i++) {
        SW_CLEANUP(sw_free_ptr) char *item = sw_asprintf("%s%s", entry->snapshot, entry->file);
        const char *id = b->kept != NULL ? sw_json_text(b->catalog->copies, item) : "";

        if (*id == '\0')
            id = sw_json_text(b->catalog->new_ids, entry->snapshot);
        if (*id != '\0')
            pb_set_string(&entry->snapshot, id);
        entry->damaged = manifest_has_item(entry) &&
                         (json_object_get(b->catalog->snapshots, entry->snapshot) == NULL ||
                          is_listed(op->damage, entry->snapshot, entry->file) ||
                          is_listed(op->damage, b->snapshot, "/" MANIFEST_FILE));
    }
}

/* Return: true if @b has its manifest. */
static bool read_cache(struct catalog_backup *b, const struct operation *op)
{
    SW_CLEANUP(sw_free_ptr) char *path = cache_path(b, op);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err ignored;

    if (b->manifest == NULL && !op->bypass_cache &&
        sw_file_read(path, MANIFEST_MAX_BYTES, &text, &ignored) == 0)
        (void)manifest_decode(text.data, text.len, &b->manifest, &ignored);
    return b->manifest != NULL;
}

static int start_dump(struct catalog_backup *b, struct operation *op, struct sw_err *err)
{
    static const char file[] = "/" MANIFEST_FILE;

    if (b->dump != NULL)
        return 0;
    return restic_start(&b->dump, op,
                        RESTIC_ARGS("dump", "--no-lock", "--quiet", b->snapshot, file), err);
}

static int download(struct catalog_backup *b, struct operation *op, Swarm__V1__Manifest **out,
                    struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const int r = start_dump(b, op, err) < 0 ? err->code : restic_finish(b->dump, &text, err);

    restic_free(sw_steal(b->dump));
    if (r < 0 || manifest_decode(text.data, text.len, out, err) < 0)
        return sw_err_wrap(err, "backup %s", b->id);
    write_cache(b, op, sw_buf_str(&text));
    b->has_contents = true;
    return 0;
}

int catalog_read(struct catalog_backup *b, struct operation *op, struct sw_err *err)
{
    if (!read_cache(b, op) && download(b, op, &b->manifest, err) < 0)
        return err->code;
    annotate(b, op);
    return 0;
}

/* One restic reads only one snapshot. Each needs a CPU for its key, and memory for the index. */
int catalog_read_ahead(struct catalog *c, size_t i, struct operation *op, struct sw_err *err)
{
    const long gib = sysconf(_SC_PHYS_PAGES) / ((1L << 30) / sysconf(_SC_PAGESIZE));
    const long fitting = SW_MIN(sysconf(_SC_NPROCESSORS_ONLN), gib);
    const size_t end = i + SW_MIN((size_t)fitting, DUMPS_MAX);
    struct sw_err ignored; /* catalog_read() tries again */

    for (size_t k = i + 1; k < end && k < c->n; k++) {
        if (!read_cache(&c->backups[k], op))
            (void)start_dump(&c->backups[k], op, &ignored);
    }
    return catalog_read(&c->backups[i], op, err);
}

int catalog_read_contents(struct catalog_backup *b, struct operation *op, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *stored = NULL;
    Swarm__V1__Manifest *m = b->manifest;

    if (!b->has_contents && m->n_node_files > 0 && download(b, op, &stored, err) < 0)
        return err->code;
    for (size_t i = 0; stored != NULL && i < SW_MIN(m->n_node_files, stored->n_node_files); i++) {
        pb_free(m->node_files[i]);
        m->node_files[i] = pb_clone(stored->node_files[i]);
    }
    return 0;
}

bool catalog_has(const struct catalog *c, const Swarm__V1__ManifestEntry *entry)
{
    return entry != NULL && !entry->damaged &&
           json_object_get(c->snapshots, entry->snapshot) != NULL;
}

bool catalog_is_copy(const struct catalog *c, const char *snapshot)
{
    return find_tag(json_object_get(c->snapshots, snapshot), TAG_COPY_OF) != NULL;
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
    const struct retention_policy policy = retention_policy_of(op->request);

    for (size_t i = 0; i < c->n; i++) {
        int r = catalog_read_ahead(c, i, op, err);

        if (r == SW_E_DEADLINE || r == SW_E_CANCELED)
            return r;
        entries[i].manifest = c->backups[i].manifest;
        entries[i].damaged = catalog_is_damaged(c, entries[i].manifest);
    }
    retention_decide(entries, c->n, op->request->cluster_id, &policy);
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
    SW_CLEANUP(sw_strs_fini) struct sw_strs wanted = { 0 };

    if (dir < 0 || sw_dir_names(dir, &names) < 0)
        return;
    for (size_t i = 0; i < c->n; i++)
        sw_strs_take(&wanted, cache_name(&c->backups[i]));
    for (size_t i = 0; i < names.n; i++) {
        if (!sw_strs_has(&wanted, names.v[i]))
            (void)unlinkat(dir, names.v[i], 0);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/groups.h"

#include <string.h>

#include "agent/storage/backup/helper/files/direct.h"
#include "agent/storage/backup/helper/files/files.h"
#include "agent/storage/backup/helper/item.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/json/member.h"

#define CAPTURES_MAX_BYTES ((size_t)1 << 20) /* the descriptions of all captures of one node */
#define BATCH_GROUPS_MAX   100
#define ROUNDS_MAX         8
#define LONG_WAIT_NS       (300 * SW_NS_PER_S) /* half the time after which a node drops a capture */
#define COMMAND_IDLE_S     3900 /* a program may be silent before its archive begins */

struct group {
    const json_t *names;
    Swarm__V1__ManifestEntry **items; /* without a File until the volume has been read */
    json_t *capture;                  /* or NULL */
    size_t capture_bytes;
    char captured_at[SW_RFC3339_MAX];
    int64_t ready_ns; /* monotonic */
    bool held;        /* the node has the capture */
    bool again;       /* it has failed only because of the other groups, or of an earlier leader */
    struct sw_err failure; /* its code is 0 if there is none */
};

struct saver {
    const struct groups_options *o;
    struct operation *op;
    bool direct;
    bool can_confirm;
    char batch_id[SW_ID_CHARS + 1];
    struct group *groups;
    size_t n_groups;
    size_t capture_bytes;
    struct group *batch[BATCH_GROUPS_MAX]; /* captured, and not read yet */
    size_t n_batch;
    int64_t batch_bytes;
    struct spool spool;
};

static void saver_fini(struct saver *s)
{
    spool_fini(&s->spool);
    for (struct group *g = s->groups; g < s->groups + s->n_groups; g++) {
        for (size_t i = 0; i < json_array_size(g->names); i++)
            pb_free(g->items[i]);
        sw_free(g->items);
        json_decref(g->capture);
    }
    sw_free(s->groups);
}

static bool is_set(const json_t *object, const char *member)
{
    return json_is_true(json_object_get(object, member));
}

static bool has_way(const json_t *volume, const char *way)
{
    return strcmp(sw_json_text(volume, "Way"), way) == 0;
}

const json_t *groups_captured_volume(const json_t *capture, const char *name)
{
    const json_t *volume;
    size_t i;

    json_array_foreach(json_object_get(capture, "Volumes"), i, volume)
    {
        if (strcmp(sw_json_text(volume, "Name"), name) == 0)
            return volume;
    }
    return NULL;
}

static void say(const struct saver *s, const Swarm__V1__ManifestEntry *item, const char *status)
{
    SW_CLEANUP(sw_free_ptr) char *shown = manifest_entry_name(item);

    operation_status(s->op, shown, status);
}

static void forget_item(Swarm__V1__ManifestEntry *item)
{
    Swarm__V1__ManifestEntry none;

    swarm__v1__manifest_entry__init(&none);
    manifest_copy_item(item, &none);
}

/* ---- requests about a capture ---- */

/* If this request is lost, the node removes its copy after a timeout. An export that was cut off could
 * not give the reason, which the node has if it has dropped the capture. */
static void release(const struct saver *s, struct group *g)
{
    SW_CLEANUP(sw_free_ptr)
    char *path =
        sw_asprintf("/nodes/%s/captures/%s", s->o->node_id, sw_json_text(g->capture, "ID"));
    struct sw_err why;

    if (g->held && engine_call(s->op, "DELETE", path, NULL, NULL, &why) == SW_E_CONFLICT &&
        g->failure.code != 0)
        g->failure = why;
    g->held = false;
}

/* Return: what the description adds to a manifest at most. */
static size_t description_bytes(const json_t *capture)
{
    json_auto_t *copy = json_deep_copy(capture);
    json_t *volume;
    size_t i;

    json_array_foreach(json_object_get(copy, "Volumes"), i, volume)
    {
        (void)json_object_del(volume, "Directory");
        (void)json_object_del(volume, "Reason");
    }
    return json_dumpb(copy, NULL, 0, JSON_INDENT(1));
}

static bool is_capture_id(const char *s)
{
    const size_t len = strspn(s, "0123456789abcdefghijklmnopqrstuvwxyz");

    return len > 0 && len <= 64 && s[len] == '\0';
}

/* Sends a request whose response describes the capture. Return: 0; the code of @g->failure. */
static int describe(struct saver *s, struct group *g, const char *path, const json_t *body)
{
    json_auto_t *capture = NULL;
    size_t bytes;

    if (engine_call(s->op, "POST", path, body, &capture, &g->failure) < 0)
        return g->failure.code;
    g->again = is_set(capture, "Busy");
    if (*sw_json_text(capture, "Error") != '\0')
        return sw_err_set(&g->failure, SW_E_INTERNAL, "%s", sw_json_text(capture, "Error"));
    bytes = description_bytes(capture);
    if (!is_capture_id(sw_json_text(capture, "ID")) ||
        s->capture_bytes - g->capture_bytes + bytes > CAPTURES_MAX_BYTES ||
        json_dumpb(capture, NULL, 0, JSON_COMPACT) > bytes + json_array_size(g->names) * 8192)
        return sw_err_set(&g->failure, SW_E_PROTOCOL,
                          "the node's description of its volumes is malformed or too large");
    s->capture_bytes += bytes - g->capture_bytes;
    g->capture_bytes = bytes;
    json_decref(g->capture);
    g->capture = json_incref(capture);
    g->held = true;
    g->ready_ns = sw_mono_ns();
    return 0;
}

static void capture(struct saver *s, struct group *g)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s/captures", s->o->node_id);
    json_auto_t *body = json_pack("{s:[],s:b,s:b,s:s}", "Volumes", "Confirm", s->can_confirm,
                                  "Direct", s->direct, "Batch", s->batch_id);

    g->failure.code = 0;
    g->again = false;
    for (size_t i = 0; i < json_array_size(g->names); i++) {
        const Swarm__V1__ManifestEntry *previous = s->o->previous(s->o->arg, g->items[i]->name);

        forget_item(g->items[i]);
        say(s, g->items[i], "copying on its node");
        (void)json_array_append_new(json_object_get(body, "Volumes"),
                                    json_pack("{s:s,s:s}", "Name", g->items[i]->name, "Fingerprint",
                                              previous != NULL ? previous->fingerprint : ""));
    }
    if (describe(s, g, path, body) == 0)
        sw_rfc3339(sw_now_ns(), g->captured_at);
}

/* Return: whether the volumes must be read again. A new attempt voids what was read, even if its copy needs
 * no confirmation. */
static bool confirm(struct saver *s, struct group *g)
{
    const int64_t attempt = sw_json_int(g->capture, "Attempt");
    SW_CLEANUP(sw_free_ptr)
    char *path =
        sw_asprintf("/nodes/%s/captures/%s/confirm", s->o->node_id, sw_json_text(g->capture, "ID"));

    if (describe(s, g, path, NULL) == SW_E_NOT_FOUND) { /* the leader does not know the route */
        s->can_confirm = false;
        g->again = true;
    }
    if (g->failure.code != 0 ||
        (!is_set(g->capture, "Confirm") && sw_json_int(g->capture, "Attempt") == attempt))
        return false;
    sw_rfc3339(sw_now_ns(), g->captured_at);
    return true;
}

/* ---- reading ---- */

static bool is_unchanged(const struct saver *s, const json_t *volume)
{
    return is_set(volume, "Unchanged") &&
           s->o->previous(s->o->arg, sw_json_text(volume, "Name")) != NULL;
}

/* A store to a mapped page that is already dirty does not set the ctime. Without a fingerprint, a file may
 * have had such pages when restic read it. A copy has inodes of its own, and two passes mark such files. */
static bool may_miss_changes(const Swarm__V1__ManifestEntry *previous)
{
    return previous->fingerprint[0] == '\0' &&
           (previous->live || strcmp(previous->way, "in-place") == 0);
}

/* Return: the snapshot whose files restic may take for unchanged by their metadata; "" if there is none.
 * After a power failure, a file can have new contents with its old ctime. A live volume is read while it
 * is written. */
static const char *parent_of(const struct saver *s, const struct group *g,
                             const Swarm__V1__ManifestEntry *item, const json_t *volume)
{
    const Swarm__V1__ManifestEntry *previous = s->o->previous(s->o->arg, item->name);

    if (is_set(volume, "Force"))
        return "";
    if (is_set(g->capture, "Paused") && manifest_has_files(item))
        return item->snapshot;
    if (previous == NULL || !manifest_has_files(previous) || previous->boot_id[0] == '\0' ||
        strcmp(previous->boot_id, sw_json_text(volume, "BootID")) != 0 ||
        (previous->live && !is_set(volume, "Live")) || may_miss_changes(previous))
        return "";
    return previous->snapshot;
}

struct reading {
    Swarm__V1__BackupRequest *request; /* for the node's restic */
    struct sw_map items;               /* of its volumes, by name; borrowed */
};

static void reading_fini(struct reading *r)
{
    pb_free(r->request);
    sw_map_fini(&r->items);
}

/* Forgets the items that must be read again, and adds those that have a directory to @r. */
static void begin_reading(const struct saver *s, const struct group *g, struct reading *r)
{
    for (size_t i = 0; i < json_array_size(g->names); i++) {
        Swarm__V1__ManifestEntry *item = g->items[i];
        const json_t *volume = groups_captured_volume(g->capture, item->name);
        Swarm__V1__BackupRequestVolume *wanted;

        if (is_set(volume, "Keep") && item->file[0] != '\0')
            continue;
        item->bytes = sw_json_int(volume, "Bytes");
        if (s->direct && !is_unchanged(s, volume) && *sw_json_text(volume, "Directory") != '\0') {
            wanted = pb_new(&swarm__v1__backup_request_volume__descriptor);
            pb_set_string(&wanted->name, item->name);
            pb_set_string(&wanted->capture, sw_json_text(g->capture, "ID"));
            pb_set_string(&wanted->parent, parent_of(s, g, item, volume));
            wanted->required = has_way(volume, "two-passes");
            pb_add(&r->request->n_volumes, &r->request->volumes, wanted);
            sw_strmap_set(&r->items, item->name, item);
        }
        forget_item(item);
        pb_set_string(&item->boot_id, sw_json_text(volume, "BootID"));
    }
}

/* restic 0.14 reports a short ID, which the manifest completes. */
static bool is_item_of(const Swarm__V1__ManifestEntry *saved, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *file = sw_asprintf(FILES_VOLUMES "/%s", name);

    return manifest_has_files(saved) && strcmp(saved->file, file) == 0 && saved->size > 0 &&
           manifest_is_id(saved->sha256) && strlen(saved->snapshot) >= MANIFEST_ID_CHARS;
}

static void take_item(const struct saver *s, struct reading *r, const json_t *result)
{
    Swarm__V1__ManifestEntry *item = sw_strmap_del(&r->items, sw_json_text(result, "Name"));
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManifestEntry *saved = NULL;
    SW_CLEANUP(sw_free_ptr) char *status = NULL;
    struct sw_err ignored;

    if (item == NULL || codec_decode(&manifest_entry_codec, result, &saved, &ignored) < 0)
        return;
    if (is_item_of(saved, item->name)) {
        pb_set_string(&saved->boot_id, item->boot_id);
        manifest_copy_item(item, saved);
        say(s, item, "saved");
    } else {
        status = sw_asprintf("sending an archive: %.256s", saved->reason);
        say(s, item, status);
    }
}

static void read_files(struct saver *s, struct reading *r)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s/repository/save", s->o->node_id);
    json_auto_t *results = NULL;
    struct sw_err failure;
    const int code = direct_call(s->op, path, r->request, &results, &failure);

    for (size_t i = 0; i < json_array_size(results); i++)
        take_item(s, r, json_array_get(results, i));
    /* These concern a capture or the node's session, and the export will report them. */
    if (code == 0 || code == SW_E_CONFLICT || code == SW_E_UNAVAILABLE || code == SW_E_CANCELED)
        return;
    s->direct = false;
    if (code == SW_E_NOT_FOUND || code == SW_E_UNSUPPORTED) /* during an upgrade */
        return;
    (void)sw_err_wrap(&failure, "its volumes were sent as archives");
    s->o->warn(s->o->arg, failure.msg);
}

static int read_archives(struct saver *s, struct group *g, struct sw_err *err)
{
    for (size_t i = 0; i < json_array_size(g->names) && g->failure.code == 0; i++) {
        Swarm__V1__ManifestEntry *item = g->items[i];
        const json_t *volume = groups_captured_volume(g->capture, item->name);
        SW_CLEANUP(sw_free_ptr) char *file = sw_asprintf("%s.tar", item->name);
        SW_CLEANUP(sw_free_ptr)
        char *path = sw_asprintf("/nodes/%s/captures/%s/volumes/%s/export", s->o->node_id,
                                 sw_json_text(g->capture, "ID"), item->name);
        const struct engine_request export = { .method = "POST",
                                               .path = path,
                                               .idle_s = has_way(volume, "archive") ? COMMAND_IDLE_S
                                                                                    : 0 };
        int r;

        if (item->file[0] != '\0' || is_unchanged(s, volume))
            continue;
        forget_item(item);
        r = item_save_or_spool(&s->spool, &export, file, item, err);
        if (r < 0)
            return r;
        if (r == ITEM_SOURCE_FAILED)
            (void)sw_err_set(&g->failure, SW_E_INTERNAL, "%s", item->error);
    }
    return 0;
}

static int read_groups(struct saver *s, struct group *const *groups, size_t n, struct sw_err *err)
{
    SW_CLEANUP(reading_fini)
    struct reading r = { .request = pb_new(&swarm__v1__backup_request__descriptor) };

    for (size_t i = 0; i < n; i++)
        begin_reading(s, groups[i], &r);
    if (r.request->n_volumes > 0)
        read_files(s, &r);
    for (size_t i = 0; i < n; i++) {
        if (read_archives(s, groups[i], err) < 0)
            return err->code;
    }
    return operation_tick(s->op, err);
}

/* ---- the order of the groups ---- */

/* @g has been read once. */
static int finish(struct saver *s, struct group *g, struct sw_err *err)
{
    for (int round = 1; g->failure.code == 0 && is_set(g->capture, "Confirm"); round++) {
        if (!confirm(s, g))
            break;
        if (round == ROUNDS_MAX)
            (void)sw_err_set(&g->failure, SW_E_PROTOCOL, "the node does not confirm its copy");
        else if (read_groups(s, &g, 1, err) < 0)
            return err->code;
    }
    release(s, g);
    return operation_tick(s->op, err);
}

static int read_and_finish(struct saver *s, struct group *g, struct sw_err *err)
{
    return g->failure.code == 0 && read_groups(s, &g, 1, err) < 0 ? err->code : finish(s, g, err);
}

static int repeat_if_due(struct saver *s, struct group *g, struct sw_err *err)
{
    if (g->failure.code == 0 || !g->again)
        return 0;
    capture(s, g);
    return read_and_finish(s, g, err);
}

static int flush_batch(struct saver *s, struct sw_err *err)
{
    const size_t n = s->n_batch;
    const bool waited_long = n > 0 && sw_mono_ns() - s->batch[0]->ready_ns > LONG_WAIT_NS;

    s->n_batch = 0;
    s->batch_bytes = 0;
    if (read_groups(s, s->batch, n, err) < 0)
        return err->code;
    for (size_t i = 0; i < n; i++) {
        if (finish(s, s->batch[i], err) < 0)
            return err->code;
        s->batch[i]->again |= waited_long;
    }
    for (size_t i = 0; i < n; i++) {
        if (repeat_if_due(s, s->batch[i], err) < 0)
            return err->code;
    }
    return 0;
}

/* Return: the bytes to read if @g can wait for other groups; otherwise -1. */
static int64_t bytes_if_small(const struct saver *s, const struct group *g)
{
    int64_t total = -1;

    for (size_t i = 0; s->direct && i < json_array_size(g->names); i++) {
        const json_t *volume = groups_captured_volume(g->capture, g->items[i]->name);
        const int64_t bytes = sw_json_int(volume, "Bytes");

        if (is_unchanged(s, volume))
            continue;
        if (*sw_json_text(volume, "Directory") == '\0' || bytes < 0 || bytes > SHARED_VOLUME_BYTES)
            return -1;
        total = SW_MAX(total, 0) + bytes;
    }
    return total;
}

static bool was_large(const struct saver *s, const struct group *g)
{
    for (size_t i = 0; i < json_array_size(g->names); i++) {
        const Swarm__V1__ManifestEntry *previous = s->o->previous(s->o->arg, g->items[i]->name);

        if (previous != NULL && previous->bytes > SHARED_SNAPSHOT_BYTES)
            return true;
    }
    return false;
}

static bool has_changes(const struct saver *s, const struct group *g)
{
    for (size_t i = 0; i < json_array_size(g->names); i++) {
        if (!is_unchanged(s, groups_captured_volume(g->capture, g->items[i]->name)))
            return true;
    }
    return false;
}

/* The captures of a batch must not wait for a long copy or a long transfer. */
static int save_group(struct saver *s, struct group *g, struct sw_err *err)
{
    int64_t bytes;

    if (was_large(s, g) && flush_batch(s, err) < 0)
        return err->code;
    capture(s, g);
    bytes = g->failure.code == 0 ? bytes_if_small(s, g) : -1;
    if (bytes >= 0) {
        s->batch[s->n_batch++] = g;
        s->batch_bytes += bytes;
        return s->n_batch == BATCH_GROUPS_MAX || s->batch_bytes > SHARED_SNAPSHOT_BYTES / 2
                   ? flush_batch(s, err)
                   : 0;
    }
    if ((g->failure.code == 0 && has_changes(s, g) && flush_batch(s, err) < 0) ||
        read_and_finish(s, g, err) < 0 || (g->again && flush_batch(s, err) < 0))
        return err->code;
    return repeat_if_due(s, g, err);
}

static void report(const struct saver *s, struct group *g)
{
    for (size_t i = 0; i < json_array_size(g->names) && g->failure.code == 0; i++) {
        Swarm__V1__ManifestEntry *item = g->items[i];

        if (item->file[0] != '\0')
            continue;
        if (is_unchanged(s, groups_captured_volume(g->capture, item->name))) {
            manifest_copy_item(item, s->o->previous(s->o->arg, item->name));
            say(s, item, "unchanged");
        } else {
            (void)sw_err_set(&g->failure, SW_E_PROTOCOL,
                             "the node has confirmed a volume that was not read");
        }
    }
    if (g->failure.code != 0)
        s->o->failed(s->o->arg, g->names, g->failure.msg);
    else
        s->o->saved(s->o->arg,
                    &(struct saved_group){ g->names, g->capture, g->captured_at, g->items });
}

static struct group *add_group(struct saver *s, const json_t *names)
{
    struct group *g = &s->groups[s->n_groups++];

    g->names = names;
    g->items = sw_calloc(json_array_size(names), sizeof(Swarm__V1__ManifestEntry *));
    for (size_t i = 0; i < json_array_size(names); i++) {
        g->items[i] = pb_new(&swarm__v1__manifest_entry__descriptor);
        pb_set_string(&g->items[i]->name, json_string_value(json_array_get(names, i)));
        pb_set_string(&g->items[i]->hostname, s->o->hostname);
    }
    return g;
}

static int save_all(struct saver *s, const json_t *groups, struct sw_err *err)
{
    for (size_t i = 0; i < json_array_size(groups); i++) {
        const json_t *names = json_array_get(groups, i);

        if (json_array_size(names) > 0 && save_group(s, add_group(s, names), err) < 0)
            return err->code;
        if (spool_is_filled(&s->spool) && spool_flush(&s->spool, err) < 0)
            return err->code;
    }
    return flush_batch(s, err) < 0 ? err->code : spool_flush(&s->spool, err);
}

int groups_save(const struct groups_options *o, const json_t *groups, struct sw_err *err)
{
    SW_CLEANUP(saver_fini)
    struct saver s = { .o = o,
                       .op = o->op,
                       .direct = o->direct,
                       .can_confirm = true,
                       .groups = sw_calloc(json_array_size(groups) + 1, sizeof(struct group)),
                       .spool.op = o->op };
    struct sw_id id;
    int r;

    sw_id_random(&id);
    sw_id_format(&id, s.batch_id);
    r = save_all(&s, groups, err);
    for (size_t i = 0; i < s.n_groups; i++) {
        if (r < 0)
            release(&s, &s.groups[i]);
        else
            report(&s, &s.groups[i]);
    }
    return r;
}

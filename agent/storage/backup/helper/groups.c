/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/groups.h"

#include <string.h>

#include "agent/storage/backup/helper/files/direct.h"
#include "agent/storage/backup/helper/files/files.h"
#include "agent/storage/backup/helper/item.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define CAPTURES_MAX_BYTES ((size_t)1088 << 10) /* the descriptions of all captures of one node */
#define BATCH_GROUPS_MAX   100
#define ROUNDS_MAX         8
#define LONG_WAIT_NS       (300 * SW_NS_PER_S) /* half the time after which a node drops a capture */
#define COMMAND_IDLE_S     3900 /* a program may be silent before its archive begins */

struct group {
    const Swarm__V1__CaptureGroup *planned;
    Swarm__V1__ManifestEntry **items; /* without a File until the volume has been read */
    Swarm__V1__Capture *capture;      /* or NULL */
    size_t capture_bytes;
    char captured_at[SW_RFC3339_MAX];
    int64_t ready_ns;      /* monotonic */
    bool held;             /* the node has the capture */
    bool again;            /* it has failed only because of the other groups */
    struct sw_err failure; /* its code is 0 if there is none */
};

struct saver {
    const struct groups_options *o;
    struct operation *op;
    bool direct;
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
        for (size_t i = 0; i < g->planned->n_names; i++)
            pb_free(g->items[i]);
        sw_free(g->items);
        pb_free(g->capture);
    }
    sw_free(s->groups);
}

static bool has_way(const Swarm__V1__CapturedVolume *volume, const char *way)
{
    return strcmp(volume->way, way) == 0;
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
        g->held ? sw_asprintf("/nodes/%s/captures/%s", s->o->node_id, g->capture->id) : NULL;
    struct sw_err why;

    if (g->held && engine_call(s->op, "DELETE", path, NULL, NULL, &why) == SW_E_CONFLICT &&
        g->failure.code != 0)
        g->failure = why;
    g->held = false;
}

/* Return: what the description adds to a manifest at most. */
static size_t description_bytes(const Swarm__V1__Capture *capture, const json_t *object)
{
    size_t bytes = json_dumpb(object, NULL, 0, JSON_INDENT(1));

    for (size_t i = 0; i < capture->n_volumes; i++)
        bytes -= strlen(capture->volumes[i]->directory) + strlen(capture->volumes[i]->reason);
    return bytes;
}

static bool is_capture_id(const char *s)
{
    const size_t len = strspn(s, "0123456789abcdefghijklmnopqrstuvwxyz");

    return len > 0 && len <= 64 && s[len] == '\0';
}

/* Sends a request whose response describes the capture. Return: 0; the code of @g->failure. */
static int describe(struct saver *s, struct group *g, const char *path, const json_t *body)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Capture *capture = NULL;
    json_auto_t *reply = NULL;
    size_t bytes;

    if (engine_call(s->op, "POST", path, body, &reply, &g->failure) < 0 ||
        codec_decode(&capture_codec, reply, &capture, &g->failure) < 0)
        return g->failure.code;
    g->again = capture->busy;
    if (*capture->error != '\0')
        return sw_err_set(&g->failure, SW_E_INTERNAL, "%s", capture->error);
    bytes = description_bytes(capture, reply);
    if (!is_capture_id(capture->id) ||
        s->capture_bytes - g->capture_bytes + bytes > CAPTURES_MAX_BYTES ||
        json_dumpb(reply, NULL, 0, JSON_COMPACT) > bytes + g->planned->n_names * 8192)
        return sw_err_set(&g->failure, SW_E_PROTOCOL,
                          "the node's description of its volumes is malformed or too large");
    s->capture_bytes += bytes - g->capture_bytes;
    g->capture_bytes = bytes;
    pb_free(g->capture);
    g->capture = sw_steal(capture);
    g->held = true;
    g->ready_ns = sw_mono_ns();
    return 0;
}

static void capture(struct saver *s, struct group *g)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s/captures", s->o->node_id);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__CaptureRequest *request = pb_new(&swarm__v1__capture_request__descriptor);
    json_auto_t *body = NULL;

    request->confirm = true;
    pb_set_string(&request->batch, s->batch_id);
    g->failure.code = 0;
    g->again = false;
    for (size_t i = 0; i < g->planned->n_names; i++) {
        const Swarm__V1__ManifestEntry *previous = s->o->previous(s->o->arg, g->items[i]->name);

        forget_item(g->items[i]);
        say(s, g->items[i], "copying on its node");
        (void)backup_add_entry(&request->n_volumes, &request->volumes, g->items[i]->name);
        if (previous != NULL)
            pb_set_string(&request->volumes[i]->fingerprint, previous->fingerprint);
    }
    body = codec_write(&capture_request_codec, request);
    if (describe(s, g, path, body) == 0)
        sw_rfc3339(sw_now_ns(), g->captured_at);
}

/* Return: whether the volumes must be read again. A new attempt voids what was read, even if its copy needs
 * no confirmation. */
static bool confirm(struct saver *s, struct group *g)
{
    const int64_t attempt = g->capture->attempt;
    SW_CLEANUP(sw_free_ptr)
    char *path = sw_asprintf("/nodes/%s/captures/%s/confirm", s->o->node_id, g->capture->id);

    if (describe(s, g, path, NULL) != 0 || (!g->capture->confirm && g->capture->attempt == attempt))
        return false;
    sw_rfc3339(sw_now_ns(), g->captured_at);
    return true;
}

/* ---- reading ---- */

static bool is_unchanged(const struct saver *s, const Swarm__V1__CapturedVolume *volume)
{
    return volume->unchanged && s->o->previous(s->o->arg, volume->name) != NULL;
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
                             const Swarm__V1__ManifestEntry *item,
                             const Swarm__V1__CapturedVolume *volume)
{
    const Swarm__V1__ManifestEntry *previous = s->o->previous(s->o->arg, item->name);

    if (volume->force)
        return "";
    if (g->capture->paused && manifest_has_files(item))
        return item->snapshot;
    if (previous == NULL || !manifest_has_files(previous) || previous->boot_id[0] == '\0' ||
        strcmp(previous->boot_id, volume->boot_id) != 0 || (previous->live && !volume->live) ||
        may_miss_changes(previous))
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
    for (size_t i = 0; i < g->planned->n_names; i++) {
        Swarm__V1__ManifestEntry *item = g->items[i];
        const Swarm__V1__CapturedVolume *volume = capture_volume(g->capture, item->name);
        Swarm__V1__BackupRequestVolume *wanted;

        if (volume->keep && item->file[0] != '\0')
            continue;
        item->bytes = volume->bytes;
        if (s->direct && !is_unchanged(s, volume) && *volume->directory != '\0') {
            wanted = pb_new(&swarm__v1__backup_request_volume__descriptor);
            pb_set_string(&wanted->name, item->name);
            pb_set_string(&wanted->capture, g->capture->id);
            pb_set_string(&wanted->parent, parent_of(s, g, item, volume));
            wanted->required = has_way(volume, "two-passes");
            pb_add(&r->request->n_volumes, &r->request->volumes, wanted);
            sw_strmap_set(&r->items, item->name, item);
        }
        forget_item(item);
        pb_set_string(&item->boot_id, volume->boot_id);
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
    Swarm__V1__ManifestEntry *item;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManifestEntry *saved = NULL;
    SW_CLEANUP(sw_free_ptr) char *status = NULL;
    struct sw_err ignored;

    if (codec_decode(&manifest_entry_codec, result, &saved, &ignored) < 0 ||
        (item = sw_strmap_del(&r->items, saved->name)) == NULL)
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
    (void)sw_err_wrap(&failure, "its volumes were sent as archives");
    s->o->warn(s->o->arg, failure.msg);
}

static int read_archives(struct saver *s, struct group *g, struct sw_err *err)
{
    for (size_t i = 0; i < g->planned->n_names && g->failure.code == 0; i++) {
        Swarm__V1__ManifestEntry *item = g->items[i];
        const Swarm__V1__CapturedVolume *volume = capture_volume(g->capture, item->name);
        SW_CLEANUP(sw_free_ptr) char *file = sw_asprintf("%s.tar", item->name);
        SW_CLEANUP(sw_free_ptr)
        char *path = sw_asprintf("/nodes/%s/captures/%s/volumes/%s/export", s->o->node_id,
                                 g->capture->id, item->name);
        const struct engine_request export = { .method = "POST",
                                               .path = path,
                                               .idle_s = has_way(volume, "archive") ? COMMAND_IDLE_S
                                                                                    : 0 };
        int r;

        if (item->file[0] != '\0' || is_unchanged(s, volume))
            continue;
        forget_item(item);
        if (s->o->take_archive != NULL) {
            if (s->o->take_archive(s->o->arg, &export, volume, &g->failure) == 0)
                pb_set_string(&item->file, file);
            continue;
        }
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
    for (int round = 1; g->failure.code == 0 && g->capture->confirm; round++) {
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

    for (size_t i = 0; s->direct && i < g->planned->n_names; i++) {
        const Swarm__V1__CapturedVolume *volume = capture_volume(g->capture, g->items[i]->name);
        const int64_t bytes = volume->bytes;

        if (is_unchanged(s, volume))
            continue;
        if (*volume->directory == '\0' || bytes < 0 || bytes > SHARED_VOLUME_BYTES)
            return -1;
        total = SW_MAX(total, 0) + bytes;
    }
    return total;
}

static bool was_large(const struct saver *s, const struct group *g)
{
    for (size_t i = 0; i < g->planned->n_names; i++) {
        const Swarm__V1__ManifestEntry *previous = s->o->previous(s->o->arg, g->items[i]->name);

        if (previous != NULL && previous->bytes > SHARED_SNAPSHOT_BYTES)
            return true;
    }
    return false;
}

static bool has_changes(const struct saver *s, const struct group *g)
{
    for (size_t i = 0; i < g->planned->n_names; i++) {
        if (!is_unchanged(s, capture_volume(g->capture, g->items[i]->name)))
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
    for (size_t i = 0; i < g->planned->n_names && g->failure.code == 0; i++) {
        Swarm__V1__ManifestEntry *item = g->items[i];

        if (item->file[0] != '\0')
            continue;
        if (is_unchanged(s, capture_volume(g->capture, item->name))) {
            manifest_copy_item(item, s->o->previous(s->o->arg, item->name));
            say(s, item, "unchanged");
        } else {
            (void)sw_err_set(&g->failure, SW_E_PROTOCOL,
                             "the node has confirmed a volume that was not read");
        }
    }
    if (g->failure.code != 0)
        s->o->failed(s->o->arg, g->planned, g->failure.msg);
    else
        s->o->saved(s->o->arg,
                    &(struct saved_group){ g->planned, g->capture, g->captured_at, g->items });
}

static struct group *add_group(struct saver *s, const Swarm__V1__CaptureGroup *planned)
{
    struct group *g = &s->groups[s->n_groups++];

    g->planned = planned;
    g->items = sw_calloc(planned->n_names, sizeof(Swarm__V1__ManifestEntry *));
    for (size_t i = 0; i < planned->n_names; i++) {
        g->items[i] = pb_new(&swarm__v1__manifest_entry__descriptor);
        pb_set_string(&g->items[i]->name, planned->names[i]);
        pb_set_string(&g->items[i]->hostname, s->o->hostname);
    }
    return g;
}

static int save_all(struct saver *s, const Swarm__V1__CapturePlan *plan, struct sw_err *err)
{
    for (size_t i = 0; i < plan->n_groups; i++) {
        if (plan->groups[i]->n_names > 0 && save_group(s, add_group(s, plan->groups[i]), err) < 0)
            return err->code;
        if (spool_is_filled(&s->spool) && spool_flush(&s->spool, err) < 0)
            return err->code;
    }
    return flush_batch(s, err) < 0 ? err->code : spool_flush(&s->spool, err);
}

int groups_save(const struct groups_options *o, const Swarm__V1__CapturePlan *plan,
                struct sw_err *err)
{
    SW_CLEANUP(saver_fini)
    struct saver s = { .o = o,
                       .op = o->op,
                       .direct = o->direct,
                       .groups = sw_calloc(plan->n_groups + 1, sizeof(struct group)),
                       .spool.op = o->op };
    struct sw_id id;
    int r;

    sw_id_random(&id);
    sw_id_format(&id, s.batch_id);
    r = save_all(&s, plan, err);
    for (size_t i = 0; i < s.n_groups; i++) {
        if (r < 0)
            release(&s, &s.groups[i]);
        else
            report(&s, &s.groups[i]);
    }
    return r;
}

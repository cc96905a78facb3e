/* SPDX-License-Identifier: Apache-2.0
 * capture_routes.c - the requests for a capture, and its description. */
#include <inttypes.h>
#include <string.h>

#include "agent/api/backup/capture_priv.h"
#include "agent/api/volume/archive.h"
#include "agent/volume/copy/in_place.h"
#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/io/file.h"

#define DROPPED_MAX 1000 /* reasons that are remembered */

/* ---- the description ------------------------------------------------------------------------- */

/* ctimes from before a power failure or a failover prove nothing. Return: NULL if the boot is unknown. */
static char *boot_id_of(const struct source *s)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf id = SW_BUF_INIT;
    struct sw_err ignored;

    if (sw_file_read(LOCAL_COPY_BOOT_ID, 64, &id, &ignored) != 0 || id.len == 0)
        return NULL;
    return sw_asprintf("%s/%" PRIu64, sw_text_trim((char *)id.data), s->mount_id);
}

/* Return: NULL if the volume is unchanged, or only exists as an archive. */
static const char *directory_of(const struct capture *c, size_t i)
{
    return c->sources->ways[i].way != WAY_ARCHIVE ? local_copy_result(c->copy, i)->path : NULL;
}

static bool is_read_at_source(const struct way_volume *w)
{
    return w->way != WAY_CLONE && w->way != WAY_COPY;
}

/* The result owns only its boot_id. */
static Swarm__V1__CapturedVolume describe_volume(const struct capture *c, size_t i)
{
    const struct local_copy_result *r = local_copy_result(c->copy, i);
    const struct way_volume *w = &c->sources->ways[i];
    const struct source *s = &c->sources->v[i];
    const bool keep =
        c->state == CAPTURE_READING_PAUSED && in_place_change(c->copy, i) == IN_PLACE_UNCHANGED;
    /* An archive depends on its command too, so it is never reused. */
    const char *fingerprint = w->way == WAY_ARCHIVE && r->path != NULL ? "" : r->fingerprint;

    return (Swarm__V1__CapturedVolume){ .name = s->name,
                                        .driver = s->driver,
                                        .live = w->live,
                                        .n_labels = s->annotations->n_labels,
                                        .labels = s->annotations->labels,
                                        .unchanged = r->path == NULL,
                                        .fingerprint = CODEC_TEXT(fingerprint),
                                        .bytes = (int64_t)r->bytes,
                                        .way = CODEC_TEXT(way_name(w->way)),
                                        .reason = CODEC_TEXT(w->reason),
                                        .keep = keep,
                                        .archive_checked = w->way == WAY_ARCHIVE,
                                        .force = r->unreliable_ctime,
                                        .may_freeze = w->replicated && is_read_at_source(w),
                                        .boot_id = boot_id_of(s),
                                        .directory = CODEC_TEXT(directory_of(c, i)) };
}

static void add_warnings(const struct capture *c, size_t i, struct sw_strs *warnings)
{
    const struct local_copy_result *r = local_copy_result(c->copy, i);
    const char *problem = c->sources->v[i].archive_problem;

    if (problem != NULL && (i == 0 || c->sources->v[i - 1].archive_problem == NULL))
        sw_strs_add(warnings, problem);
    if (r->has_mount && c->sources->ways[i].way != WAY_ARCHIVE)
        sw_strs_take(warnings,
                     sw_asprintf("a file system that is mounted inside volume %s was not saved; "
                                 "make it a volume of its own",
                                 c->names.v[i]));
    if (r->changed_in_pause)
        sw_strs_take(warnings,
                     sw_asprintf("volume %s may be inconsistent: a process that does not mount "
                                 "it by name wrote to it during the pause",
                                 c->names.v[i]));
}

json_t *capture_json(const struct capture *c)
{
    SW_CLEANUP(sw_free_ptr)
    Swarm__V1__CapturedVolume *volumes = sw_calloc(c->names.n, sizeof(*volumes));
    SW_CLEANUP(sw_free_ptr)
    Swarm__V1__CapturedVolume **list = sw_calloc(c->names.n, sizeof(void *));
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };
    json_t *result;

    for (size_t i = 0; i < c->warnings.n; i++)
        sw_strs_add(&warnings, c->warnings.v[i]);
    for (size_t i = 0; i < c->names.n; i++) {
        volumes[i] = describe_volume(c, i);
        list[i] = &volumes[i];
        add_warnings(c, i, &warnings);
    }
    result = CODEC_WRITE(
        capture_codec, Swarm__V1__Capture, .has_result = true, .id = CODEC_TEXT(c->id),
        .attempt = c->restarts + 1, .time_ns = local_copy_instant_ns(c->copy),
        .pause_ms = (c->longest_pause_ns + SW_NS_PER_MS - 1) / SW_NS_PER_MS,
        .pause_limit_ms = c->pause_limit_ns / SW_NS_PER_MS, .confirm = c->state != CAPTURE_READY,
        .paused = c->state == CAPTURE_READING_PAUSED, .n_warnings = warnings.n,
        .warnings = warnings.v, .n_volumes = c->names.n, .volumes = list);
    for (size_t i = 0; i < c->names.n; i++)
        sw_free(volumes[i].boot_id);
    return result;
}

/* ---- the list of captures -------------------------------------------------------------------- */

void capture_note_dropped(const struct capture *c, const char *why)
{
    json_t *dropped = c->b->dropped;

    if (json_object_size(dropped) == DROPPED_MAX)
        (void)json_object_del(dropped, json_object_iter_key(json_object_iter(dropped)));
    (void)json_object_set_new(dropped, c->id, json_string(why));
}

static const char *reason_for_drop(const struct node_backup *b, const char *id)
{
    return json_string_value(json_object_get(b->dropped, id));
}

void backup_drop_captures(struct node_backup *b, const char *except_batch, const char *why)
{
    sw_list_each_safe(l, &b->captures)
    {
        struct capture *c = sw_list_entry(l, struct capture, link);

        if (except_batch == NULL || c->batch == NULL || strcmp(c->batch, except_batch) != 0)
            capture_fail(c, why);
    }
}

/* Return: the capture if the client may read it, which also counts as its use; otherwise NULL with @err set. */
static struct capture *find_readable(const struct node_backup *b, const char *id,
                                     struct sw_err *err)
{
    const char *why = reason_for_drop(b, id);

    sw_list_each(l, &b->captures)
    {
        struct capture *c = sw_list_entry(l, struct capture, link);

        if (strcmp(c->id, id) == 0 && capture_is_readable(c)) {
            c->idle_s = 0;
            return c;
        }
    }
    (void)sw_err_set(err, SW_E_NOT_FOUND, "node %s no longer has the local copy%s%s",
                     b->a->hostname, why != NULL ? ": " : "", why != NULL ? why : "");
    return NULL;
}

/* ---- POST /nodes/{id}/captures --------------------------------------------------------------- */

static int read_request(struct capture *c, struct http_request *req, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CaptureRequest *body = NULL;

    if (backup_read_body(req, &capture_request_codec, &body, err) < 0)
        return err->code;
    c->requested_s = sw_now_ns() / SW_NS_PER_S - 1; /* mtimes are from a coarser clock */
    c->can_confirm = body->confirm;
    if (*body->batch != '\0')
        c->batch = sw_strdup(body->batch);
    for (size_t i = 0; i < body->n_volumes; i++) {
        const char *name = body->volumes[i]->name;

        if (*name == '\0' || sw_strs_has(&c->names, name))
            return sw_err_set(err, SW_E_INVALID, "each volume needs a Name of its own");
        sw_strs_add(&c->names, name);
        sw_strs_add(&c->previous, body->volumes[i]->fingerprint);
    }
    if (c->names.n == 0)
        return sw_err_set(err, SW_E_INVALID, "Volumes must not be empty");
    return capture_find_sources(c, err);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    capture_free(arg);
    http_abort(req);
}

static void start_response(struct capture *c, struct http_request *req)
{
    c->req = req;
    http_on_close(req, on_client_gone, c);
    http_stream_start(req, 200, "application/json");
}

void backup_on_capture(struct http_request *req, void *arg)
{
    struct node_backup *b = arg;
    struct capture *c;
    struct sw_err err;

    if (!backup_check_policy(b, req))
        return;
    c = capture_new(b);
    if (read_request(c, req, &err) < 0) {
        http_reply_err(req, &err);
        capture_free(c);
        return;
    }
    backup_drop_captures(b, c->batch, "another backup has begun on the node");
    start_response(c, req);
    capture_start(c);
}

/* ---- requests for a capture that the client reads -------------------------------------------- */

void backup_on_capture_confirm(struct http_request *req, void *arg)
{
    const char *why = reason_for_drop(arg, http_arg(req, "capture"));
    struct capture *c;
    struct sw_err err;

    if (!backup_check_policy(arg, req))
        return;
    c = find_readable(arg, http_arg(req, "capture"), &err);
    if (c == NULL) {
        http_reply_json(req, 200,
                        CODEC_WRITE(capture_codec, Swarm__V1__Capture,
                                    .error = CODEC_TEXT(why != NULL ? why : err.msg)));
    } else if (c->state == CAPTURE_READY) {
        http_reply_json(req, 200, capture_json(c));
    } else {
        start_response(c, req);
        capture_confirm(c);
    }
}

int backup_capture_directory(struct node_backup *b, const char *capture_id, const char *name,
                             struct capture_directory *out, struct sw_err *err)
{
    const struct capture *c = find_readable(b, capture_id, err);
    size_t i;

    if (c == NULL)
        return err->code;
    i = sw_strs_index(&c->names, name);
    if (i >= c->names.n || directory_of(c, i) == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "the capture has no copy of volume %s", name);
    out->path = directory_of(c, i);
    out->copies = local_copy_busy_files(c->copy, i);
    out->no_links = c->sources->v[i].bind != NULL && is_read_at_source(&c->sources->ways[i]);
    return 0;
}

void backup_capture_reader_gone(struct node_backup *b, const char *capture_id)
{
    struct sw_err ignored;
    struct capture *c = find_readable(b, capture_id, &ignored);

    if (c != NULL && c->state == CAPTURE_READING_PAUSED)
        capture_fail(c, "the transfer was interrupted during the pause");
}

static void on_export_closed(const struct http_request *req, void *arg)
{
    backup_capture_reader_gone(arg, http_arg(req, "capture"));
}

static int check_exists(const struct http_request *req, void *arg, struct sw_err *err)
{
    return find_readable(arg, http_arg(req, "capture"), err) != NULL ? 0 : err->code;
}

static void on_archive_ended(void *arg, const struct sw_err *failed)
{
    struct capture *c = arg;

    c->archive = NULL;
    if (failed != NULL)
        capture_fail(c, failed->msg);
}

static int export_archive(struct capture *c, size_t i, struct http_request *req, struct sw_err *err)
{
    const struct archive_export_options o = { .a = c->b->a,
                                              .command = c->sources->v[i].archive,
                                              .path = c->sources->v[i].path,
                                              .began_s = c->requested_s,
                                              .ended = on_archive_ended,
                                              .arg = c };

    archive_export_cancel(sw_steal(c->archive));
    return archive_export_start(&c->archive, req, &o, err);
}

static int export_volume(struct node_backup *b, struct http_request *req, struct sw_err *err)
{
    struct volume_export_source source = { .check = check_exists,
                                           .client_gone = on_export_closed,
                                           .arg = b };
    struct capture *c = find_readable(b, http_arg(req, "capture"), err);
    const char *name = http_arg(req, "name");
    struct capture_directory directory = { 0 };
    size_t i;

    if (c == NULL)
        return err->code;
    i = sw_strs_index(&c->names, name);
    if (i < c->names.n && c->sources->ways[i].way == WAY_ARCHIVE)
        return export_archive(c, i, req, err);
    if (backup_capture_directory(b, c->id, name, &directory, err) < 0)
        return err->code;
    source.path = directory.path;
    source.copies = directory.copies;
    source.no_links = directory.no_links;
    c->exported |= c->sources->ways[i].way == WAY_TWO_PASSES;
    volume_export_from(req, b->a, &source);
    return 0;
}

void backup_on_capture_export(struct http_request *req, void *arg)
{
    struct sw_err err;

    if (backup_check_policy(arg, req) && export_volume(arg, req, &err) < 0)
        http_reply_err(req, &err);
}

void backup_on_capture_delete(struct http_request *req, void *arg)
{
    const char *why = reason_for_drop(arg, http_arg(req, "capture"));
    struct sw_err ignored;
    struct capture *c = find_readable(arg, http_arg(req, "capture"), &ignored);

    if (c != NULL)
        capture_free(c);
    /* An export that was cut off could not give the reason. */
    if (why != NULL)
        http_reply_error(req, 409, "%s", why);
    else
        http_reply_empty(req, 204);
}

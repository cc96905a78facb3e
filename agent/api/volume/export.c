/* SPDX-License-Identifier: Apache-2.0
 * export.c - POST /volumes/{name}/export.
 *
 *   copy the volume, or pause its users -> stream the entries -> verify -> end-of-archive marker
 *
 * An export takes no lock. A volume is removed, replaced or moved by renaming its directory first, so
 * the entries are complete if the path still names the same directory at the end. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "agent/api/backup/writers.h"
#include "agent/api/volume/archive.h"
#include "agent/api/volume/export_copy.h"
#include "agent/api/volume/pause.h"
#include "agent/api/volume/users.h"
#include "agent/container/copy.h"
#include "agent/image/unpack/unpack.h"
#include "agent/volume/copy/local.h"
#include "common/base/alloc.h"
#include "common/io/timer.h"
#include "common/log/log.h"

#define WATCH_MS         1000
#define END_MARKER_BYTES 1024

struct export_job {
    struct http_request *req;
    const struct agent_api *a;
    const char *name; /* borrowed from @req */
    char *path;
    char *copies; /* or NULL */
    bool no_links;
    volume_transfer_check *check;                                   /* or NULL */
    void (*client_gone)(const struct http_request *req, void *arg); /* or NULL */
    void *check_arg;
    int dir;                    /* keeps the inode number of @path from being reused */
    struct volume_pause *pause; /* or NULL */
    struct export_copy *local;  /* or NULL; once it is complete, @path is its directory */
    struct sw_timer watch;      /* runs with @pause, @local or @check */
    unsigned stalled_ms;        /* since the client last accepted data */
    struct copy *copy;          /* NULL unless swarm-unpack runs */
    bool responding;
    bool blocked; /* the client's queue is full */
};

/* Every ending comes through here. @failed: NULL on success. */
static void export_end(struct export_job *x, const struct sw_err *failed)
{
    static const uint8_t marker[END_MARKER_BYTES];

    if (x->copy != NULL)
        copy_cancel(x->copy);
    volume_pause_free(x->pause);
    export_copy_free(x->local);
    if (failed == NULL) {
        (void)http_stream_write(x->req, marker, sizeof(marker));
        http_stream_end(x->req);
    } else if (x->responding) {
        log_warn("export failed volume=%s error=\"%s\"", x->name, failed->msg);
        http_abort(x->req);
    } else {
        http_reply_err(x->req, failed);
    }
    sw_timer_fini(&x->watch);
    sw_close_ptr(&x->dir);
    sw_free(x->path);
    sw_free(x->copies);
    sw_free(x);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    struct export_job *x = arg;
    struct sw_err err;

    if (x->client_gone != NULL)
        x->client_gone(req, x->check_arg);
    (void)sw_err_set(&err, SW_E_CANCELED, "the connection to the client was closed");
    export_end(x, &err);
}

static int verify(const struct export_job *x, struct sw_err *err)
{
    struct stat opened, now;

    if (fstat(x->dir, &opened) < 0 || stat(x->path, &now) < 0 || now.st_ino != opened.st_ino ||
        now.st_dev != opened.st_dev)
        return sw_err_set(err, SW_E_CONFLICT, "the volume was removed or replaced meanwhile");
    if (x->check != NULL)
        return x->check(x->req, x->check_arg, err);
    return x->pause != NULL ? volume_pause_check(x->pause, err) : 0;
}

/* A client that is suspended, or whose connection is silently lost, must not keep the users paused. */
static void on_watch(void *arg)
{
    struct export_job *x = arg;
    struct sw_err err;
    int r = verify(x, &err);

    if (x->blocked && x->pause != NULL && !volume_pause_is_empty(x->pause))
        x->stalled_ms += WATCH_MS;
    if (r == 0 && x->local != NULL) { /* the containers may come to need its space */
        const struct local_copy_room room = local_copy_room(x->path);

        if (room.available_bytes < room.reserve_bytes / 2)
            r = sw_err_set(&err, -ENOSPC, "the local copy was given up: the disk is almost full");
    }
    if (r == 0 && x->stalled_ms > HTTP_STALL_S * 1000)
        r = sw_err_set(&err, SW_E_DEADLINE, "the client has read nothing for %d s", HTTP_STALL_S);
    if (r < 0)
        export_end(x, &err);
    else
        sw_timer_start(&x->watch, WATCH_MS);
}

/* The status is sent with the first data, so that an early failure can be reported with its reason. */
static void on_data(void *arg, const void *p, size_t len)
{
    struct export_job *x = arg;

    if (!x->responding)
        http_stream_start(x->req, 200, "application/x-tar");
    x->responding = true;
    x->blocked = http_stream_write(x->req, p, len) > HTTP_STREAM_HIGH;
    if (x->blocked)
        copy_pause(x->copy, true);
}

static void on_drain(struct http_request *req, void *arg)
{
    struct export_job *x = arg;

    (void)req;
    x->blocked = false;
    x->stalled_ms = 0;
    copy_pause(x->copy, false);
}

static void on_copied(void *arg, const struct sw_err *failed)
{
    struct export_job *x = arg;
    struct sw_err err;

    x->copy = NULL;
    if (failed == NULL && !x->responding)
        (void)sw_err_set(&err, SW_E_INTERNAL, "the archive has no entry");
    else if (failed != NULL)
        (void)sw_err_set(&err, SW_E_INTERNAL, "%s", failed->msg);
    export_end(x, failed == NULL && x->responding && verify(x, &err) == 0 ? NULL : &err);
}

static int start_copy(struct export_job *x, struct sw_err *err)
{
    const struct copy_events events = { .data = on_data, .done = on_copied, .arg = x };
    const struct copy_options o = {
        .loop = x->a->loop,
        .unpackers = image_unpackers(x->a->images),
        .dir = -1,
        .root = -1,
        .volume = x->path,
        .name = x->copies,
        .flags = (x->no_links ? UNPACK_NO_LINKS : 0u) |
                 (http_query_bool(x->req, "compact", false) ? UNPACK_COMPACT : 0u)
    };

    return copy_start(&x->copy, &o, &events, err);
}

static void on_paused(void *arg, const struct sw_err *failed)
{
    struct export_job *x = arg;
    struct sw_err err;

    if (failed != NULL || start_copy(x, &err) < 0)
        export_end(x, failed != NULL ? failed : &err);
    else
        sw_timer_start(&x->watch, WATCH_MS);
}

static int open_dir(struct export_job *x, struct sw_err *err)
{
    sw_close_ptr(&x->dir);
    x->dir = open(x->path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    return x->dir < 0 ? sw_err_errno(err, errno, "open '%s'", x->path) : 0;
}

static void on_local_copy(void *arg, const char *dir, const struct sw_err *failed)
{
    struct export_job *x = arg;
    struct sw_err err;

    if (failed != NULL) {
        (void)sw_err_set(&err, SW_E_CONFLICT,
                         "cannot copy the volume as of one instant: %.110s; stop its writers, or "
                         "use --pause to pause them for the whole export",
                         failed->msg);
        export_end(x, &err);
        return;
    }
    sw_free(x->path);
    x->path = sw_strdup(dir);
    on_paused(x, open_dir(x, &err) < 0 ? &err : NULL);
}

/* Without a writer the volume is read in place, and the pause only shows whether one has started. */
static int start_consistent(struct export_job *x, struct sw_err *err)
{
    const struct volume *v = volume_find(x->a->volumes, x->name, VOLUME_FOR_FILES);
    const struct volume_info info = v != NULL ? v->driver->describe(v) : (struct volume_info){ 0 };
    SW_CLEANUP(writers_fini) struct writers all = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    struct export_copy_options o = { x->name, x->path, 0, on_local_copy, x };
    bool has_writer = v == NULL; /* an anonymous volume is in no list of mounts */

    sw_strs_add(&names, x->name);
    writers_find_for(x->a, &names, &all);
    if (writers_mode(&all, x->name, info.labels, info.n_labels) == SW_BACKUP_LIVE)
        return start_copy(x, err);
    for (size_t i = 0; i < all.n; i++)
        has_writer |=
            (all.v[i].running || all.v[i].should_run) && writer_has_any(&all.v[i], &names);
    o.pause_limit_ns = writers_pause_limit_ns(&all, &names);
    if (has_writer)
        x->local = export_copy_start(x->a, &o);
    else
        x->pause = volume_pause_writers(x->a, &names, on_paused, x);
    return 0;
}

static int start(struct export_job *x, struct sw_err *err)
{
    const bool is_volume = x->path == NULL;

    if ((is_volume && volume_find_files(x->a, x->name, &x->path, err) < 0) || open_dir(x, err) < 0)
        return err->code;
    sw_timer_init(&x->watch, x->a->loop, on_watch, x);
    if (x->check != NULL)
        sw_timer_start(&x->watch, WATCH_MS);
    if (is_volume && http_query(x->req, "pause") == NULL)
        return start_consistent(x, err);
    if (!is_volume || !http_query_bool(x->req, "pause", false))
        return start_copy(x, err);
    x->pause = volume_pause_start(x->a, x->name, on_paused, x);
    return 0;
}

void volume_export_from(struct http_request *req, const struct agent_api *a,
                        const struct volume_export_source *source)
{
    struct export_job *x = sw_calloc(1, sizeof(*x));
    struct sw_err err;

    *x = (struct export_job){ .req = req,
                              .a = a,
                              .path = source->path != NULL ? sw_strdup(source->path) : NULL,
                              .copies = source->copies != NULL ? sw_strdup(source->copies) : NULL,
                              .no_links = source->no_links,
                              .check = source->check,
                              .client_gone = source->client_gone,
                              .check_arg = source->arg,
                              .name = http_arg(req, "name"),
                              .dir = -1 };
    if (start(x, &err) < 0) {
        export_end(x, &err);
        return;
    }
    http_on_close(req, on_client_gone, x);
    http_on_drain(req, on_drain, x);
}

void volume_on_export(struct http_request *req, void *arg)
{
    volume_export_from(req, arg, &(struct volume_export_source){ 0 });
}

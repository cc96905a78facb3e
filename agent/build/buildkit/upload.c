/* SPDX-License-Identifier: Apache-2.0
 * upload.c - pipes the client's tarball to swarm-unpack; swarmd itself never parses it. */
#include "agent/build/buildkit/upload.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "agent/build/buildkit/filesync/files_kept.h"
#include "agent/build/buildkit/session.h"
#include "agent/container/copy.h"
#include "common/base/alloc.h"
#include "common/grpc/field.h"
#include "common/grpc/grpc.h"
#include "common/io/file.h"

#define HOST       "buildkit-session"
#define QUEUE_HIGH ((size_t)1 << 20)

struct upload {
    const struct upload_events *events;
    void *arg;
    struct files_kept *kept;
    struct grpc_call *call; /* NULL once the call has ended */
    struct copy *copy;      /* NULL once the extraction has ended */
    char *dir;
    uint64_t bytes;
};

static void stop(struct upload *u)
{
    if (u->call != NULL)
        grpc_cancel(u->call);
    if (u->copy != NULL)
        copy_cancel(u->copy);
    u->call = NULL;
    u->copy = NULL;
}

void upload_end(struct upload *u)
{
    if (u == NULL)
        return;
    stop(u);
    files_kept_remove_tmpdir(u->kept, u->dir);
    sw_free(u);
}

static void on_message(void *arg, const void *p, size_t len)
{
    struct upload *u = arg;
    struct field f = { 0 };

    if (u->copy == NULL || field_find(p, len, 1, &f) <= 0 || f.p == NULL)
        return;
    u->bytes += f.len;
    if (copy_write(u->copy, f.p, f.len) > QUEUE_HIGH)
        grpc_pause(u->call, true);
    if (u->events->progress != NULL)
        u->events->progress(u->arg, u->bytes);
}

static void on_end(void *arg, int status, const char *text)
{
    struct upload *u = arg;
    struct sw_err err;

    u->call = NULL;
    if (u->copy == NULL)
        return;
    if (status == GRPC_OK) {
        copy_write_end(u->copy);
        return;
    }
    stop(u);
    (void)grpc_failure(status, text, "the client did not send the whole build context", &err);
    u->events->done(u->arg, NULL, &err);
}

static void on_drained(void *arg)
{
    const struct upload *u = arg;

    if (u->call != NULL)
        grpc_pause(u->call, false);
}

/* The stream may continue after the end of the archive, so the call is canceled, not awaited. */
static void on_copied(void *arg, const struct sw_err *err)
{
    struct upload *u = arg;

    u->copy = NULL;
    stop(u);
    u->events->done(u->arg, err == NULL ? u->dir : NULL, err);
}

static int start_copy(struct upload *u, const struct upload_options *o, struct sw_err *err)
{
    const struct copy_events ev = { .drained = on_drained, .done = on_copied, .arg = u };
    struct copy_options c = { .loop = files_kept_loop(o->kept),
                              .unpackers = o->unpackers,
                              .in = true };

    if (sw_dir_make(u->dir, 0755, err) < 0)
        return err->code;
    c.dir = open(u->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    c.root = open(u->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (c.dir >= 0 && c.root >= 0)
        return copy_start(&u->copy, &c, &ev, err);
    sw_close_ptr(&c.dir);
    sw_close_ptr(&c.root);
    return sw_err_errno(err, errno, "open %s", u->dir);
}

static int start_call(struct upload *u, struct session *s, const struct upload_options *o,
                      struct sw_err *err)
{
    static const struct grpc_events events = { .message = on_message, .end = on_end };
    const char *path = o->url + strlen("http://" HOST);
    const struct grpc_meta meta[] = { { "urlpath", path, strlen(path) },
                                      { "urlhost", HOST, strlen(HOST) } };
    struct grpc *g = session_grpc(s);

    return g != NULL
               ? grpc_call_new(&u->call, g, "/moby.upload.v1.Upload/Pull", meta, 2, &events, u, err)
               : sw_err_set(err, SW_E_UNAVAILABLE, "the client is gone");
}

int upload_start(struct upload **out, struct session *s, const struct upload_options *o,
                 const struct upload_events *events, void *arg, struct sw_err *err)
{
    struct upload *u = sw_calloc(1, sizeof(*u));
    int r;

    u->kept = o->kept;
    u->events = events;
    u->arg = arg;
    u->dir = files_kept_tmpdir(o->kept, "upload");
    r = start_copy(u, o, err);
    if (r == 0)
        r = start_call(u, s, o, err);
    if (r < 0) {
        upload_end(u);
        return r;
    }
    *out = u;
    return 0;
}

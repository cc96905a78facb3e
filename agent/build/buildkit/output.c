/* SPDX-License-Identifier: Apache-2.0
 * output.c - the sending side of FileSend/DiffCopy.
 *
 * A worker thread first mounts the image's layers. For a tar, swarm-unpack then writes the archive
 * and the loop forwards it. For a directory, the worker fills one buffer of packets after another,
 * as long as there is more to send and the client keeps up. The export is complete only when the
 * client ends the call, because only then has it written all files. */
#include "agent/build/buildkit/output.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include <uv.h>

#include "agent/build/buildkit/filesync/files_kept.h"
#include "agent/build/buildkit/output_tree.h"
#include "agent/build/buildkit/session.h"
#include "agent/build/copy/copy_step.h"
#include "agent/container/copy.h"
#include "agent/image/image.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/strs.h"
#include "common/grpc/field.h"
#include "common/grpc/grpc.h"
#include "common/grpc/packet.h"
#include "common/io/work.h"

struct output {
    const struct output_events *events;
    void *arg;
    struct files_kept *kept;
    struct unpackers *unpackers; /* image_unpackers() */
    bool tar;
    char *dir;
    struct grpc_call *call; /* NULL once the call has ended */
    bool full;              /* flow control: the send buffer is full */
    bool more;              /* the worker may have more packets */
    bool sent;              /* everything has been sent */
    bool canceled;          /* also set when done() is reported */
    uint64_t bytes;
    struct copy *copy;
    struct sw_buf asked; /* IDs of the files that the client has requested */

    bool working; /* while set, the following fields belong to the worker */
    struct image_config *image;
    int root; /* overlay mount of the image's layers, or -1 */
    struct output_tree *tree;
    struct sw_buf out, wanted;
    bool tree_more;
    int result;
    struct sw_err err;
};

static void advance(struct output *o);

/* ---- on the thread --------------------------------------------------------------------------- */

static int fill(struct output *o, struct sw_err *err)
{
    const struct sw_strs layers = { .v = o->image->lower, .n = o->image->n_lower };
    uint32_t id;
    int r = 0;

    if (o->root < 0)
        o->root = copy_step_open_layers(o->dir, &layers, "upper", err);
    if (o->root < 0 || o->tar)
        return SW_MIN(o->root, 0);
    if (o->tree == NULL)
        r = output_tree_open(&o->tree, o->root, err);
    for (size_t at = 0; r == 0 && at < o->wanted.len; at += sizeof(id)) {
        memcpy(&id, o->wanted.data + at, sizeof(id));
        output_tree_ask(o->tree, id);
    }
    return r == 0 ? output_tree_fill(o->tree, &o->out, &o->tree_more, err) : r;
}

static void on_work(void *arg)
{
    struct output *o = arg;

    o->result = fill(o, &o->err);
}

/* ---- completion ------------------------------------------------------------------------------ */

static void output_free(struct output *o)
{
    output_tree_free(o->tree);
    sw_close_ptr(&o->root); /* unmounts */
    files_kept_remove_tmpdir(o->kept, o->dir);
    image_config_free(o->image);
    sw_buf_fini(&o->asked);
    sw_buf_fini(&o->wanted);
    sw_buf_fini(&o->out);
    sw_free(o);
}

void output_cancel(struct output *o)
{
    if (o == NULL)
        return;
    o->canceled = true;
    if (o->call != NULL)
        grpc_cancel(o->call);
    if (o->copy != NULL)
        copy_cancel(o->copy);
    o->call = NULL;
    o->copy = NULL;
    if (!o->working)
        output_free(o);
}

static void finish(struct output *o, const struct sw_err *err)
{
    const struct output_events *events = o->events;
    void *arg = o->arg;
    const struct sw_err copy = err != NULL ? *err : (struct sw_err){ 0 };

    output_cancel(o);
    events->done(arg, err != NULL ? &copy : NULL);
}

static void report_progress(const struct output *o)
{
    if (o->events->progress != NULL)
        o->events->progress(o->arg, o->bytes);
}

/* ---- exporting a directory ------------------------------------------------------------------- */

static void send_packets(struct output *o)
{
    const void *p = NULL;
    size_t len = 0;
    size_t at = 0;

    while (o->call != NULL && packet_next(&o->out, &at, &p, &len)) {
        o->full = grpc_send(o->call, p, len) > GRPC_HIGH;
        o->bytes += len;
    }
    sw_buf_clear(&o->out);
    report_progress(o);
}

static void send_fin(struct output *o)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    packet_put(&b, PACKET_FIN, 0, NULL, 0);
    (void)grpc_send(o->call, b.data, b.len);
    grpc_send_end(o->call);
    o->sent = true;
}

static void on_packet(struct output *o, const void *bytes, size_t len)
{
    struct packet p;
    struct sw_err err;

    if (!packet_read(bytes, len, &p)) {
        (void)sw_err_set(&err, SW_E_PROTOCOL, "the client sent a malformed file transfer packet");
        finish(o, &err);
    } else if (p.type == PACKET_ERR) {
        (void)sw_err_set(&err, SW_E_INVALID, "%.*s", (int)SW_MIN(p.len, (size_t)400),
                         p.len > 0 ? (const char *)p.data : "the client has failed");
        finish(o, &err);
    } else if (p.type == PACKET_FIN && !o->sent) {
        send_fin(o);
    } else if (p.type == PACKET_REQ) {
        sw_buf_add(&o->asked, &p.id, sizeof(p.id));
        advance(o);
    }
}

/* ---- exporting a tar ------------------------------------------------------------------------- */

static void on_data(void *arg, const void *p, size_t len)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct output *o = arg;

    field_put(&b, 1, p, len);
    o->bytes += len;
    if (sw_buf_failed(&b)) {
        (void)sw_err_set(&o->err, -ENOMEM, "send an image's files");
        finish(o, &o->err);
        return;
    }
    if (o->call != NULL && grpc_send(o->call, b.data, b.len) > GRPC_HIGH) {
        o->full = true;
        copy_pause(o->copy, true);
    }
    report_progress(o);
}

static void on_packed(void *arg, const struct sw_err *err)
{
    struct output *o = arg;

    o->copy = NULL;
    if (err != NULL) {
        finish(o, err);
        return;
    }
    o->sent = true;
    if (o->call != NULL)
        grpc_send_end(o->call);
}

static int start_tar(struct output *o, struct sw_err *err)
{
    const struct copy_events ev = { .data = on_data, .done = on_packed, .arg = o };
    const struct copy_options c = { .loop = files_kept_loop(o->kept),
                                    .unpackers = o->unpackers,
                                    .dir = fcntl(o->root, F_DUPFD_CLOEXEC, 3),
                                    .root = -1 };

    return c.dir < 0 ? sw_err_errno(err, errno, "read an image's files")
                     : copy_start(&o->copy, &c, &ev, err);
}

/* ---- on the loop ----------------------------------------------------------------------------- */

static void on_worked(void *arg)
{
    struct output *o = arg;

    o->working = false;
    if (o->canceled) {
        output_free(o);
        return;
    }
    if (o->result == 0 && o->tar)
        o->result = start_tar(o, &o->err);
    if (o->result < 0) {
        finish(o, &o->err);
    } else if (!o->tar) {
        o->more = o->tree_more;
        send_packets(o);
        advance(o);
    }
}

static void advance(struct output *o)
{
    const struct sw_buf before = o->wanted;

    if (o->working || o->full || (!o->more && o->asked.len == 0))
        return;
    o->wanted = o->asked;
    o->asked = before;
    sw_buf_clear(&o->asked);
    o->working = true;
    sw_work_queue(files_kept_loop(o->kept), SW_WORK_BULK, on_work, on_worked, o);
}

static void on_message(void *arg, const void *p, size_t len)
{
    struct output *o = arg;

    if (!o->tar)
        on_packet(o, p, len);
}

static void on_drained(void *arg)
{
    struct output *o = arg;

    o->full = false;
    if (o->copy != NULL)
        copy_pause(o->copy, false);
    if (!o->tar)
        advance(o);
}

static void on_end(void *arg, int status, const char *text)
{
    struct output *o = arg;
    struct sw_err err;

    o->call = NULL;
    if (status == GRPC_OK && o->sent) {
        finish(o, NULL);
        return;
    }
    (void)grpc_failure(status, text, "the client did not receive all files", &err);
    finish(o, &err);
}

/* ---- starting an export ---------------------------------------------------------------------- */

/* Clients that support several exporters address them by index; there is only exporter 0. */
static int start_call(struct output *o, struct session *s, struct sw_err *err)
{
    static const struct grpc_events events = { on_message, NULL, on_drained, on_end };
    static const struct grpc_meta first = { "buildkit-attachable-exporter-id", "0", 1 };
    struct grpc *g = session_grpc(s);

    return g != NULL ? grpc_call_new(&o->call, g, "/moby.filesync.v1.FileSend/DiffCopy", &first, 1,
                                     &events, o, err)
                     : sw_err_set(err, SW_E_UNAVAILABLE, "the client is gone");
}

int output_start(struct output **out, struct session *s, const struct output_options *options,
                 const struct output_events *events, void *arg, struct sw_err *err)
{
    struct output *o = sw_calloc(1, sizeof(*o));
    int r;

    o->root = -1;
    o->kept = options->kept;
    o->unpackers = image_unpackers(options->images);
    o->tar = options->tar;
    o->events = events;
    o->arg = arg;
    o->dir = files_kept_tmpdir(o->kept, "output");
    r = image_resolve(options->images, options->image, &o->image, err);
    if (r == 0)
        r = start_call(o, s, err);
    if (r < 0) {
        output_free(o);
        return r;
    }
    o->more = true;
    advance(o);
    *out = o;
    return 0;
}

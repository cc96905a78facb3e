/* SPDX-License-Identifier: Apache-2.0
 * files.c - one DiffCopy transfer: packets arrive on the loop, and a worker thread writes the
 * files.
 *
 * Packets that arrive while the worker is busy form its next batch. A batch yields the file
 * requests to send to the client. Thus neither side waits for the other, and many small files need
 * few batches. There is no lock: @tree and @batch belong to the worker while @working is set.
 *
 *   RECEIVING --all files written--> COMPLETE --files_end()--> freed
 *        \--error or files_end()--> ABORTING (complete files stay cached) --> freed */
#include "agent/build/buildkit/filesync/files.h"

#include <errno.h>
#include <string.h>

#include <uv.h>

#include "agent/build/buildkit/filesync/files_kept.h"
#include "agent/build/buildkit/filesync/files_tree.h"
#include "agent/build/buildkit/session.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/crypto/secret.h"
#include "common/grpc/field.h"
#include "common/grpc/grpc.h"
#include "common/grpc/packet.h"
#include "common/io/timer.h"
#include "common/io/work.h"
#include "common/project/chunks.h"

#define METHOD        "/moby.filesync.v1.FileSync/DiffCopy"
#define MALFORMED     "the client sent a malformed file transfer packet"
#define QUEUE_HIGH    ((size_t)8 << 20)
#define WAIT_MS       30000 /* for another transfer of the same files, whose client may hang */
#define DEFAULT_BYTES ((uint64_t)64 << 30)

struct files {
    const struct files_events *events;
    void *arg;
    uv_loop_t *loop;
    struct grpc_call *call; /* NULL once the call has ended */
    struct sw_err call_err; /* why the call ended early */
    struct kept *kept;
    struct sw_timer wait; /* ends kept->waits */
    uint64_t max_bytes, got_bytes;
    struct sw_buf in; /* packets */
    bool paused;
    bool reported;     /* done() was called */
    bool ended;        /* files_end() was called */
    bool received_all; /* all files have been written */

    bool working;
    struct files_tree *tree;
    uint32_t listed;
    struct {
        struct sw_buf in, out;
        struct sw_err err;
        int result;
        bool complete, give_up;
    } batch;
};

static void advance(struct files *f);

/* ---- on the thread --------------------------------------------------------------------------- */

static int take_stat(struct files *f, const struct packet *p, struct sw_err *err)
{
    struct packet_stat s;
    const char *wrong;
    bool ask = false;

    if (p->stat == NULL)
        return files_tree_end(f->tree, err);
    wrong = packet_stat(p->stat, p->stat_len, &s);
    if (wrong != NULL)
        return sw_err_set(err, SW_E_INVALID, "the client's list of files: \"%.*s\": %s",
                          (int)SW_MIN(s.path_len, (size_t)300), s.path, wrong);
    if (files_tree_add(f->tree, &s, &ask, err) < 0)
        return err->code;
    if (ask) {
        const size_t begun = packet_begin(&f->batch.out);

        packet_put(&f->batch.out, PACKET_REQ, f->listed, NULL, 0);
        packet_end(&f->batch.out, begun);
    }
    f->listed++;
    return 0;
}

static int take_packet(struct files *f, const struct packet *p, struct sw_err *err)
{
    switch (p->type) {
    case PACKET_STAT:
        return take_stat(f, p, err);
    case PACKET_DATA:
        return files_tree_data(f->tree, p->id, p->data, p->len, err);
    case PACKET_ERR:
        return sw_err_set(err, SW_E_INVALID, "%.*s", (int)SW_MIN(p->len, (size_t)400),
                          p->len > 0 ? (const char *)p->data : "");
    default:
        return 0;
    }
}

static int take_chunk(struct files *f, const uint8_t *at, const uint8_t *end, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf packets = SW_BUF_INIT;
    struct field each;
    struct packet p;
    int r;

    if (sw_chunk_expand(&at, end, &packets, err) < 0)
        return err->code;
    if (at != end)
        return sw_err_set(err, SW_E_PROTOCOL, MALFORMED);
    at = packets.data;
    while ((r = field_next(&at, packets.data + packets.len, &each)) != 0) {
        if (r < 0 || each.p == NULL || !packet_read(each.p, each.len, &p) || p.chunk != NULL)
            return sw_err_set(err, SW_E_PROTOCOL, MALFORMED);
        if (take_packet(f, &p, err) < 0)
            return err->code;
    }
    return 0;
}

static int take_message(struct files *f, const void *bytes, size_t len, struct sw_err *err)
{
    struct packet p;

    if (!packet_read(bytes, len, &p))
        return sw_err_set(err, SW_E_PROTOCOL, MALFORMED);
    return p.chunk != NULL ? take_chunk(f, p.chunk, p.chunk + p.chunk_len, err)
                           : take_packet(f, &p, err);
}

static int take_batch(struct files *f, struct sw_err *err)
{
    const struct files_tree_options o = { .dir = f->kept->dir,
                                          .like = f->kept->like != NULL ? f->kept->like->dir : NULL,
                                          .max_bytes = f->max_bytes };
    const void *p = NULL;
    size_t len = 0;
    size_t at = 0;
    int r = 0;

    if (f->tree == NULL)
        r = files_tree_open(&f->tree, &o, err);
    while (r == 0 && packet_next(&f->batch.in, &at, &p, &len))
        r = take_message(f, p, len, err);
    if (r == 0 && sw_buf_failed(&f->batch.out))
        r = sw_err_set(err, -ENOMEM, "ask a client for files");
    if (r < 0 || files_tree_waits(f->tree))
        return r;
    f->batch.complete = true;
    return files_tree_finish(f->tree, err);
}

static void on_work(void *arg)
{
    struct files *f = arg;

    f->batch.result = f->batch.give_up ? files_tree_give_up(f->tree, &f->batch.err)
                                       : take_batch(f, &f->batch.err);
}

/* ---- cleanup --------------------------------------------------------------------------------- */

static void files_free(struct files *f)
{
    sw_timer_fini(&f->wait);
    files_tree_free(f->tree);
    sw_buf_fini(&f->in);
    sw_buf_fini(&f->batch.in);
    sw_buf_fini(&f->batch.out);
    sw_free(f);
}

static void cancel_call(struct files *f)
{
    if (f->call != NULL)
        grpc_cancel(f->call);
    f->call = NULL;
}

static void fail(struct files *f, const struct sw_err *err)
{
    const struct sw_err copy = *err;

    cancel_call(f);
    f->reported = true;
    f->events->done(f->arg, NULL, &copy);
}

static void start_work(struct files *f);

/* Releases the transfer; the worker must be idle. An incomplete directory first needs one more run
 * of the worker to write its list, unless a disk error (a negative errno) has left its state
 * unknown. */
static void release(struct files *f)
{
    const bool disk_failed = f->batch.result < 0 && f->batch.result > SW_E_INVALID;

    if (!f->received_all && !f->batch.give_up && f->tree != NULL && !disk_failed) {
        f->batch.give_up = true;
        start_work(f);
        return;
    }
    files_kept_release(f->kept, f->received_all || f->batch.result == 0);
    files_free(f);
}

void files_end(struct files *f)
{
    if (f == NULL)
        return;
    f->ended = true;
    cancel_call(f);
    if (!f->working)
        release(f);
}

/* ---- on the loop ----------------------------------------------------------------------------- */

static void send_requests(struct files *f)
{
    const void *p = NULL;
    size_t len = 0;
    size_t at = 0;

    while (f->call != NULL && packet_next(&f->batch.out, &at, &p, &len))
        (void)grpc_send(f->call, p, len);
    sw_buf_clear(&f->batch.out);
}

static void complete(struct files *f)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/files", f->kept->dir);

    packet_put(&b, PACKET_FIN, 0, NULL, 0);
    if (f->call != NULL)
        (void)grpc_send(f->call, b.data, b.len); /* the client ends the call */
    files_tree_free(f->tree);
    f->tree = NULL;
    sw_buf_fini(&f->in);
    sw_buf_fini(&f->batch.in);
    files_kept_mark_complete(f->kept);
    f->received_all = true;
    f->reported = true;
    f->events->done(f->arg, dir, NULL);
}

static void on_worked(void *arg)
{
    struct files *f = arg;

    f->working = false;
    if (f->ended) {
        release(f);
        return;
    }
    if (f->batch.result < 0) {
        fail(f, &f->batch.err);
        return;
    }
    send_requests(f);
    if (f->events->progress != NULL)
        f->events->progress(f->arg, f->got_bytes);
    if (f->batch.complete)
        complete(f);
    else
        advance(f);
}

static void start_work(struct files *f)
{
    f->working = true;
    sw_work_queue(f->loop, SW_WORK_BULK, on_work, on_worked, f);
}

static void next_batch(struct files *f)
{
    const struct sw_buf before = f->batch.in;

    f->batch.in = f->in;
    f->in = before;
    sw_buf_clear(&f->in);
    start_work(f);
    if (f->paused && f->call != NULL)
        grpc_pause(f->call, false);
    f->paused = false;
}

static void advance(struct files *f)
{
    if (sw_buf_failed(&f->in))
        (void)sw_err_set(&f->call_err, -ENOMEM, "receive the build context");
    else if (f->in.len > 0 && !f->kept->waits)
        next_batch(f);
    if (!f->working && f->call_err.code < 0)
        fail(f, &f->call_err);
}

static void on_waited(void *arg)
{
    struct files *f = arg;

    files_kept_end_wait(f->kept);
    if (!f->working && !f->reported)
        advance(f);
}

static void on_message(void *arg, const void *p, size_t n)
{
    struct files *f = arg;
    size_t begun;

    if (f->reported)
        return;
    f->got_bytes += n;
    begun = packet_begin(&f->in);
    sw_buf_add(&f->in, p, n);
    packet_end(&f->in, begun);
    if (!f->paused && f->in.len > QUEUE_HIGH) {
        f->paused = true;
        grpc_pause(f->call, true);
    }
    if (!f->working)
        advance(f);
}

static void on_end(void *arg, int status, const char *text)
{
    struct files *f = arg;

    f->call = NULL;
    if (f->reported)
        return;
    (void)grpc_failure(status, text, "the client did not send all of its files", &f->call_err);
    if (!f->working)
        advance(f);
}

/* ---- starting a transfer --------------------------------------------------------------------- */

static void hash_hex(const struct sw_buf *b, char out[FILES_KEY_CHARS + 1])
{
    uint8_t sum[SW_SHA256_BYTES];

    sw_sha256(b->data, b->len, sum);
    sw_hex(sum, FILES_KEY_CHARS / 2, out);
}

/* The first half of the cache key identifies the directory, the second half the filters. */
static void make_key(const struct session *s, const struct files_options *o,
                     char key[2 * FILES_KEY_CHARS + 1])
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    const char *shared = o->key != NULL ? o->key : session_shared_key(s);

    sw_buf_add(&b, shared, strlen(shared) + 1);
    sw_buf_add(&b, o->name, strlen(o->name) + 1);
    if (sw_buf_failed(&b))
        sw_out_of_memory();
    hash_hex(&b, key);
    for (size_t i = 0; i < o->follow.n; i++)
        sw_buf_add(&b, o->follow.v[i], strlen(o->follow.v[i]) + 1);
    sw_buf_putc(&b, '\0');
    for (size_t i = 0; i < o->exclude.n; i++)
        sw_buf_add(&b, o->exclude.v[i], strlen(o->exclude.v[i]) + 1);
    if (sw_buf_failed(&b))
        sw_out_of_memory();
    hash_hex(&b, key + FILES_KEY_CHARS);
}

static size_t add_meta(struct grpc_meta *v, const char *key, const struct sw_strs *values)
{
    for (size_t i = 0; i < values->n; i++)
        v[i] = (struct grpc_meta){ key, values->v[i], strlen(values->v[i]) };
    return values->n;
}

static int start_call(struct files *f, struct session *s, const struct files_options *o,
                      struct sw_err *err)
{
    static const struct grpc_events events = { .message = on_message, .end = on_end };
    struct grpc *g = session_grpc(s);
    SW_CLEANUP(sw_free_ptr)
    struct grpc_meta *meta = sw_calloc(2 + o->follow.n + o->exclude.n, sizeof(*meta));
    size_t n = 0;

    if (g == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the client is gone");
    meta[n++] = (struct grpc_meta){ "dir-name", o->name, strlen(o->name) };
    meta[n++] = (struct grpc_meta){ PACKET_META_CHUNKS, "1", 1 };
    n += add_meta(meta + n, "followpaths", &o->follow);
    n += add_meta(meta + n, "exclude-patterns", &o->exclude);
    return grpc_call_new(&f->call, g, METHOD, meta, n, &events, f, err);
}

int files_start(struct files **out, struct files_kept *kept, struct session *s,
                const struct files_options *o, const struct files_events *events, void *arg,
                struct sw_err *err)
{
    struct files *f = sw_calloc(1, sizeof(*f));
    char key[2 * FILES_KEY_CHARS + 1];

    f->events = events;
    f->arg = arg;
    f->loop = files_kept_loop(kept);
    f->max_bytes = o->max_bytes != 0 ? o->max_bytes : DEFAULT_BYTES;
    make_key(s, o, key);
    sw_timer_init(&f->wait, f->loop, on_waited, f);
    f->kept = files_kept_take(kept, key, &f->wait);
    if (f->kept->waits)
        sw_timer_start(&f->wait, WAIT_MS);
    if (start_call(f, s, o, err) < 0) {
        files_kept_release(f->kept, true);
        files_free(f);
        return err->code;
    }
    *out = f;
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0
 * offer_files.c - send a directory to the daemon (FileSync/DiffCopy).
 *
 * The client sends the metadata of every entry, the daemon requests the entries it lacks by index,
 * and the client sends their contents. Both sides finish with FIN. The directory "dockerfile" is
 * virtual: it holds the Dockerfile and its ignore file from memory.
 * Source: tonistiigi/fsutil send.go. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/buildkit/listing.h"
#include "cli/buildkit/offer.h"
#include "cli/client/digest.h"
#include "cli/client/url.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/crypto/secret.h"
#include "common/grpc/field.h"
#include "common/grpc/packet.h"
#include "common/project/chunks.h"

#define FIELD_HEADER_MAX 4 /* bytes before a packet in a chunk */
#define PLAIN_CHUNKS     16 /* after one that has hardly shrunk, because zlib would limit a fast link */

struct sending {
    struct offer *offer;
    struct grpc_call *call;
    const char *root; /* NULL for the virtual "dockerfile" directory */
    struct strv paths;
    const void **sums;   /* the digest that was listed for each path, or NULL */
    size_t listed;       /* entries sent; paths.n + 1 once the end marker is sent too */
    uint32_t *requested; /* queue of requested indexes, with capacity paths.n */
    size_t n_requested, n_sent;
    int file;                 /* open file of asked[n_sent], or -1 */
    struct sw_sha256 content; /* of what was read from @file */
    struct sw_sha256 listing; /* of the entries sent */
    bool is_ignore_file;      /* only .dockerignore is requested, which shows in the next listing */
    bool full;                /* the send buffer is full; wait for on_drained() */
    bool compresses;
    struct sw_buf chunk; /* packets that wait for compression */
    unsigned plain_left; /* of PLAIN_CHUNKS */
};

static void sending_free(struct sending *s)
{
    sw_close_ptr(&s->file);
    strv_fini(&s->paths);
    sw_buf_fini(&s->chunk);
    sw_free(s->sums);
    sw_free(s->requested);
    sw_free(s);
}

static void finish(struct sending *s, int status)
{
    grpc_end(s->call, status, s->offer->failed.msg, NULL, 0);
    sending_free(s);
}

static void send_now(struct sending *s, const void *p, size_t n)
{
    s->full = grpc_send(s->call, p, n) > GRPC_HIGH;
}

static void send_chunk(struct sending *s)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf stream = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf m = SW_BUF_INIT;
    const uint8_t *at = s->chunk.data;
    struct field each;

    if (s->chunk.len == 0)
        return;
    if (s->plain_left > 0) {
        s->plain_left--;
        while (field_next(&at, s->chunk.data + s->chunk.len, &each) > 0)
            send_now(s, each.p, each.len);
    } else {
        sw_chunk_compress_fast(s->chunk.data, s->chunk.len, &stream);
        field_put(&m, PACKET_FIELD_CHUNK, stream.data, stream.len);
        if (sw_buf_failed(&stream) || sw_buf_failed(&m))
            sw_out_of_memory();
        if (s->chunk.len > OFFER_PIECE && stream.len > s->chunk.len / 10 * 9)
            s->plain_left = PLAIN_CHUNKS;
        send_now(s, m.data, m.len);
    }
    sw_buf_clear(&s->chunk);
}

/* The empty message that ends the list cannot be a field. */
static void send_message(struct sending *s, const struct sw_buf *m)
{
    const bool fits =
        s->compresses && m->len > 0 && m->len + FIELD_HEADER_MAX <= SW_CHUNK_BYTES_MAX;

    if (!fits || s->chunk.len + m->len + FIELD_HEADER_MAX > SW_CHUNK_BYTES_MAX)
        send_chunk(s);
    if (fits)
        field_put(&s->chunk, 1, m->data, m->len);
    else
        send_now(s, sw_buf_str(m), m->len);
    if (sw_buf_failed(&s->chunk))
        sw_out_of_memory();
}

static void send_packet(struct sending *s, enum packet_type type, uint32_t id, const void *p,
                        size_t n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf m = SW_BUF_INIT;

    packet_put(&m, type, id, p, n);
    send_message(s, &m);
}

static const struct sw_buf *text_of(const struct sending *s, size_t id)
{
    return id == 0 ? &s->offer->request->dockerfile : &s->offer->request->ignore;
}

/* ---- metadata -------------------------------------------------------------------------------- */

static void note_sent(struct sending *s)
{
    const struct solve_request *o = s->offer->request;
    SW_CLEANUP(sw_free_ptr)
    char *digest = s->root != NULL ? listing_digest_end(&s->listing)
                                   : digest_hex_of(sw_buf_str(&o->dockerfile), o->dockerfile.len);

    if (!s->is_ignore_file)
        json_object_set_new(o->sent, digest, json_true());
}

static int list_next(struct sending *s, struct sw_err *err)
{
    struct listing_entry e;
    uint8_t sum[SW_SHA256_BYTES];
    size_t id = s->listed++;
    SW_CLEANUP(sw_buf_fini) struct sw_buf entry = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf m = SW_BUF_INIT;

    if (id == s->paths.n) {
        note_sent(s);
        send_packet(s, PACKET_STAT, 0, NULL, 0);
        return 0;
    }
    if (s->root == NULL) {
        const struct sw_buf *text = text_of(s, id);

        sw_sha256(sw_buf_str(text), text->len, sum);
        e.stat = (struct packet_stat){ .path = s->paths.v[id],
                                       .path_len = strlen(s->paths.v[id]),
                                       .mode = S_IFREG | 0644,
                                       .size = text->len,
                                       .mtime_ns = sw_now_ns(),
                                       .sum = sum };
    } else {
        if (listing_read(s->root, s->paths.v[id], s->offer->request->sums, &e, err) < 0)
            return err->code;
        s->sums[id] = e.stat.sum;
    }
    listing_digest_add(&s->listing, &e.stat);
    packet_put_stat(&entry, &e.stat);
    field_put(&m, 2, entry.data, entry.len);
    send_message(s, &m);
    return 0;
}

/* ---- contents -------------------------------------------------------------------------------- */

static void send_text(struct sending *s)
{
    uint32_t id = s->requested[s->n_sent++];
    const struct sw_buf *text = text_of(s, id);

    for (size_t at = 0; at < text->len; at += OFFER_PIECE)
        send_packet(s, PACKET_DATA, id, text->data + at,
                    SW_MIN(text->len - at, (size_t)OFFER_PIECE));
    send_packet(s, PACKET_DATA, id, NULL, 0);
}

static int send_piece(struct sending *s, struct sw_err *err)
{
    uint32_t id = s->requested[s->n_sent];
    SW_CLEANUP(sw_free_ptr) char *path = cli_printf("%s/%s", s->root, s->paths.v[id]);
    uint8_t sum[SW_SHA256_BYTES];
    char block[OFFER_PIECE];
    ssize_t n;

    if (s->file < 0) {
        sw_sha256_init(&s->content);
        s->file = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    }
    n = s->file < 0 ? -1 : read(s->file, block, sizeof(block));
    if (n < 0)
        return sw_err_errno(err, errno, "read %s", path);
    sw_sha256_add(&s->content, block, (size_t)n);
    if (n == 0) { /* without the empty packet that ends it, the daemon does not keep the file */
        sw_sha256_final(&s->content, sum);
        if (s->sums[id] != NULL && memcmp(s->sums[id], sum, PACKET_SUM_BYTES) != 0)
            return sw_err_set(err, SW_E_CONFLICT, "%s changed while it was sent", path);
        (void)close(s->file);
        s->file = -1;
        s->n_sent++;
    }
    send_packet(s, PACKET_DATA, id, block, (size_t)n);
    return 0;
}

/* Sends metadata, then requested contents, until the buffer is full. Frees @s on errors. */
static void send_more(struct sending *s)
{
    int r = 0;

    while (r == 0 && !s->full) {
        if (s->listed <= s->paths.n)
            r = list_next(s, &s->offer->failed);
        else if (s->n_sent == s->n_requested)
            break;
        else if (s->root == NULL)
            send_text(s);
        else
            r = send_piece(s, &s->offer->failed);
    }
    if (r < 0)
        finish(s, GRPC_UNKNOWN);
    else if (!s->full)
        send_chunk(s);
}

/* ---- the call -------------------------------------------------------------------------------- */

static void on_message(void *arg, const void *bytes, size_t len)
{
    struct sending *s = arg;
    struct packet p;
    bool known = packet_read(bytes, len, &p);

    if (known && p.type == PACKET_REQ && p.id < s->paths.n && s->n_requested < s->paths.n) {
        s->requested[s->n_requested++] = p.id;
        send_more(s);
    } else if (known && p.type == PACKET_FIN) {
        send_packet(s, PACKET_FIN, 0, NULL, 0);
        send_chunk(s);
        finish(s, GRPC_OK);
    } else {
        finish(s, GRPC_INVALID_ARGUMENT);
    }
}

static void on_drained(void *arg)
{
    struct sending *s = arg;

    s->full = false;
    send_more(s);
}

static void on_aborted(void *arg, int status, const char *text)
{
    (void)status;
    (void)text;
    sending_free(arg);
}

static void read_meta(const struct grpc_call *call, const char *key, struct strv *out)
{
    SW_CLEANUP(sw_free_ptr) char *mark = cli_printf("%s-encoded", key);
    const char *value;

    for (size_t i = 0; (value = grpc_meta(call, key, i, NULL)) != NULL; i++) {
        strv_add(out, value);
        if (grpc_meta(call, mark, 0, NULL) != NULL)
            url_unescape(out->v[out->n - 1]);
    }
}

static int list_folder(struct sending *s, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv wanted = { 0 };
    SW_CLEANUP(strv_fini) struct strv excluded = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf lines = SW_BUF_INIT;
    struct sw_ignore *ignore = NULL;
    int r;

    read_meta(s->call, "followpaths", &wanted);
    read_meta(s->call, "include-patterns", &wanted);
    read_meta(s->call, "exclude-patterns", &excluded);
    listing_digest_begin(&s->listing, &wanted);
    s->is_ignore_file = wanted.n == 1 && strcmp(wanted.v[0], ".dockerignore") == 0;
    for (size_t i = 0; i < excluded.n; i++)
        sw_buf_printf(&lines, "%s%s\n", *excluded.v[i] == '#' ? "/" : "", excluded.v[i]);
    if (sw_ignore_parse(&ignore, &lines, err) < 0)
        return sw_err_wrap(err, ".dockerignore");
    r = listing_make(s->root, &wanted, ignore, s->offer->request->omit, &s->paths, err);
    sw_ignore_free(ignore);
    return r;
}

void offer_files(struct offer *o, struct grpc_call *call)
{
    static const struct grpc_events events = { on_message, NULL, on_drained, on_aborted };
    const char *name = grpc_meta(call, "dir-name", 0, NULL);
    const char *file = js_str(o->request->attrs, "filename");
    struct sending *s = cli_alloc(sizeof(*s));

    *s = (struct sending){ .offer = o, .call = call, .file = -1 };
    s->root = json_string_value(json_object_get(o->request->folders, name));
    s->compresses = o->is_remote && grpc_meta(call, PACKET_META_CHUNKS, 0, NULL) != NULL;
    sw_sha256_init(&s->listing);
    grpc_serve(call, &events, s);
    if (name != NULL && strcmp(name, "dockerfile") == 0) {
        strv_add(&s->paths, file);
        if (o->request->has_ignore)
            strv_take(&s->paths, cli_printf("%s.dockerignore", file));
    } else if (s->root != NULL && list_folder(s, &o->failed) < 0) { /* an unknown name is empty */
        finish(s, GRPC_UNKNOWN);
        return;
    }
    s->sums = cli_alloc((s->paths.n + 1) * sizeof(*s->sums));
    s->requested = cli_alloc((s->paths.n + 1) * sizeof(*s->requested));
    send_more(s);
}

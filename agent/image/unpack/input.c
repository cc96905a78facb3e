/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/unpack/input.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include <archive.h>
#include <zlib.h>
#include <zstd.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/crypto/secret.h"

/* Protection against decompression bombs. Deflate cannot exceed 1032:1, so gzip is never rejected.
 * Other formats compress zeros much further, and real images contain empty database files, so a
 * share of the size limit is exempt from the ratio. */
#define RATIO_MAX      1100
#define FREE_SHARE     16
#define FREE_BYTES_MAX (UINT64_C(4) << 30)

#define BLOCK_BYTES 65536
#define TAR_BLOCK   512
#define GZIP_MAGIC  "\x1f\x8b\x08" /* with the method, deflate */
#define ZSTD_MAGIC  "\x28\xb5\x2f\xfd"
#define MAGIC_BYTES 4
/* 512 MiB, as in Docker's decoder (klauspost/compress). libarchive has a fixed limit of 128 MiB. */
#define ZSTD_WINDOW_LOG_MAX 29

struct input {
    const struct job_limits *limits;
    enum input_mode mode;
    uint8_t raw[BLOCK_BYTES];
    ZSTD_inBuffer unread; /* the part of @raw that has not been passed on */
    uint64_t raw_bytes;

    struct archive *filter; /* decompresses the other formats; NULL if not used */
    ZSTD_DStream *zstd;     /* NULL if not used */
    bool in_zstd_frame;
    z_stream gzip; /* its state is NULL if not used */
    bool in_gzip_member;
    uint8_t decoded[BLOCK_BYTES];
    uint64_t bytes; /* decompressed */
    bool ended;
    struct sw_sha256 hash;

    struct archive *tar;
    bool padded;   /* @tar has been given padding that the input lacks */
    bool exceeded; /* @err is about a limit */
    struct sw_err err;
};

static int fail(struct input *in, const char *why)
{
    if (in->err.code == 0)
        (void)sw_err_set(&in->err, SW_E_INVALID, "%s", why != NULL ? why : "damaged archive");
    return -1;
}

/* ---- descriptor 0 ---------------------------------------------------------------------------- */

/* Waiting for input counts as progress, because it may be a slow client's upload. */
static ssize_t read_descriptor(struct input *in, uint8_t *to, size_t size)
{
    for (;;) {
        struct pollfd readable = { 0, POLLIN, 0 };
        int ready = poll(&readable, 1, in->limits->alive_ms);
        ssize_t n;

        job_alive(in->limits);
        if (ready == 0 || (ready < 0 && errno == EINTR))
            continue;
        n = read(0, to, size);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0) {
            (void)sw_err_errno(&in->err, errno, "read the archive");
            return -1;
        }
        in->raw_bytes += (uint64_t)n;
        return n;
    }
}

/* Reads until @at_least bytes are unread or the input ends. Return: the unread bytes; -1. */
static ssize_t fill(struct input *in, size_t at_least)
{
    ZSTD_inBuffer *b = &in->unread;
    ssize_t n = 1;

    if (b->pos == b->size)
        b->pos = b->size = 0;
    while (n > 0 && b->size - b->pos < at_least) {
        n = read_descriptor(in, in->raw + b->size, sizeof(in->raw) - b->size);
        b->size += n > 0 ? (size_t)n : 0;
    }
    return n < 0 ? -1 : (ssize_t)(b->size - b->pos);
}

static ssize_t read_raw(struct input *in, const void **block)
{
    ssize_t n = fill(in, 1);

    *block = in->raw + in->unread.pos;
    in->unread.pos = in->unread.size;
    return n;
}

/* Return: 0; -1. */
static ssize_t discard_rest(struct input *in)
{
    const void *block;
    ssize_t n;

    while ((n = read_raw(in, &block)) > 0)
        continue;
    return n;
}

/* ---- decompression --------------------------------------------------------------------------- */

static la_ssize_t on_filter_read(struct archive *filter, void *arg, const void **block)
{
    (void)filter;
    return read_raw(arg, block);
}

static int open_filter(struct input *in)
{
    struct archive_entry *e;
    int r;

    in->filter = sw_allocated(archive_read_new());
    archive_read_support_filter_gzip(in->filter);
    archive_read_support_filter_bzip2(in->filter);
    archive_read_support_filter_xz(in->filter);
    archive_read_support_filter_zstd(in->filter); /* a stream that begins with a skippable frame */
    archive_read_support_format_raw(in->filter);
    archive_read_support_format_empty(in->filter);
    r = archive_read_open(in->filter, in, NULL, on_filter_read, NULL);
    if (r == ARCHIVE_OK)
        r = archive_read_next_header(in->filter, &e);
    in->ended = r == ARCHIVE_EOF;
    return r == ARCHIVE_OK || in->ended ? 0 : fail(in, archive_error_string(in->filter));
}

static ssize_t read_filter(struct input *in, const void **block)
{
    la_int64_t offset;
    size_t n = 0;
    int r = archive_read_data_block(in->filter, block, &n, &offset);

    if (r == ARCHIVE_EOF) /* libarchive does not read the padding after a compressed stream */
        return in->mode == INPUT_WHOLE ? discard_rest(in) : 0;
    return r == ARCHIVE_OK ? (ssize_t)n : fail(in, archive_error_string(in->filter));
}

static void open_zstd(struct input *in)
{
    in->zstd = sw_allocated(ZSTD_createDStream());
    (void)ZSTD_DCtx_setParameter(in->zstd, ZSTD_d_windowLogMax, ZSTD_WINDOW_LOG_MAX);
}

static ssize_t read_zstd(struct input *in, const void **block)
{
    ZSTD_outBuffer out = { in->decoded, sizeof(in->decoded), 0 };

    while (out.pos == 0) {
        ssize_t n = fill(in, 1);
        size_t r;

        if (n < 0 || (n == 0 && !in->in_zstd_frame))
            return n;
        r = ZSTD_decompressStream(in->zstd, &out, &in->unread);
        if (ZSTD_isError(r)) {
            (void)sw_err_set(&in->err, SW_E_INVALID, "zstd: %s", ZSTD_getErrorName(r));
            return -1;
        }
        if (n == 0 && out.pos == 0)
            return fail(in, "truncated zstd input");
        in->in_zstd_frame = r != 0;
    }
    *block = in->decoded;
    return (ssize_t)out.pos;
}

/* libarchive ignores the CRC and the length at the end of a gzip member (RFC 1952, 2.3.1), so it
 * turns a damaged archive into damaged files. A layer has a digest, but a backup has only these. */
static int open_gzip(struct input *in)
{
    return inflateInit2(&in->gzip, 16 + MAX_WBITS) == Z_OK ? 0 : fail(in, "out of memory");
}

static ssize_t read_gzip(struct input *in, const void **block)
{
    z_stream *z = &in->gzip;

    z->next_out = in->decoded;
    z->avail_out = sizeof(in->decoded);
    while (z->avail_out == sizeof(in->decoded)) {
        const ssize_t n = fill(in, 1);
        int r;

        if (n < 0 || (n == 0 && !in->in_gzip_member))
            return n;
        if (!in->in_gzip_member && in->raw[in->unread.pos] == 0) { /* bsdtar pads its output */
            in->unread.pos++;
            continue;
        }
        z->next_in = in->raw + in->unread.pos;
        z->avail_in = (uInt)n;
        r = inflate(z, Z_NO_FLUSH);
        in->unread.pos = in->unread.size - z->avail_in;
        if (r == Z_BUF_ERROR)
            return fail(in, "truncated gzip input");
        if (r != Z_OK && r != Z_STREAM_END) {
            (void)sw_err_set(&in->err, SW_E_INVALID, "damaged gzip input: %s",
                             z->msg != NULL ? z->msg : zError(r));
            return -1;
        }
        in->in_gzip_member = r == Z_OK;
        if (r == Z_STREAM_END)
            (void)inflateReset(z);
    }
    *block = in->decoded;
    return (ssize_t)(sizeof(in->decoded) - z->avail_out);
}

static int open_decompressor(struct input *in)
{
    ssize_t n = fill(in, MAGIC_BYTES);

    if (n < 0)
        return -1;
    if (in->mode == INPUT_WHOLE && n >= MAGIC_BYTES && memcmp(in->raw, GZIP_MAGIC, 3) == 0)
        return open_gzip(in);
    if (n < MAGIC_BYTES || memcmp(in->raw, ZSTD_MAGIC, MAGIC_BYTES) != 0)
        return open_filter(in);
    open_zstd(in);
    return 0;
}

struct input *input_open(const struct job_limits *limits, enum input_mode mode)
{
    struct input *in = sw_calloc(1, sizeof(*in));

    in->limits = limits;
    in->mode = mode;
    in->unread.src = in->raw;
    sw_sha256_init(&in->hash);
    if (mode == INPUT_PLAIN || open_decompressor(in) == 0)
        return in;
    job_fail("%s", input_error(in));
    input_close(in);
    return NULL;
}

void input_close(struct input *in)
{
    if (in == NULL)
        return;
    archive_read_free(in->tar);
    archive_read_free(in->filter);
    ZSTD_freeDStream(in->zstd);
    if (in->gzip.state != NULL)
        (void)inflateEnd(&in->gzip);
    sw_free(in);
}

int input_check_size(struct input *in, uint64_t bytes)
{
    uint64_t free_bytes = SW_MIN(in->limits->bytes / FREE_SHARE, FREE_BYTES_MAX);

    if (bytes > in->limits->bytes)
        (void)sw_err_set(&in->err, SW_E_INVALID, "the archive is larger than %llu bytes",
                         (unsigned long long)in->limits->bytes);
    else if (bytes > free_bytes && (bytes - free_bytes) / RATIO_MAX > in->raw_bytes)
        (void)sw_err_set(&in->err, SW_E_INVALID,
                         "the archive unpacks to more than %d times its size (%llu bytes from "
                         "%llu); if that is intended, compress it with gzip",
                         RATIO_MAX, (unsigned long long)bytes, (unsigned long long)in->raw_bytes);
    else
        return 0;
    in->exceeded = true;
    return -1;
}

ssize_t input_read(struct input *in, const void **block)
{
    ssize_t n;

    if (in->ended || in->err.code != 0)
        return in->err.code != 0 ? -1 : 0;
    n = in->zstd != NULL         ? read_zstd(in, block)
        : in->gzip.state != NULL ? read_gzip(in, block)
        : in->filter != NULL     ? read_filter(in, block)
                                 : read_raw(in, block);
    in->ended = n == 0;
    if (n <= 0)
        return n;
    in->bytes += (uint64_t)n;
    if (in->mode != INPUT_PLAIN && input_check_size(in, in->bytes) < 0)
        return -1;
    if (in->mode == INPUT_HASH)
        sw_sha256_add(&in->hash, *block, (size_t)n);
    job_alive(in->limits); /* a little input may be much output */
    return n;
}

bool input_is_empty(const struct input *in)
{
    return in->ended && in->bytes == 0;
}

const char *input_error(const struct input *in)
{
    return in->err.msg;
}

/* The blocks after the last entry belong to the digest. Damage there shows as a wrong digest. */
int input_finish(struct input *in, uint8_t sha256[32])
{
    const void *rest;

    while (input_read(in, &rest) > 0)
        continue;
    sw_sha256_final(&in->hash, sha256);
    return in->exceeded ? -1 : 0;
}

/* ---- tar ------------------------------------------------------------------------------------- */

static la_ssize_t on_tar_read(struct archive *tar, void *arg, const void **block)
{
    static const uint8_t zeros[TAR_BLOCK];
    struct input *in = arg;
    ssize_t n = input_read(in, block);

    (void)tar;
    if (n != 0 || in->padded || in->bytes < TAR_BLOCK || in->bytes % TAR_BLOCK == 0)
        return n;
    in->padded = true;
    *block = zeros;
    return (la_ssize_t)(TAR_BLOCK - in->bytes % TAR_BLOCK);
}

struct archive *input_tar(struct input *in)
{
    in->tar = sw_allocated(archive_read_new());
    archive_read_support_format_tar(in->tar);
    archive_read_support_format_empty(in->tar);
    if (in->mode == INPUT_WHOLE)
        (void)archive_read_set_format_option(in->tar, "tar", "read_concatenated_archives", "1");
    if (archive_read_open(in->tar, in, NULL, on_tar_read, NULL) == ARCHIVE_OK)
        return in->tar;
    if (archive_errno(in->tar) == EILSEQ) /* libarchive's code for an unrecognized format */
        (void)fail(in,
                   "unrecognized archive format: a tar archive is needed; zip is not supported");
    else
        (void)fail(in, archive_error_string(in->tar));
    job_fail("%s", input_error(in));
    return NULL;
}

/* libarchive asks for more input only when it has used up the rest. So whatever it delivers after
 * it has received our padding was made up by that padding. */
static int tar_result(struct input *in, int r, bool delivered)
{
    if (r == ARCHIVE_EOF)
        return r;
    if (r < ARCHIVE_WARN)
        (void)fail(in, archive_error_string(in->tar));
    else if (in->padded && delivered)
        (void)fail(in, "Truncated tar archive");
    else
        return ARCHIVE_OK;
    return ARCHIVE_FATAL;
}

int input_next_header(struct input *in, struct archive_entry **entry)
{
    int r;

    do
        r = archive_read_next_header(in->tar, entry);
    while (r == ARCHIVE_RETRY && !in->padded);
    return tar_result(in, r, true);
}

int input_data(struct input *in, const void **block, size_t *n, int64_t *offset)
{
    la_int64_t at = 0;
    int r;

    *n = 0;
    do
        r = archive_read_data_block(in->tar, block, n, &at);
    while (r == ARCHIVE_RETRY);
    *offset = at;
    return tar_result(in, r, *n > 0);
}

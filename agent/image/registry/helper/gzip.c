/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/registry/helper/gzip.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include <libdeflate.h>

#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/crypto/secret.h"

#define MEMBER_BYTES ((size_t)1 << 20)
/* Level 6 would save about 6 % of the size and take two to five times as long. */
#define LEVEL 1

struct gzip_stream {
    struct libdeflate_compressor *compressor;
    int file;
    uint64_t size;
    uint64_t consumed; /* bytes of the file */
    uint64_t produced; /* bytes of output, including all of the current member */
    struct sw_sha256 hash;
    uint8_t *plain;
    uint8_t *member;
    size_t member_cap, member_len, member_at;
};

int gzip_stream_new(struct gzip_stream **out, int file, uint64_t size_bytes, struct sw_err *err)
{
    struct gzip_stream *g = sw_calloc(1, sizeof(*g));

    g->compressor = libdeflate_alloc_compressor(LEVEL);
    g->member_cap = libdeflate_gzip_compress_bound(g->compressor, MEMBER_BYTES);
    g->member = sw_try_malloc(g->member_cap);
    g->plain = sw_try_malloc(MEMBER_BYTES);
    if (g->compressor == NULL || g->member == NULL || g->plain == NULL) {
        gzip_stream_free(g);
        return sw_err_set(err, -ENOMEM, "compress a layer");
    }
    g->file = file;
    g->size = size_bytes;
    gzip_stream_rewind(g);
    *out = g;
    return 0;
}

void gzip_stream_free(struct gzip_stream *g)
{
    if (g == NULL)
        return;
    libdeflate_free_compressor(g->compressor);
    sw_free(g->member);
    sw_free(g->plain);
    sw_free(g);
}

void gzip_stream_rewind(struct gzip_stream *g)
{
    g->consumed = g->produced = 0;
    g->member_len = g->member_at = 0;
    sw_sha256_init(&g->hash);
}

static int compress_member(struct gzip_stream *g)
{
    size_t n = (size_t)SW_MIN(g->size - g->consumed, (uint64_t)MEMBER_BYTES);

    for (size_t have = 0; have < n;) {
        ssize_t r = pread(g->file, g->plain + have, n - have, (off_t)(g->consumed + have));

        if (r <= 0)
            return r < 0 ? -errno : -EIO;
        have += (size_t)r;
    }
    g->member_len = libdeflate_gzip_compress(g->compressor, g->plain, n, g->member, g->member_cap);
    assert(g->member_len > 0); /* the buffer has the size of the worst case */
    g->member_at = 0;
    g->consumed += n;
    g->produced += g->member_len;
    sw_sha256_add(&g->hash, g->member, g->member_len);
    return 0;
}

ssize_t gzip_stream_read(struct gzip_stream *g, void *to, size_t n)
{
    /* An empty file needs one member too. */
    if (g->member_at == g->member_len && (g->consumed < g->size || g->produced == 0)) {
        int r = compress_member(g);

        if (r < 0)
            return r;
    }
    n = SW_MIN(n, g->member_len - g->member_at);
    memcpy(to, g->member + g->member_at, n);
    g->member_at += n;
    return (ssize_t)n;
}

uint64_t gzip_stream_consumed(const struct gzip_stream *g)
{
    return g->consumed;
}

uint64_t gzip_stream_digest(const struct gzip_stream *g, char digest[GZIP_DIGEST_SIZE])
{
    struct sw_sha256 hash = g->hash;
    uint8_t sum[SW_SHA256_BYTES];

    sw_sha256_final(&hash, sum);
    strcpy(digest, "sha256:");
    sw_hex(sum, sizeof(sum), digest + strlen(digest));
    return g->produced;
}

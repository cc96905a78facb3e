/* SPDX-License-Identifier: Apache-2.0
 * content.c - read the bytes of an archive, with only one expanded chunk in memory. An uncompressed archive counts
 * as a single chunk. */
#include <assert.h>
#include <errno.h>

#include "agent/volume/project/priv.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/project/chunks.h"

static int load_chunk(struct project_content *c, size_t stream, struct sw_err *err)
{
    const struct sw_buf *archive = c->archive;
    const uint8_t *at;

    c->len = 0;
    if (!sw_chunks_have_magic(archive->data, archive->len)) {
        c->data = archive->data;
        c->len = c->next_stream = archive->len;
        return 0;
    }
    at = archive->data + SW_MAX(stream, SW_CHUNKS_MAGIC_BYTES);
    sw_buf_clear(&c->expanded);
    if (sw_chunk_expand(&at, archive->data + archive->len, &c->expanded, err) < 0)
        return err->code;
    c->stream = stream;
    c->next_stream = (size_t)(at - archive->data);
    c->data = c->expanded.data;
    c->len = c->expanded.len;
    return 0;
}

int project_content_next(struct project_content *c, struct sw_err *err)
{
    if (c->next_stream == c->archive->len)
        return PROJECT_CONTENT_END;
    return load_chunk(c, c->next_stream, err);
}

void project_content_fini(struct project_content *c)
{
    sw_secret_buf_fini(&c->expanded);
}

int project_item_write(struct project_items *items, const struct project_item *it, int fd)
{
    struct project_content *c = &items->content;
    size_t left = (size_t)it->entry->size, at = it->offset;
    struct sw_err
        err; /* project_items_read() has accepted each chunk, so only memory can run out */

    if (left > 0 && (c->len == 0 || c->stream != it->stream) && load_chunk(c, it->stream, &err) < 0)
        return -ENOMEM;
    assert(left == 0 || at <= c->len);
    while (left > 0) {
        const size_t n = SW_MIN(left, c->len - at);
        const int r = sw_write_all(fd, c->data + at, n);

        if (r < 0)
            return r;
        left -= n;
        at = 0;
        if (left > 0 && project_content_next(c, &err) != 0)
            return -ENOMEM;
    }
    return 0;
}

bool project_archive_digest(const struct sw_buf *archive, uint8_t out[SW_SHA256_BYTES])
{
    SW_CLEANUP(project_content_fini) struct project_content c = { .archive = archive };
    struct sw_sha256 hash;
    struct sw_err ignored;
    int r;

    sw_sha256_init(&hash);
    while ((r = project_content_next(&c, &ignored)) == 0)
        sw_sha256_add(&hash, c.data, c.len);
    sw_sha256_final(&hash, out);
    return r == PROJECT_CONTENT_END;
}

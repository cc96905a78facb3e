/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/logger/deflate.h"

#include <zlib.h>

#include "common/base/alloc.h"

#define WINDOW_BITS 15
#define GZIP        16 /* added to the window bits to select the gzip header */
#define MEMORY      8

struct deflater {
    z_stream z;
};

struct deflater *deflater_new(bool gzip, int level)
{
    struct deflater *d = sw_calloc(1, sizeof(*d));

    if (deflateInit2(&d->z, level, Z_DEFLATED, WINDOW_BITS + (gzip ? GZIP : 0), MEMORY,
                     Z_DEFAULT_STRATEGY) != Z_OK) {
        sw_free(d);
        return NULL;
    }
    return d;
}

void deflater_free(struct deflater *d)
{
    if (d == NULL)
        return;
    (void)deflateEnd(&d->z);
    sw_free(d);
}

void deflater_run(struct deflater *d, const void *p, size_t n, struct sw_buf *out)
{
    size_t room = deflateBound(&d->z, n);
    uint8_t *to = sw_buf_reserve(out, room);

    if (to == NULL)
        return;
    (void)deflateReset(&d->z);
    d->z.next_in = (Bytef *)(uintptr_t)p;
    d->z.avail_in = (uInt)n;
    d->z.next_out = to;
    d->z.avail_out = (uInt)room;
    (void)deflate(&d->z, Z_FINISH);
    sw_buf_commit(out, room - d->z.avail_out);
}

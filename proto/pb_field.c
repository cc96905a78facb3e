/* SPDX-License-Identifier: Apache-2.0
 * Source: protobuf.dev/programming-guides/encoding. */
#include "proto/pb_field.h"

#include <string.h>

#define VARINT_MAX       5 /* bytes for 32 bits */
#define LENGTH_DELIMITED 2u

static size_t put_varint(uint8_t *out, uint32_t value)
{
    size_t n = 0;

    for (; value >= 0x80; value >>= 7)
        out[n++] = (uint8_t)(value | 0x80);
    out[n++] = (uint8_t)value;
    return n;
}

size_t pb_begin_field(struct sw_buf *out, uint32_t field)
{
    uint8_t tag[VARINT_MAX];

    sw_buf_add(out, tag, put_varint(tag, field << 3 | LENGTH_DELIMITED));
    return out->len;
}

void pb_end_field(struct sw_buf *out, size_t start)
{
    uint8_t length[VARINT_MAX];
    size_t len = out->len - start;
    size_t n = put_varint(length, (uint32_t)len);

    sw_buf_add(out, length, n);
    if (sw_buf_failed(out))
        return;
    memmove(out->data + start + n, out->data + start, len);
    memcpy(out->data + start, length, n);
}

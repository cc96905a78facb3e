/* SPDX-License-Identifier: Apache-2.0 */
#include "common/grpc/field.h"

enum { NUMBER = 0, FIXED64 = 1, BYTES = 2, FIXED32 = 5 };

static int number(const uint8_t **at, const uint8_t *end, uint64_t *out)
{
    uint64_t n = 0;

    for (unsigned shift = 0; shift < 64 && *at < end; shift += 7) {
        uint8_t b = *(*at)++;

        n |= (uint64_t)(b & 0x7f) << shift;
        if (b < 0x80) {
            *out = n;
            return 1;
        }
    }
    return FIELD_BROKEN;
}

int field_next(const uint8_t **at, const uint8_t *end, struct field *out)
{
    struct field f = { 0 };
    uint64_t tag = 0;
    uint64_t len = 0;

    if (*at == end)
        return 0;
    if (number(at, end, &tag) < 0 || tag >> 3 == 0 || tag >> 3 > UINT32_MAX)
        return FIELD_BROKEN;
    f.no = (unsigned)(tag >> 3);
    switch (tag & 7) {
    case NUMBER:
        if (number(at, end, &f.num) < 0)
            return FIELD_BROKEN;
        *out = f;
        return 1;
    case FIXED64:
        len = 8;
        break;
    case FIXED32:
        len = 4;
        break;
    case BYTES:
        if (number(at, end, &len) < 0)
            return FIELD_BROKEN;
        break;
    default:
        return FIELD_BROKEN;
    }
    if (len > (uint64_t)(end - *at))
        return FIELD_BROKEN;
    f.p = *at;
    f.len = (size_t)len;
    *at += len;
    *out = f;
    return 1;
}

int field_find(const void *message, size_t len, unsigned no, struct field *out)
{
    const uint8_t *at = message;
    const uint8_t *end = at + len;
    struct field f;
    int found = 0;
    int r;

    while ((r = field_next(&at, end, &f)) > 0) {
        if (f.no == no) {
            *out = f;
            found = 1;
        }
    }
    return r < 0 ? r : found;
}

static void put_number(struct sw_buf *out, uint64_t n)
{
    for (; n >= 0x80; n >>= 7)
        sw_buf_putc(out, (char)(uint8_t)(n | 0x80));
    sw_buf_putc(out, (char)n);
}

void field_put_num(struct sw_buf *out, unsigned no, uint64_t value)
{
    if (value == 0)
        return;
    put_number(out, (uint64_t)no << 3 | NUMBER);
    put_number(out, value);
}

void field_put(struct sw_buf *out, unsigned no, const void *p, size_t len)
{
    if (len == 0)
        return;
    put_number(out, (uint64_t)no << 3 | BYTES);
    put_number(out, len);
    sw_buf_add(out, p, len);
}

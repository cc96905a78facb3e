/* SPDX-License-Identifier: Apache-2.0
 * field.h - protobuf messages, read where they lie and written into a buffer.
 *
 * For the few messages that carry files: a generated decoder would copy each piece of a context once
 * more, and allocate for each of its files. Pure.
 *
 * Source: protobuf.dev/programming-guides/encoding. */
#ifndef SWARM_COMMON_GRPC_FIELD_H
#define SWARM_COMMON_GRPC_FIELD_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"

struct field {
    unsigned no;
    uint64_t num;     /* of a number */
    const uint8_t *p; /* of bytes, a text or a message; borrowed. NULL: it is a number */
    size_t len;
};

#define FIELD_BROKEN (-1)
/** field_next() - @at: moved behind it. Return: 1; 0: that was all; FIELD_BROKEN. */
int field_next(const uint8_t **at, const uint8_t *end, struct field *out);

/** field_find() - the last field @no of a message, which counts. Return: as field_next(). */
int field_find(const void *message, size_t len, unsigned no, struct field *out);

/** field_put_num() - nothing for 0, as others do it. */
void field_put_num(struct sw_buf *out, unsigned no, uint64_t value);
/** field_put() - bytes, a text, a message; nothing when empty. */
void field_put(struct sw_buf *out, unsigned no, const void *p, size_t len);

#endif

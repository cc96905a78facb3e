/* SPDX-License-Identifier: Apache-2.0
 * field.h - read protobuf fields in place and append them to a buffer. Pure.
 *
 * This is for the few messages that carry files. A generated decoder would copy every chunk of a
 * build context once more and allocate memory for each file.
 *
 * Source: protobuf.dev/programming-guides/encoding. */
#ifndef SWARM_COMMON_GRPC_FIELD_H
#define SWARM_COMMON_GRPC_FIELD_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"

struct field {
    unsigned no;
    uint64_t num;     /* the value of a varint field */
    const uint8_t *p; /* the bytes of any other field, borrowed; NULL for a varint */
    size_t len;
};

#define FIELD_BROKEN (-1)
/** field_next() - read the field at *@at and advance past it.
 * Return: 1; 0 at the end of the message; FIELD_BROKEN. */
[[nodiscard]] int field_next(const uint8_t **at, const uint8_t *end, struct field *out);

/** field_find() - find the last field with number @no, since in protobuf the last one wins.
 * Return: 1; 0 if there is none; FIELD_BROKEN. */
[[nodiscard]] int field_find(const void *message, size_t len, unsigned no, struct field *out);

/** field_put_num() - append a varint field. As in proto3, the value 0 is omitted. */
void field_put_num(struct sw_buf *out, unsigned no, uint64_t value);
/** field_put() - append a bytes, string or message field. An empty one is omitted. */
void field_put(struct sw_buf *out, unsigned no, const void *p, size_t len);

#endif

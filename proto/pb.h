/* SPDX-License-Identifier: Apache-2.0
 * pb.h - protobuf-c through our allocator and our error idiom.
 *
 * Messages from these functions, and messages built by hand whose strings and arrays come from
 * sw_malloc(), are freed with pb_free(). Strings are never NULL: proto3's default is the shared
 * protobuf_c_empty_string, which pb_free() and pb_set_string() recognise.
 *
 * Decoding and encoding report a failed allocation. The functions that build or copy a message end
 * the process instead (see alloc.h). */
#ifndef SWARM_PROTO_PB_H
#define SWARM_PROTO_PB_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/err.h"

extern ProtobufCAllocator pb_allocator;

/**
 * pb_unpack() - decode a message
 * @out: returned, release with pb_free()
 *
 * The decoded message may use 64 MiB plus 16 times @len.
 *
 * Return: 0; SW_E_PROTOCOL when the bytes are no such message, exceed that limit, or memory
 * runs out.
 */
[[nodiscard]] int pb_unpack(const ProtobufCMessageDescriptor *desc, const void *data, size_t len,
                            void *out, struct sw_err *err);
/** pb_unpack_exact() - like pb_unpack(), but report an allocation failure as -ENOMEM. Use it where
 * malformed input is skipped and running out of memory must not be. It is exempt from the
 * decoding limit. */
[[nodiscard]] int pb_unpack_exact(const ProtobufCMessageDescriptor *desc, const void *data,
                                  size_t len, void *out, struct sw_err *err);
/** pb_pack() - append the encoding to @out. Return: 0 or -ENOMEM. */
[[nodiscard]] int pb_pack(const void *msg, struct sw_buf *out);
/** pb_clone() - deep copy, release with pb_free(). */
void *pb_clone(const void *msg);
/** pb_equal() - same type and same encoding; NULL equals only NULL. */
bool pb_equal(const void *a, const void *b);
void pb_free(void *msg); /* NULL is fine */
/** pb_new() - heap message with all defaults. */
void *pb_new(const ProtobufCMessageDescriptor *desc) SW_NEVER_NULL;

/** pb_set_string() - replace a string field by a copy. Return: 0, unless @s is NULL. */
int pb_set_string(char **field, const char *s);
/** pb_set_bytes() - replace a bytes field by a copy. Return: always 0. */
int pb_set_bytes(ProtobufCBinaryData *field, const void *p, size_t n);
/** pb_set_packed() - replace a bytes field by the encoding of @msg. */
void pb_set_packed(ProtobufCBinaryData *field, const void *msg);
/** pb_add() - append @item (owned) to a repeated message or string field:
 * pb_add(&m->n_tasks, &m->tasks, task). Return: always 0. */
int pb_add(size_t *n, void *array, void *item);

static inline void pb_free_ptr(void *pp)
{
    pb_free(*(void **)pp);
}

#endif

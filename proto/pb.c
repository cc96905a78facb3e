/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/pb.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"

/* What pb_unpack() may allocate for one message; README.md gives the reasons. */
#define BUDGET_BASE_MIB 64
#define BUDGET_FACTOR   16
#define BLOCK_OVERHEAD  32 /* the most that malloc() adds to a small block */

struct budget {
    size_t left_bytes;
    bool exceeded;
    bool out_of_memory;
};

static void *alloc_cb(void *data, size_t size)
{
    (void)data;
    return sw_try_malloc(size);
}

static void *budget_alloc_cb(void *data, size_t size)
{
    struct budget *b = data;
    void *p;

    b->exceeded |= size + BLOCK_OVERHEAD > b->left_bytes;
    if (b->exceeded)
        return NULL;
    b->left_bytes -= size + BLOCK_OVERHEAD;
    p = sw_try_malloc(size);
    b->out_of_memory |= p == NULL;
    return p;
}

static void free_cb(void *data, void *p)
{
    (void)data;
    sw_free(p);
}

ProtobufCAllocator pb_allocator = { alloc_cb, free_cb, NULL };

static int unpack(const ProtobufCMessageDescriptor *desc, const void *data, size_t len,
                  size_t budget_bytes, void *out, struct sw_err *err)
{
    struct budget b = { .left_bytes = budget_bytes };
    ProtobufCAllocator allocator = { budget_alloc_cb, free_cb, &b };
    ProtobufCMessage *m = protobuf_c_message_unpack(desc, &allocator, len, data);

    if (m == NULL && b.exceeded)
        return sw_err_set(
            err, SW_E_PROTOCOL,
            "decoding %s (%zu bytes) exceeds the limit of %d MiB plus %d times its size",
            desc->name, len, BUDGET_BASE_MIB, BUDGET_FACTOR);
    if (m == NULL && b.out_of_memory)
        return sw_err_set(err, -ENOMEM, "decode %s: out of memory", desc->name);
    if (m == NULL)
        return sw_err_set(err, SW_E_PROTOCOL, "malformed %s (%zu bytes)", desc->name, len);
    *(void **)out = m;
    return 0;
}

/* protobuf-c accepts field number 0 in an overlong tag, but can't decode what it then encodes. */
static bool has_field_zero(const ProtobufCMessage *m)
{
    for (unsigned i = 0; i < m->n_unknown_fields; i++) {
        if (m->unknown_fields[i].tag == 0)
            return true;
    }
    for (unsigned i = 0; i < m->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &m->descriptor->fields[i];
        const void *member = (const char *)m + f->offset;
        const void *quantifier = (const char *)m + f->quantifier_offset;
        const ProtobufCMessage *const *inner = member;
        size_t n = 1;

        if (f->type != PROTOBUF_C_TYPE_MESSAGE || ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 &&
                                                   *(const uint32_t *)quantifier != f->id))
            continue;
        if (f->label == PROTOBUF_C_LABEL_REPEATED) {
            n = *(const size_t *)quantifier;
            inner = *(const ProtobufCMessage *const *const *)member;
        }
        for (size_t k = 0; k < n; k++) {
            if (inner[k] != NULL && has_field_zero(inner[k]))
                return true;
        }
    }
    return false;
}

int pb_unpack(const ProtobufCMessageDescriptor *desc, const void *data, size_t len, void *out,
              struct sw_err *err)
{
    const size_t budget_bytes = ((size_t)BUDGET_BASE_MIB << 20) + BUDGET_FACTOR * len;
    ProtobufCMessage *m = NULL;

    if (unpack(desc, data, len, budget_bytes, &m, err) < 0) {
        err->code = SW_E_PROTOCOL;
        return err->code;
    }
    if (has_field_zero(m)) {
        pb_free(m);
        return sw_err_set(err, SW_E_PROTOCOL, "malformed %s: field number 0", desc->name);
    }
    *(void **)out = m;
    return 0;
}

int pb_unpack_exact(const ProtobufCMessageDescriptor *desc, const void *data, size_t len, void *out,
                    struct sw_err *err)
{
    return unpack(desc, data, len, SIZE_MAX, out, err);
}

int pb_pack(const void *msg, struct sw_buf *out)
{
    size_t n = protobuf_c_message_get_packed_size(msg);
    uint8_t *at = sw_buf_reserve(out, n);

    if (at == NULL)
        return -ENOMEM;
    sw_buf_commit(out, protobuf_c_message_pack(msg, at));
    return 0;
}

bool pb_equal(const void *a, const void *b)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *both = NULL;
    size_t n;

    if (a == b)
        return true;
    if (a == NULL || b == NULL)
        return false;
    n = protobuf_c_message_get_packed_size(a);
    if (n != protobuf_c_message_get_packed_size(b))
        return false;
    both = sw_malloc(2 * n);
    (void)protobuf_c_message_pack(a, both);
    (void)protobuf_c_message_pack(b, both + n);
    return memcmp(both, both + n, n) == 0;
}

void pb_free(void *msg)
{
    if (msg != NULL)
        protobuf_c_message_free_unpacked(msg, &pb_allocator);
}

void *pb_new(const ProtobufCMessageDescriptor *desc)
{
    ProtobufCMessage *m = sw_malloc(desc->sizeof_message);

    protobuf_c_message_init(desc, m);
    return m;
}

int pb_set_string(char **field, const char *s)
{
    char *copy = sw_strdup(s);

    if (copy == NULL)
        return -ENOMEM;
    if (*field != NULL && *field != protobuf_c_empty_string)
        sw_free(*field);
    *field = copy;
    return 0;
}

int pb_set_bytes(ProtobufCBinaryData *field, const void *p, size_t n)
{
    uint8_t *copy = n != 0 ? sw_memdup(p, n) : NULL;

    sw_free(field->data);
    field->data = copy;
    field->len = n;
    return 0;
}

void pb_set_packed(ProtobufCBinaryData *field, const void *msg)
{
    size_t len = protobuf_c_message_get_packed_size(msg);

    sw_free(field->data);
    field->data = len > 0 ? sw_malloc(len) : NULL;
    field->len = len > 0 ? protobuf_c_message_pack(msg, field->data) : 0;
}

int pb_add(size_t *n, void *array, void *item)
{
    void **old;
    void **grown;

    memcpy(&old, array, sizeof(old));
    grown = sw_realloc(old, (*n + 1) * sizeof(*grown)); /* unpacked arrays have no spare room */
    memcpy(array, &grown, sizeof(grown));
    grown[(*n)++] = item;
    return 0;
}

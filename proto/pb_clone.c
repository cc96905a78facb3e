/* SPDX-License-Identifier: Apache-2.0
 * pb_clone.c - deep copy of a proto3 message. The result is what packing and unpacking would give,
 * at a fraction of the cost. */
#include "proto/pb.h"

#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"

static size_t value_size(ProtobufCType type)
{
    switch (type) {
    case PROTOBUF_C_TYPE_INT32:
    case PROTOBUF_C_TYPE_SINT32:
    case PROTOBUF_C_TYPE_SFIXED32:
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_FIXED32:
    case PROTOBUF_C_TYPE_FLOAT:
    case PROTOBUF_C_TYPE_ENUM:
        return sizeof(uint32_t);
    case PROTOBUF_C_TYPE_BOOL:
        return sizeof(protobuf_c_boolean);
    case PROTOBUF_C_TYPE_STRING:
    case PROTOBUF_C_TYPE_MESSAGE:
        return sizeof(void *);
    case PROTOBUF_C_TYPE_BYTES:
        return sizeof(ProtobufCBinaryData);
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
    case PROTOBUF_C_TYPE_DOUBLE:
        break;
    }
    return sizeof(uint64_t);
}

static void copy_value(const ProtobufCFieldDescriptor *f, void *to, const void *from)
{
    if (f->type == PROTOBUF_C_TYPE_STRING) {
        const char *text = *(char *const *)from;

        *(char **)to = sw_strdup(text != NULL ? text : "");
    } else if (f->type == PROTOBUF_C_TYPE_MESSAGE) {
        const void *inner = *(void *const *)from;

        *(void **)to = inner != NULL ? pb_clone(inner) : pb_new(f->descriptor);
    } else if (f->type == PROTOBUF_C_TYPE_BYTES) {
        const ProtobufCBinaryData *bytes = from;

        *(ProtobufCBinaryData *)to = (ProtobufCBinaryData){ 0 };
        pb_set_bytes(to, bytes->data, bytes->len);
    } else if (value_size(f->type) == sizeof(uint64_t)) {
        memcpy(to, from, sizeof(uint64_t));
    } else {
        memcpy(to, from, sizeof(uint32_t));
    }
}

static void *copy_repeated(const ProtobufCFieldDescriptor *f, const char *values, size_t n)
{
    size_t size = value_size(f->type);
    char *copies = n > 0 ? sw_malloc(n * size) : NULL;

    for (size_t i = 0; i < n; i++)
        copy_value(f, copies + i * size, values + i * size);
    return copies;
}

/* True for a string or message that packing would omit. */
static bool is_absent(const ProtobufCFieldDescriptor *f, const void *from)
{
    const char *p;

    if (f->type != PROTOBUF_C_TYPE_STRING && f->type != PROTOBUF_C_TYPE_MESSAGE)
        return false;
    p = *(void *const *)from;
    return p == NULL || p == f->default_value ||
           (f->type == PROTOBUF_C_TYPE_STRING && (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0 &&
            p[0] == '\0');
}

static void copy_field(const ProtobufCFieldDescriptor *f, ProtobufCMessage *copy,
                       const ProtobufCMessage *msg)
{
    const void *from = (const char *)msg + f->offset;
    const void *from_quantifier = (const char *)msg + f->quantifier_offset;
    void *to = (char *)copy + f->offset;
    void *to_quantifier = (char *)copy + f->quantifier_offset;
    const bool oneof = (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0;

    if (f->label == PROTOBUF_C_LABEL_REPEATED) {
        *(size_t *)to_quantifier = *(const size_t *)from_quantifier;
        *(void **)to = copy_repeated(f, *(void *const *)from, *(const size_t *)from_quantifier);
        return;
    }
    assert(f->label == PROTOBUF_C_LABEL_NONE);
    if ((oneof && *(const uint32_t *)from_quantifier != f->id) || is_absent(f, from))
        return;
    if (oneof)
        *(uint32_t *)to_quantifier = f->id;
    copy_value(f, to, from);
}

static void copy_unknown_fields(ProtobufCMessage *copy, const ProtobufCMessage *msg)
{
    if (msg->n_unknown_fields == 0)
        return;
    copy->unknown_fields = sw_calloc(msg->n_unknown_fields, sizeof(*copy->unknown_fields));
    for (unsigned i = 0; i < msg->n_unknown_fields; i++) {
        ProtobufCMessageUnknownField field = msg->unknown_fields[i];

        field.data = sw_memdup(field.data, field.len);
        copy->unknown_fields[copy->n_unknown_fields++] = field;
    }
}

void *pb_clone(const void *msg)
{
    const ProtobufCMessage *m = msg;
    ProtobufCMessage *copy = pb_new(m->descriptor);

    for (unsigned i = 0; i < m->descriptor->n_fields; i++)
        copy_field(&m->descriptor->fields[i], copy, m);
    copy_unknown_fields(copy, m);
    return copy;
}

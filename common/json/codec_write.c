/* SPDX-License-Identifier: Apache-2.0
 * codec_write.c - the writing half of codec.h. */
#include <errno.h>

#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/json/codec.h"
#include "common/json/codec_priv.h"
#include "swarm/v1/objects.pb-c.h"

json_int_t codec_integer_at(const struct codec_field *f, const void *msg)
{
    if (f->kind == CODEC_I64)
        return *AT(msg, f->offset, int64_t);
    if (f->kind == CODEC_U64)
        return (json_int_t)*AT(msg, f->offset, uint64_t);
    if (f->kind == CODEC_I32)
        return *AT(msg, f->offset, int32_t);
    return *AT(msg, f->offset, uint32_t);
}

json_t *codec_strings(size_t n, char *const *strings)
{
    json_t *a = json_array();

    for (size_t i = 0; i < n; i++)
        (void)json_array_append_new(a, json_string(strings[i]));
    return a;
}

json_t *codec_labels(size_t n, void *const *labels)
{
    json_t *o = json_object();

    for (size_t i = 0; i < n; i++) {
        const Swarm__V1__Label *l = labels[i];

        (void)json_object_set_new(o, l->key, json_string(l->value));
    }
    return o;
}

static json_t *write_msgs(const struct codec_field *f, const void *msg)
{
    size_t n = *AT(msg, f->n_offset, size_t);
    void **items = *AT(msg, f->offset, void **);
    json_t *a = json_array();

    for (size_t i = 0; i < n; i++)
        (void)json_array_append_new(a, codec_write(f->sub, items[i]));
    return a;
}

static json_t *integer(bool always, json_int_t v)
{
    return v != 0 || always ? json_integer(v) : NULL;
}

static json_t *write_optional(const struct codec_field *f, const void *msg)
{
    const void *p = *AT(msg, f->offset, void *);

    if (p == NULL)
        return NULL;
    return f->kind == CODEC_OPT_BOOL ? json_boolean(((const Swarm__V1__OptionalBool *)p)->value)
                                     : json_integer(((const Swarm__V1__OptionalInt64 *)p)->value);
}

static json_t *write_bytes(const struct codec_field *f, const void *msg, bool always)
{
    const ProtobufCBinaryData *b = AT(msg, f->offset, ProtobufCBinaryData);
    char *text = b->len > 0 || always ? sw_base64_encode(b->data, b->len) : NULL;
    json_t *v = text != NULL ? json_string(text) : NULL;

    sw_free(text);
    return v;
}

static json_t *write_string(const struct codec_field *f, const void *msg, bool always)
{
    const char *s = *AT(msg, f->offset, char *);

    if (s == NULL)
        s = "";
    return s[0] != '\0' || always ? json_string(s) : NULL;
}

/* A part without a "present" flag is omitted when it is empty, unless it has CODEC_ALWAYS. */
static json_t *write_part(const struct codec_field *f, const void *msg)
{
    json_t *o;

    if (f->n_offset != 0 && !*AT(msg, f->n_offset, protobuf_c_boolean))
        return NULL;
    o = codec_write(f->sub, msg);
    if (f->n_offset != 0 || (f->flags & CODEC_ALWAYS) || json_object_size(o) > 0)
        return o;
    json_decref(o);
    return NULL;
}

/* Return: NULL when the member is left out. */
static json_t *write_field(const struct codec_field *f, const void *msg)
{
    bool always = (f->flags & CODEC_ALWAYS) != 0 ||
                  (f->given_offset != 0 && *AT(msg, f->given_offset, protobuf_c_boolean));
    size_t n;

    switch (f->kind) {
    case CODEC_STRING:
        return write_string(f, msg, always);
    case CODEC_STRINGS:
        n = *AT(msg, f->n_offset, size_t);
        return n != 0 || always ? codec_strings(n, *AT(msg, f->offset, char **)) : NULL;
    case CODEC_I64:
    case CODEC_U64:
    case CODEC_I32:
    case CODEC_U32:
        return integer(always, codec_integer_at(f, msg));
    case CODEC_DOUBLE: {
        double d = *AT(msg, f->offset, double);

        if (d == (double)(json_int_t)d)
            return integer(always, (json_int_t)d); /* Go writes 0, not 0.0 */
        return json_real(d);
    }
    case CODEC_BOOL:
        return *AT(msg, f->offset, protobuf_c_boolean) || always
                   ? json_boolean(*AT(msg, f->offset, protobuf_c_boolean))
                   : NULL;
    case CODEC_BASE64:
        return write_bytes(f, msg, always);
    case CODEC_LABELS:
        n = *AT(msg, f->n_offset, size_t);
        return n != 0 || always ? codec_labels(n, *AT(msg, f->offset, void **)) : NULL;
    case CODEC_ENUM:
        return *AT(msg, f->offset, int) != 0 || always
                   ? json_string(f->names[*AT(msg, f->offset, int)])
                   : NULL;
    case CODEC_OPT_I64:
    case CODEC_OPT_BOOL:
        return write_optional(f, msg);
    case CODEC_MSG:
        return codec_write(f->sub, *AT(msg, f->offset, void *));
    case CODEC_MSGS:
        n = *AT(msg, f->n_offset, size_t);
        return n != 0 || always ? write_msgs(f, msg) : NULL;
    case CODEC_PART:
        return write_part(f, msg);
    case CODEC_REFUSED: /* some clients expect the member to exist */
        return always ? json_null() : NULL;
    case CODEC_CUSTOM:
        break;
    }
    return NULL;
}

int codec_write_into(const struct codec *c, const void *msg, json_t *object)
{
    for (size_t i = 0; i < c->n_fields; i++) {
        const struct codec_field *f = &c->fields[i];
        json_t *v;

        if (f->flags & CODEC_READ_ONLY)
            continue;
        if (f->kind == CODEC_CUSTOM) {
            if (f->write != NULL && f->write(msg, object, f->json) < 0)
                return -ENOMEM;
            continue;
        }
        v = write_field(f, msg);
        if (v != NULL && json_object_set_new(object, f->json, v) < 0)
            return -ENOMEM;
    }
    return 0;
}

json_t *codec_write(const struct codec *c, const void *msg)
{
    json_t *o;

    if (msg == NULL)
        return NULL;
    o = json_object();
    if (codec_write_into(c, msg, o) < 0) {
        json_decref(o);
        return NULL;
    }
    return o;
}

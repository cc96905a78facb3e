/* SPDX-License-Identifier: Apache-2.0
 * codec.c - read JSON into protobuf messages. codec_write.c does the reverse. */
#include "common/json/codec.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/macro.h"
#include "common/json/codec_priv.h"
#include "common/json/member.h"
#include "proto/pb.h"
#include "swarm/v1/objects.pb-c.h"

static const char *json_type_name(const json_t *v)
{
    if (json_is_object(v))
        return "object";
    if (json_is_array(v))
        return "array";
    if (json_is_string(v))
        return "string";
    return json_is_boolean(v) ? "bool" : "number";
}

/* Where the reader stands, for error texts: one entry a nested object. */
#define PATH_MAX_DEPTH 16
#define PATH_CHARS     160
static _Thread_local struct {
    const char *type[PATH_MAX_DEPTH];
    const char *member[PATH_MAX_DEPTH];
    size_t depth;
} at_member;

static void enter(const char *type, const char *member)
{
    if (at_member.depth < PATH_MAX_DEPTH) {
        at_member.type[at_member.depth] = type;
        at_member.member[at_member.depth] = member;
    }
    at_member.depth++;
}

/* Builds the path of the member being read, such as "TaskTemplate.ContainerSpec.Image". */
static void path_to(const char *member, char path[PATH_CHARS])
{
    size_t n = SW_MIN(at_member.depth, (size_t)PATH_MAX_DEPTH);
    size_t len = 0;

    path[0] = '\0';
    for (size_t i = 0; i < n && len < PATH_CHARS; i++) {
        if (i > 0 && strcmp(at_member.member[i], at_member.member[i - 1]) == 0)
            continue; /* read into an embedded message of its own */
        len += (size_t)snprintf(path + len, PATH_CHARS - len, "%s%s", i > 0 ? "." : "",
                                at_member.member[i]);
    }
    if (member != NULL && len < PATH_CHARS &&
        (n == 0 || strcmp(member, at_member.member[n - 1]) != 0))
        (void)snprintf(path + len, PATH_CHARS - len, "%s%s", n > 0 ? "." : "", member);
}

int codec_type_error(const json_t *value, const char *member, const char *wanted,
                     struct sw_err *err)
{
    size_t n = SW_MIN(at_member.depth, (size_t)PATH_MAX_DEPTH);
    char path[PATH_CHARS];

    if (n == 0 && member == NULL)
        return sw_err_set(err, SW_E_INVALID, "json: cannot unmarshal %s into Go value of type %s",
                          json_type_name(value), wanted);
    path_to(member, path);
    return sw_err_set(
        err, SW_E_INVALID, "json: cannot unmarshal %s into Go struct field %s%s%s of type %s",
        json_type_name(value), n > 0 ? at_member.type[n - 1] : "", n > 0 ? "." : "", path, wanted);
}

int codec_refuse(const char *member, const char *value, struct sw_err *err)
{
    char path[PATH_CHARS];

    path_to(member, path);
    return value != NULL ? sw_err_set(err, SW_E_UNSUPPORTED,
                                      "%s \"%.100s\" is not supported by swarmd", path, value)
                         : sw_err_set(err, SW_E_UNSUPPORTED, "%s is not supported by swarmd", path);
}

/* ---- values that an earlier version accepted ------------------------------------------------- */

#define WARNINGS_MAX 32

/* The message being replaced, as JSON, and the warnings; NULL outside codec_read_request(). */
static _Thread_local const json_t *previous;
static _Thread_local struct sw_strs *ignored;

/* Return: true if @at has @value at the path being read. In an array any element may match, since
 * elements have no names. */
static bool has_value_at_path(const json_t *at, size_t depth, const char *member,
                              const json_t *value)
{
    size_t n = SW_MIN(at_member.depth, (size_t)PATH_MAX_DEPTH);
    const json_t *e;
    size_t i;

    if (json_is_array(at) && !(depth == n && member == NULL && json_is_array(value))) {
        json_array_foreach((json_t *)(uintptr_t)at, i, e)
        {
            if (has_value_at_path(e, depth, member, value))
                return true;
        }
        return false;
    }
    if (depth == n)
        return member != NULL ? has_value_at_path(docker_json_get(at, member), depth, NULL, value)
                              : at != NULL && json_equal(at, value);
    if (depth > 0 && strcmp(at_member.member[depth], at_member.member[depth - 1]) == 0)
        return has_value_at_path(at, depth + 1, member,
                                 value); /* read into an embedded message of its own */
    return at != NULL && has_value_at_path(docker_json_get(at, at_member.member[depth]), depth + 1,
                                           member, value);
}

bool codec_was_taken(const char *member, const json_t *value)
{
    return previous != NULL && has_value_at_path(previous, 0, member, value);
}

bool codec_ignore(const char *member)
{
    SW_CLEANUP(sw_free_ptr) char *text = NULL;
    char path[PATH_CHARS];

    if (ignored == NULL)
        return false;
    path_to(member, path);
    text = sw_asprintf("%s is ignored: the field or its value is not supported by swarmd", path);
    if (ignored->n < WARNINGS_MAX && !sw_strs_has(ignored, text))
        sw_strs_add(ignored, text);
    return true;
}

static bool try_ignore(const struct codec_field *f, const char *member)
{
    return (f->flags & CODEC_WARN) && codec_ignore(member);
}

int codec_read_request(const struct codec *c, void *msg, const json_t *object, const void *was,
                       struct sw_strs *warnings, struct sw_err *err)
{
    json_t *shown = codec_write(c, was);
    int r;

    if (was != NULL && shown == NULL)
        return sw_err_set(err, -ENOMEM, "out of memory");
    previous = shown;
    ignored = warnings;
    r = codec_read(c, msg, object, err);
    previous = NULL;
    ignored = NULL;
    json_decref(shown);
    return r;
}

int codec_index_of(const struct codec_field *f, const char *s)
{
    for (int i = 0; f->names[i] != NULL; i++) {
        if ((f->kind == CODEC_LABELS ? strcmp(f->names[i], s) : strcasecmp(f->names[i], s)) == 0)
            return i;
    }
    return -1;
}

/* Empties a list, because a list in the input replaces the old one as a whole. */
static void empty_list(const struct codec_field *f, void *msg)
{
    size_t *n = AT(msg, f->n_offset, size_t);
    void ***array = AT(msg, f->offset, void **);

    for (size_t i = 0; i < *n; i++) {
        if (f->kind == CODEC_STRINGS)
            sw_free((*array)[i]);
        else
            pb_free((*array)[i]);
    }
    sw_free(*array);
    *array = NULL;
    *n = 0;
}

static int read_strings(const struct codec_field *f, void *msg, const json_t *v, struct sw_err *err)
{
    size_t *n = AT(msg, f->n_offset, size_t);
    char ***array = AT(msg, f->offset, char **);

    if (!json_is_array(v))
        return codec_type_error(v, f->json, "[]string", err);
    empty_list(f, msg);
    for (size_t i = 0; i < json_array_size(v); i++) {
        const json_t *e = json_array_get(v, i);

        if (!json_is_string(e))
            return codec_type_error(e, f->json, "string", err);
        pb_add(n, array, sw_strdup(json_string_value(e)));
    }
    return 0;
}

static int read_labels(const struct codec_field *f, void *msg, json_t *v, struct sw_err *err)
{
    size_t *n = AT(msg, f->n_offset, size_t);
    Swarm__V1__Label ***array = AT(msg, f->offset, Swarm__V1__Label **);
    const char *key;
    json_t *e;

    if (!json_is_object(v))
        return codec_type_error(v, f->json, "map[string]string", err);
    empty_list(f, msg);
    json_object_foreach(v, key, e)
    {
        Swarm__V1__Label *l;

        if (!json_is_string(e))
            return codec_type_error(e, f->json, "string", err);
        if (f->names != NULL && codec_index_of(f, key) < 0 && !codec_was_taken(key, e)) {
            if (try_ignore(f, key))
                continue;
            return codec_refuse(key, NULL, err);
        }
        l = pb_new(&swarm__v1__label__descriptor);
        pb_set_string(&l->key, key);
        pb_set_string(&l->value, json_string_value(e));
        pb_add(n, array, l);
    }
    return 0;
}

static int bad_choice(const struct codec_field *f, const char *s, struct sw_err *err)
{
    return sw_err_set(err, SW_E_INVALID, "%s: \"%s\"", f->bad_name != NULL ? f->bad_name : f->json,
                      s);
}

static int read_enum(const struct codec_field *f, void *msg, const json_t *v, struct sw_err *err)
{
    const char *s = json_string_value(v);
    int i;

    if (s == NULL)
        return codec_type_error(v, f->json, "string", err);
    if (s[0] == '\0' && (f->flags & CODEC_CHOSEN) == 0)
        return 0;
    i = codec_index_of(f, s);
    if (i < 0)
        return bad_choice(f, s, err);
    *AT(msg, f->offset, int) = i;
    return 0;
}

static int read_integer(const struct codec_field *f, void *msg, const json_t *v, struct sw_err *err)
{
    json_int_t n = json_integer_value(v);

    /* A client in JavaScript or Lua may send 1e9 for an integer. */
    if (json_is_real(v) && json_real_value(v) >= -0x1p63 && json_real_value(v) < 0x1p63 &&
        json_real_value(v) == (double)(json_int_t)json_real_value(v))
        n = (json_int_t)json_real_value(v);
    else if (!json_is_integer(v))
        return codec_type_error(v, f->json, "int64", err);
    if (n == 0 && (f->flags & CODEC_NO_ZERO))
        return 0;
    if ((f->flags & CODEC_NO_EFFECT) && n != codec_integer_at(f, msg))
        (void)codec_ignore(NULL);
    if (f->kind == CODEC_I64) {
        *AT(msg, f->offset, int64_t) = n;
        return 0;
    }
    if (f->kind == CODEC_I32) {
        if (n < INT32_MIN || n > INT32_MAX)
            return codec_type_error(v, f->json, "int32", err);
        *AT(msg, f->offset, int32_t) = (int32_t)n;
        return 0;
    }
    if (n < 0 || (f->kind == CODEC_U32 && n > UINT32_MAX))
        return codec_type_error(v, f->json, f->kind == CODEC_U32 ? "uint32" : "uint64", err);
    if (f->kind == CODEC_U32)
        *AT(msg, f->offset, uint32_t) = (uint32_t)n;
    else
        *AT(msg, f->offset, uint64_t) = (uint64_t)n;
    return 0;
}

static int read_optional(const struct codec_field *f, void *msg, const json_t *v,
                         struct sw_err *err)
{
    const bool is_bool = f->kind == CODEC_OPT_BOOL;
    void **value = AT(msg, f->offset, void *);

    if (is_bool ? !json_is_boolean(v) : !json_is_integer(v))
        return codec_type_error(v, f->json, is_bool ? "bool" : "int64", err);
    pb_free(*value);
    *value = pb_new(is_bool ? &swarm__v1__optional_bool__descriptor
                            : &swarm__v1__optional_int64__descriptor);
    if (is_bool)
        ((Swarm__V1__OptionalBool *)*value)->value = json_is_true(v);
    else
        ((Swarm__V1__OptionalInt64 *)*value)->value = json_integer_value(v);
    return 0;
}

static int read_msgs(const struct codec_field *f, void *msg, const json_t *v, struct sw_err *err)
{
    size_t *n = AT(msg, f->n_offset, size_t);
    void ***array = AT(msg, f->offset, void **);

    if (!json_is_array(v))
        return codec_type_error(v, f->json, "array", err);
    empty_list(f, msg);
    for (size_t i = 0; i < json_array_size(v); i++) {
        void *sub;
        int r = codec_decode(f->sub, json_array_get(v, i), &sub, err);

        if (r < 0)
            return r;
        pb_add(n, array, sub);
    }
    return 0;
}

static int read_bytes(const struct codec_field *f, void *msg, const json_t *v, struct sw_err *err)
{
    ProtobufCBinaryData *b = AT(msg, f->offset, ProtobufCBinaryData);

    if (!json_is_string(v))
        return codec_type_error(v, f->json, "string", err);
    sw_free(b->data);
    *b = (ProtobufCBinaryData){ 0 };
    return sw_base64_decode(json_string_value(v), &b->data, &b->len, err);
}

static int read_string(const struct codec_field *f, void *msg, const json_t *v, struct sw_err *err)
{
    if (!json_is_string(v))
        return codec_type_error(v, f->json, "string", err);
    if (json_string_length(v) != strlen(json_string_value(v)))
        return sw_err_set(err, SW_E_INVALID, "%s contains a zero byte", f->json);
    if (json_string_length(v) == 0 && (f->flags & CODEC_NO_ZERO))
        return 0;
    if (f->names != NULL && json_string_length(v) > 0 &&
        codec_index_of(f, json_string_value(v)) < 0 && !codec_was_taken(NULL, v))
        return try_ignore(f, NULL) ? 0 : bad_choice(f, json_string_value(v), err);
    pb_set_string(AT(msg, f->offset, char *), json_string_value(v));
    return 0;
}

static int read_msg(const struct codec_field *f, void *msg, const json_t *v, struct sw_err *err)
{
    void **sub = AT(msg, f->offset, void *);

    return *sub != NULL ? codec_read(f->sub, *sub, v, err) : codec_decode(f->sub, v, sub, err);
}

static int read_part(const struct codec_field *f, void *msg, const json_t *v, struct sw_err *err)
{
    if (f->n_offset != 0)
        *AT(msg, f->n_offset, protobuf_c_boolean) = true;
    return codec_read(f->sub, msg, v, err);
}

/* Return: true if @v holds only zero values. Clients send members that the user has not set. */
static bool is_zero_value(const json_t *v)
{
    const json_t *e;
    const char *key;
    size_t i;

    json_array_foreach((json_t *)(uintptr_t)v, i, e)
    {
        if (!is_zero_value(e))
            return false;
    }
    json_object_foreach((json_t *)(uintptr_t)v, key, e)
    {
        if (!is_zero_value(e))
            return false;
    }
    if (json_is_string(v))
        return json_string_length(v) == 0;
    return !json_is_true(v) && (!json_is_number(v) || json_number_value(v) == 0);
}

static bool is_accepted_value(const struct codec_field *f, const json_t *v)
{
    return f->names != NULL && json_is_string(v) && codec_index_of(f, json_string_value(v)) >= 0;
}

/* The error has the row's description, if there is one, and the member's path. */
static int refuse(const struct codec_field *f, struct sw_err *err)
{
    char name[PATH_CHARS];

    if (f->bad_name == NULL)
        return codec_refuse(NULL, NULL, err);
    path_to(NULL, name);
    return sw_err_set(err, SW_E_UNSUPPORTED, "%s is not supported by swarmd: %s", f->bad_name,
                      name);
}

static int read_field(const struct codec_field *f, void *msg, json_t *v, struct sw_err *err)
{
    if ((f->flags & CODEC_FORMER) && !codec_was_taken(NULL, v))
        return is_zero_value(v) || try_ignore(f, NULL) ? 0 : refuse(f, err);
    switch (f->kind) {
    case CODEC_STRING:
        return read_string(f, msg, v, err);
    case CODEC_STRINGS:
        return read_strings(f, msg, v, err);
    case CODEC_I64:
    case CODEC_U64:
    case CODEC_I32:
    case CODEC_U32:
        return read_integer(f, msg, v, err);
    case CODEC_DOUBLE:
        if (!json_is_number(v))
            return codec_type_error(v, f->json, "float32", err);
        *AT(msg, f->offset, double) = json_number_value(v);
        return 0;
    case CODEC_BOOL:
        if (!json_is_boolean(v))
            return codec_type_error(v, f->json, "bool", err);
        *AT(msg, f->offset, protobuf_c_boolean) = json_is_true(v);
        return 0;
    case CODEC_BASE64:
        return read_bytes(f, msg, v, err);
    case CODEC_LABELS:
        return read_labels(f, msg, v, err);
    case CODEC_ENUM:
        return read_enum(f, msg, v, err);
    case CODEC_OPT_I64:
    case CODEC_OPT_BOOL:
        return read_optional(f, msg, v, err);
    case CODEC_MSG:
        return read_msg(f, msg, v, err);
    case CODEC_MSGS:
        return read_msgs(f, msg, v, err);
    case CODEC_PART:
        return read_part(f, msg, v, err);
    case CODEC_REFUSED:
        if (f->names != NULL && !json_is_string(v) && !is_zero_value(v))
            return codec_type_error(v, f->json, "string", err);
        return is_zero_value(v) || is_accepted_value(f, v) || try_ignore(f, NULL) ? 0
                                                                                  : refuse(f, err);
    case CODEC_CUSTOM:
        return f->read(msg, v, err);
    }
    return 0;
}

int codec_read(const struct codec *c, void *msg, const json_t *object, struct sw_err *err)
{
    if (!json_is_object(object))
        return codec_type_error(object, NULL, c->type, err);
    for (size_t i = 0; i < c->n_fields; i++) {
        const struct codec_field *f = &c->fields[i];
        json_t *v;
        int r;

        if ((f->flags & CODEC_WRITE_ONLY) || (f->kind == CODEC_CUSTOM && f->read == NULL))
            continue;
        v = docker_json_get(object, f->json);
        if (v == NULL)
            continue;
        if (f->given_offset != 0)
            *AT(msg, f->given_offset, protobuf_c_boolean) = true;
        enter(c->type, f->json);
        r = read_field(f, msg, v, err);
        at_member.depth--;
        if (r < 0)
            return r;
    }
    return 0;
}

int codec_decode(const struct codec *c, const json_t *object, void *out, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) void *msg = pb_new(c->desc);
    const int r = codec_read(c, msg, object, err);

    if (r < 0)
        return r;
    *(void **)out = sw_steal(msg);
    return 0;
}

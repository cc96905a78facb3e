/* SPDX-License-Identifier: Apache-2.0
 * codec.h - JSON of the Engine API <-> protobuf messages, driven by tables.
 *
 * One row describes one member of a JSON object: its name, its kind, and where its value lives in
 * the message. Reading follows Go's rules (names in any case, null is absent, unknown is ignored, a
 * wrong type is an error that names the member); writing leaves zero values out, as "omitempty"
 * does, unless the row says CODEC_ALWAYS.
 *
 * A member that the API documents but we do not implement also has a row, so that it is refused
 * with its full path, or ignored with a warning if an earlier version accepted it. A value that
 * such a version stored is still shown, and is kept if a client sends it back unchanged.
 *
 * An update is read into a copy of the current message. An absent member keeps its value, and a
 * present one replaces it: lists and maps as a whole, objects member by member. */
#ifndef SWARM_COMMON_JSON_CODEC_H
#define SWARM_COMMON_JSON_CODEC_H

#include <jansson.h>
#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/base/strs.h"

enum codec_kind {
    CODEC_STRING,
    CODEC_STRINGS,
    CODEC_I64,
    CODEC_U64,
    CODEC_I32,
    CODEC_U32,
    CODEC_DOUBLE,
    CODEC_BOOL,
    CODEC_BASE64,  /* bytes */
    CODEC_LABELS,  /* repeated Label <-> object of strings */
    CODEC_ENUM,    /* int <-> one of codec_field.names */
    CODEC_OPT_I64, /* OptionalInt64 */
    CODEC_OPT_BOOL,
    CODEC_MSG,
    CODEC_MSGS,
    CODEC_PART,    /* a nested JSON object whose members are stored in the enclosing message */
    CODEC_REFUSED, /* refused with 501 unless the value is empty: null, false, 0, "", [], {} */
    CODEC_CUSTOM,  /* codec_field.read and .write do it */
};

enum {
    CODEC_ALWAYS = 1,
    CODEC_READ_ONLY = 2,
    CODEC_WRITE_ONLY = 4,
    CODEC_NO_ZERO = 8,    /* 0 and "" are treated as absent */
    CODEC_NO_EFFECT = 16, /* an integer that is only stored; a change goes to codec_ignore() */
    CODEC_CHOSEN = 32,    /* ENUM: "" is refused instead of selecting the default */
    /* like CODEC_REFUSED, but a value that an earlier version stored is shown and kept */
    CODEC_FORMER = 64,
    CODEC_WARN = 128, /* an unsupported value or key goes to codec_ignore() before it is refused */
};

struct codec;

struct codec_field {
    const char *json;
    enum codec_kind kind;
    unsigned flags;
    size_t offset; /* of the value, or of the array's pointer */
    /* offset of the array's length; PART: of a bool that is set if it was present */
    size_t n_offset;
    /* of a bool that says that the member is present, even with a zero value; or 0 */
    size_t given_offset;
    const struct codec *sub; /* MSG, MSGS, PART */
    /* NULL-terminated. ENUM: the names, indexed by value. STRING, LABELS: the only allowed values
     * or keys. REFUSED: values that are accepted anyway. */
    const char *const *names;
    /* ENUM, STRING: the start of the error, as in "invalid MountType". REFUSED: a description of
     * the feature, or NULL to give only the member's path. */
    const char *bad_name;
    /** read() - @value is never null or absent. write() - add to @object, or not. */
    int (*read)(void *msg, const json_t *value, struct sw_err *err);
    int (*write)(const void *msg, json_t *object, const char *name);
};

struct codec {
    const char *type; /* Go's name of the struct, for error texts */
    const ProtobufCMessageDescriptor *desc;
    const struct codec_field *fields;
    size_t n_fields;
};

/** codec_read() - fill or update @msg from @object.
 * Return: 0; SW_E_INVALID or SW_E_UNSUPPORTED, naming the member; -ENOMEM. */
[[nodiscard]] int codec_read(const struct codec *c, void *msg, const json_t *object,
                             struct sw_err *err);
/** codec_decode() - a new message. @out: pb_free(). */
[[nodiscard]] int codec_decode(const struct codec *c, const json_t *object, void *out,
                               struct sw_err *err);
/**
 * codec_read_request() - like codec_read(), but accept what earlier versions accepted
 * @was:      the message that @msg will replace, or NULL. An unsupported value is kept if @was has
 *            it too, so that an unchanged specification stays equal.
 * @warnings: receives a text for each ignored member, up to a limit. Control characters in the
 *            keys of maps are not escaped.
 */
[[nodiscard]] int codec_read_request(const struct codec *c, void *msg, const json_t *object,
                                     const void *was, struct sw_strs *warnings, struct sw_err *err);
/** codec_write() - the message as an object; NULL message or memory gone: NULL. */
json_t *codec_write(const struct codec *c, const void *msg);
/* codec_write() of a compound literal of the type @T. Its strings may be NULL, or borrowed with CODEC_TEXT(). */
#define CODEC_WRITE(c, T, ...) codec_write(&(c), &(T){ __VA_ARGS__ })
#define CODEC_TEXT(s)          ((char *)(uintptr_t)(const char *){ s })
/** codec_write_into() - add the members to @object. Return: 0, -ENOMEM. */
[[nodiscard]] int codec_write_into(const struct codec *c, const void *msg, json_t *object);

/* For custom members. */
json_t *codec_strings(size_t n, char *const *strings);
json_t *codec_labels(size_t n, void *const *labels);
/** codec_type_error() - in Go's words, with the path to the member that is read; @member: below it,
 * NULL or its own name: itself. */
[[nodiscard]] int codec_type_error(const json_t *value, const char *member, const char *wanted,
                                   struct sw_err *err);
/** codec_was_taken() - in codec_read_request(), check whether the old message has @value at this
 * place. @member is a child of the member being read, or NULL for that member itself. */
bool codec_was_taken(const char *member, const json_t *value);
/** codec_ignore() - warn that @member, named as for codec_refuse(), is ignored. Return: false
 * outside codec_read_request(), where no warning can be given. */
bool codec_ignore(const char *member);
/**
 * codec_refuse() - set the error "TaskTemplate.LogDriver.Options.x is not supported by swarmd"
 * @member: a child of the member being read, or NULL for that member itself
 * @value:  quoted after the path; may be NULL
 *
 * Return: SW_E_UNSUPPORTED.
 */
[[nodiscard]] int codec_refuse(const char *member, const char *value, struct sw_err *err);

#endif

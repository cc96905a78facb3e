/* SPDX-License-Identifier: Apache-2.0
 * table.h - macros for the rows of a codec table. Include it only in files that define tables. */
#ifndef SWARM_COMMON_JSON_TABLE_H
#define SWARM_COMMON_JSON_TABLE_H

#include <stddef.h>

#include "common/json/codec.h"

/* T: the message's type; m: its member; js: the name in JSON; k: the kind. */
#define F(T, m, js, k)                                                                             \
    {                                                                                              \
        .json = js, .kind = k, .offset = offsetof(T, m)                                            \
    }
#define F_ALWAYS(T, m, js, k)                                                                      \
    {                                                                                              \
        .json = js, .kind = k, .offset = offsetof(T, m), .flags = CODEC_ALWAYS                     \
    }
#define F_LIST(T, m, js, k)                                                                        \
    {                                                                                              \
        .json = js, .kind = k, .offset = offsetof(T, m), .n_offset = offsetof(T, n_##m)            \
    }
#define F_MSG(T, m, js, c)                                                                         \
    {                                                                                              \
        .json = js, .kind = CODEC_MSG, .offset = offsetof(T, m), .sub = &(c)                       \
    }
#define F_MSGS(T, m, js, c)                                                                        \
    {                                                                                              \
        .json = js, .kind = CODEC_MSGS, .offset = offsetof(T, m), .n_offset = offsetof(T, n_##m),  \
        .sub = &(c)                                                                                \
    }
/* c: the address of the elements' codec, or NULL. */
#define F_LIST_ALWAYS(T, m, js, k, c)                                                              \
    {                                                                                              \
        .json = js, .kind = k, .offset = offsetof(T, m), .n_offset = offsetof(T, n_##m), .sub = c, \
        .flags = CODEC_ALWAYS                                                                      \
    }
/* A zero value is written if the bool @given is set. Reading the member sets it. */
#define F_IF(T, m, js, k, given)                                                                   \
    {                                                                                              \
        .json = js, .kind = k, .offset = offsetof(T, m), .given_offset = offsetof(T, given)        \
    }
#define F_LIST_IF(T, m, js, k, c, given)                                                           \
    {                                                                                              \
        .json = js, .kind = k, .offset = offsetof(T, m), .n_offset = offsetof(T, n_##m), .sub = c, \
        .given_offset = offsetof(T, given)                                                         \
    }
#define F_ENUM(T, m, js, nm, bad)                                                                  \
    {                                                                                              \
        .json = js, .kind = CODEC_ENUM, .offset = offsetof(T, m), .names = nm, .bad_name = bad,    \
        .flags = CODEC_ALWAYS                                                                      \
    }
/* A nested JSON object whose members are stored in the enclosing message. */
#define F_PART(js, c)                                                                              \
    {                                                                                              \
        .json = js, .kind = CODEC_PART, .sub = &(c), .flags = CODEC_ALWAYS                         \
    }
#define F_PART_IF(T, given, js, c)                                                                 \
    {                                                                                              \
        .json = js, .kind = CODEC_PART, .n_offset = offsetof(T, given), .sub = &(c)                \
    }
#define F_REFUSED(js)                                                                              \
    {                                                                                              \
        .json = js, .kind = CODEC_REFUSED                                                          \
    }
/* An unsupported member that earlier versions accepted and did not store. */
#define F_IGNORED(js)                                                                              \
    {                                                                                              \
        .json = js, .kind = CODEC_REFUSED, .flags = CODEC_WARN                                     \
    }
/* An unsupported member that earlier versions accepted and may have stored. */
#define F_FORMER(T, m, js, k)                                                                      \
    {                                                                                              \
        .json = js, .kind = k, .flags = CODEC_FORMER | CODEC_WARN, .offset = offsetof(T, m)        \
    }
#define F_REFUSED_AS(js, description)                                                              \
    {                                                                                              \
        .json = js, .kind = CODEC_REFUSED, .bad_name = description                                 \
    }
#define F_ONE_OF(T, m, js, nm, bad)                                                                \
    {                                                                                              \
        .json = js, .kind = CODEC_STRING, .offset = offsetof(T, m), .names = nm, .bad_name = bad   \
    }
#define F_ONE_OF_OR_IGNORED(T, m, js, nm, bad)                                                     \
    {                                                                                              \
        .json = js, .kind = CODEC_STRING, .offset = offsetof(T, m), .names = nm, .bad_name = bad,  \
        .flags = CODEC_WARN                                                                        \
    }
/* A map that stores only the keys in @nm. */
#define F_KEYS(T, m, js, nm)                                                                       \
    {                                                                                              \
        .json = js, .kind = CODEC_LABELS, .offset = offsetof(T, m),                                \
        .n_offset = offsetof(T, n_##m), .names = nm, .flags = CODEC_WARN                           \
    }
#define F_FLAGS(T, m, js, k, fl)                                                                   \
    {                                                                                              \
        .json = js, .kind = k, .offset = offsetof(T, m), .flags = fl                               \
    }
#define F_CUSTOM(js, r, w)                                                                         \
    {                                                                                              \
        .json = js, .kind = CODEC_CUSTOM, .read = r, .write = w                                    \
    }
#define CODEC(go, descriptor, rows)                                                                \
    {                                                                                              \
        go, &(descriptor), rows, sizeof(rows) / sizeof((rows)[0])                                  \
    }

#endif

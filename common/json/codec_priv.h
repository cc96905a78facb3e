/* SPDX-License-Identifier: Apache-2.0
 * codec_priv.h - shared by the reading and the writing half of the codec. */
#ifndef SWARM_COMMON_JSON_CODEC_PRIV_H
#define SWARM_COMMON_JSON_CODEC_PRIV_H

#include "common/json/codec.h"

/* A member of a message by its offset. */
#define AT(msg, off, type) ((type *)(void *)((char *)(uintptr_t)(msg) + (off)))

/** codec_integer_at() - the value of an I64, U64, I32 or U32 row. */
json_int_t codec_integer_at(const struct codec_field *f, const void *msg);

/** codec_index_of() - the index of @s among the row's names, or -1. Case is ignored, except for the
 * keys of CODEC_LABELS. */
int codec_index_of(const struct codec_field *f, const char *s);

#endif

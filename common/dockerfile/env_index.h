/* SPDX-License-Identifier: Apache-2.0
 * env_index.h - find a variable in a list of "NAME=value" in constant time. */
#ifndef SWARM_COMMON_DOCKERFILE_ENV_INDEX_H
#define SWARM_COMMON_DOCKERFILE_ENV_INDEX_H

#include "common/base/map.h"
#include "common/base/strs.h"

#define ENV_INDEX_ABSENT SIZE_MAX

/* {0} is empty. */
struct env_index {
    struct sw_map positions; /* plus one */
    struct sw_strs names;    /* owns the keys */
};

void env_index_fini(struct env_index *x);
/** env_index_set() - record the @position of @entry, which is "NAME" or "NAME=value". It replaces an
 * earlier position of that name. The name is copied. */
void env_index_set(struct env_index *x, const char *entry, size_t position);
/** env_index_get() - Return: the position of the name in @entry, or ENV_INDEX_ABSENT. */
size_t env_index_get(const struct env_index *x, const char *entry);

#endif

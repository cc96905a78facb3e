/* SPDX-License-Identifier: Apache-2.0 */
#include "common/dockerfile/env_index.h"

#include <string.h>

#include "common/base/alloc.h"

void env_index_fini(struct env_index *x)
{
    sw_map_fini(&x->positions);
    sw_strs_fini(&x->names);
}

void env_index_set(struct env_index *x, const char *entry, size_t position)
{
    sw_strs_add_n(&x->names, entry, strcspn(entry, "="));
    sw_strmap_set(&x->positions, x->names.v[x->names.n - 1], (void *)(uintptr_t)(position + 1));
}

size_t env_index_get(const struct env_index *x, const char *entry)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_strndup(entry, strcspn(entry, "="));
    const void *found = sw_strmap_get(&x->positions, name);

    return found != NULL ? (uintptr_t)found - 1 : ENV_INDEX_ABSENT;
}

/* SPDX-License-Identifier: Apache-2.0
 * label_list.h - find and add the entries of a repeated Label field, such as labels or options. */
#ifndef SWARM_PROTO_LABEL_LIST_H
#define SWARM_PROTO_LABEL_LIST_H

#include <string.h>

#include "proto/pb.h"
#include "swarm/v1/objects.pb-c.h"

/** label_list_get() - the first value of @key, borrowed from @list; NULL if there is none. */
static inline const char *label_list_get(size_t n, Swarm__V1__Label *const *list, const char *key)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(list[i]->key, key) == 0)
            return list[i]->value;
    }
    return NULL;
}

/** label_list_add() - append a copy of @key and @value, even if @key is there already. */
static inline void label_list_add(size_t *n, Swarm__V1__Label ***list, const char *key,
                                  const char *value)
{
    Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);

    pb_set_string(&l->key, key);
    pb_set_string(&l->value, value);
    pb_add(n, list, l);
}

#endif

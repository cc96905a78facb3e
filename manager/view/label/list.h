/* SPDX-License-Identifier: Apache-2.0
 * list.h - find, add and remove entries of a repeated Label field. Pure. */
#ifndef SWARM_MANAGER_VIEW_LABEL_LIST_H
#define SWARM_MANAGER_VIEW_LABEL_LIST_H

#include "proto/label_list.h"
#include "swarm/v1/objects.pb-c.h"

/** label_list_find() - the value of @key, borrowed, or NULL if it is absent. */
const char *label_list_find(Swarm__V1__Label *const *labels, size_t n, const char *key);
/** label_list_remove() - remove @key from the labels of @a, which may be NULL. */
void label_list_remove(Swarm__V1__Annotations *a, const char *key);

#endif

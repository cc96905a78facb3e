/* SPDX-License-Identifier: Apache-2.0
 * list.c - see list.h. */
#include "manager/view/label/list.h"

#include <string.h>

#include "proto/pb.h"

const char *label_list_find(Swarm__V1__Label *const *labels, size_t n, const char *key)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(labels[i]->key, key) == 0)
            return labels[i]->value;
    }
    return NULL;
}

void label_list_remove(Swarm__V1__Annotations *a, const char *key)
{
    for (size_t i = a != NULL ? a->n_labels : 0; i-- > 0;) {
        if (strcmp(a->labels[i]->key, key) != 0)
            continue;
        pb_free(a->labels[i]);
        memmove(&a->labels[i], &a->labels[i + 1], (--a->n_labels - i) * sizeof(void *));
    }
}

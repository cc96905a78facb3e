/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/base/sort.h"

#include <stdlib.h>

struct entry {
    json_t *value;
    size_t index;
    int (*compare)(const void *, const void *);
};

static int by_value_and_index(const void *a, const void *b)
{
    const struct entry *x = a, *y = b;
    const int r = x->compare(&x->value, &y->value);

    return r != 0 ? r : (x->index > y->index) - (x->index < y->index);
}

void sort_stable(json_t *array, int (*compare)(const void *, const void *))
{
    const size_t n = json_array_size(array);
    SW_CLEANUP(sw_free_ptr) struct entry *entries = cli_alloc((n + 1) * sizeof(*entries));

    for (size_t i = 0; i < n; i++)
        entries[i] = (struct entry){ json_incref(json_array_get(array, i)), i, compare };
    qsort(entries, n, sizeof(*entries), by_value_and_index);
    for (size_t i = 0; i < n; i++)
        json_array_set_new(array, i, entries[i].value);
}

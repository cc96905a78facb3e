/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/natural.h"

#include <stdlib.h>

struct entry {
    json_t *value;
    const char *name;
    size_t at;
};

static int by_name(const void *x, const void *y)
{
    const struct entry *a = x, *b = y;
    int r = natural_compare(a->name, b->name);

    return r != 0 ? r : (a->at > b->at) - (a->at < b->at);
}

void natural_sort(json_t *array, const char *path)
{
    size_t n = json_array_size(array);
    struct entry *e = cli_alloc((n + 1) * sizeof(*e));
    size_t i;
    json_t *v;

    json_array_foreach(array, i, v)
    {
        e[i] = (struct entry){ json_incref(v), js_str(v, path), i };
    }
    qsort(e, n, sizeof(*e), by_name);
    for (i = 0; i < n; i++)
        json_array_set_new(array, i, e[i].value);
    sw_free(e);
}

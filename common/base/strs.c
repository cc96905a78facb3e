/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/strs.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"

void sw_strs_take(struct sw_strs *l, char *s)
{
    sw_array_reserve(l->v, l->n + 1, l->cap); /* also for the terminating NULL */
    l->v[l->n++] = sw_allocated(s);
    l->v[l->n] = NULL;
}

void sw_strs_add(struct sw_strs *l, const char *s)
{
    sw_strs_take(l, sw_strdup(s));
}

void sw_strs_add_n(struct sw_strs *l, const char *s, size_t n)
{
    sw_strs_take(l, sw_strndup(s, n));
}

void sw_strs_insert(struct sw_strs *l, const char *s)
{
    size_t at = 0;
    char *copy;

    while (at < l->n && strcmp(l->v[at], s) < 0)
        at++;
    if (at < l->n && strcmp(l->v[at], s) == 0)
        return;
    sw_strs_add(l, s);
    copy = l->v[l->n - 1];
    memmove(&l->v[at + 1], &l->v[at], (l->n - 1 - at) * sizeof(*l->v));
    l->v[at] = copy;
}

void sw_strs_remove(struct sw_strs *l, size_t i)
{
    sw_free(l->v[i]);
    memmove(&l->v[i], &l->v[i + 1], (l->n - i) * sizeof(*l->v)); /* with the final NULL */
    l->n--;
}

size_t sw_strs_index(const struct sw_strs *l, const char *s)
{
    size_t i = 0;

    while (i < l->n && strcmp(l->v[i], s) != 0)
        i++;
    return i;
}

bool sw_strs_has(const struct sw_strs *l, const char *s)
{
    return sw_strs_index(l, s) < l->n;
}

void sw_strs_fini(struct sw_strs *l)
{
    for (size_t i = 0; i < l->n; i++)
        sw_free(l->v[i]);
    sw_free(l->v);
    *l = (struct sw_strs){ 0 };
}

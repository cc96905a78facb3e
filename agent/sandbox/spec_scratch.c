/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/spec_parts.h"
#include "common/base/alloc.h"

void *spec_scratch_keep(struct spec_scratch *s, void *p)
{
    if (s->len == s->cap) {
        s->cap += 64;
        s->blocks = sw_realloc(s->blocks, s->cap * sizeof(*s->blocks));
    }
    s->blocks[s->len++] = p;
    return p;
}

void *spec_scratch_array(struct spec_scratch *s, size_t n, size_t size)
{
    void **p = n != 0 ? spec_scratch_keep(s, sw_calloc(n, sizeof(*p))) : NULL;
    char *items = n != 0 ? spec_scratch_keep(s, sw_calloc(n, size)) : NULL;

    for (size_t i = 0; i < n; i++)
        p[i] = items + i * size;
    return p;
}

void spec_scratch_fini(struct spec_scratch *s)
{
    for (size_t i = 0; i < s->len; i++)
        sw_free(s->blocks[i]);
    sw_free(s->blocks);
}

char *spec_text(const char *s)
{
    return (char *)(uintptr_t)(s != NULL ? s : "");
}

char **spec_texts(const char *const *list, size_t *n)
{
    *n = 0;
    while (list != NULL && list[*n] != NULL)
        (*n)++;
    return (char **)(uintptr_t)list;
}

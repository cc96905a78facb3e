/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/base/mem.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/compare.h"

void *cli_alloc(size_t n)
{
    return sw_calloc(1, n > 0 ? n : 1);
}

char *cli_strdup(const char *s)
{
    return sw_strdup(s != NULL ? s : "");
}

char *cli_strndup(const char *s, size_t n)
{
    return sw_strndup(s, n);
}

char *cli_printf(const char *fmt, ...)
{
    va_list ap;
    char *s = NULL;
    int n;

    va_start(ap, fmt);
    n = vsnprintf(NULL, 0, fmt, ap);
    va_end(ap);
    if (n < 0)
        n = 0;
    s = cli_alloc((size_t)n + 1);
    va_start(ap, fmt);
    vsnprintf(s, (size_t)n + 1, fmt, ap);
    va_end(ap);
    return s;
}

char *cli_take(struct sw_buf *b)
{
    if (b->len == 0 && !b->failed)
        return cli_strdup("");
    return sw_allocated(sw_buf_steal(b));
}

void strv_take(struct strv *l, char *s)
{
    sw_strs_take(l, s);
}

void strv_add(struct strv *l, const char *s)
{
    strv_take(l, cli_strdup(s));
}

char *strv_join(const struct strv *l, const char *between)
{
    struct sw_buf b = SW_BUF_INIT;

    for (size_t i = 0; i < l->n; i++)
        sw_buf_printf(&b, "%s%s", i > 0 ? between : "", l->v[i]);
    return cli_take(&b);
}

void strv_sort(struct strv *l)
{
    if (l->n > 1)
        qsort(l->v, l->n, sizeof(*l->v), sw_compare_strings);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/ignore.h"

#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/base/text.h"

#define DEPTH_MAX 512 /* path components; deeper paths are truncated */

struct pattern {
    struct sw_strs parts; /* the path components */
    bool negated;         /* starts with "!" */
};

struct sw_ignore {
    struct pattern *v;
    size_t n;
};

struct part { /* one path component; not NUL-terminated */
    const char *s;
    size_t len;
};

struct path {
    struct part parts[DEPTH_MAX];
    size_t n;
};

/* Splits and normalizes a path: "/a/./b/../c/" becomes "a", "c". @out points into @s, so matching
 * needs no allocation and cannot fail. */
static void split(const char *s, struct path *out)
{
    out->n = 0;
    for (s += strspn(s, "/"); *s != '\0'; s += strspn(s, "/")) {
        size_t len = strcspn(s, "/");

        if (len == 2 && s[0] == '.' && s[1] == '.')
            out->n -= out->n > 0;
        else if ((len != 1 || s[0] != '.') && out->n < DEPTH_MAX)
            out->parts[out->n++] = (struct part){ s, len };
        s += len;
    }
}

static bool part_matches(const char *pattern, struct part part)
{
    char name[PATH_MAX];
    size_t len = SW_MIN(part.len, sizeof(name) - 1);

    memcpy(name, part.s, len);
    name[len] = '\0';
    return fnmatch(pattern, name, 0) == 0;
}

static int add(struct sw_ignore *g, char *line)
{
    struct path p;

    if (!sw_array_try_grow(g->v, g->n, 1))
        return -ENOMEM;
    g->v[g->n] = (struct pattern){ .negated = *line == '!' };
    split(sw_text_trim(line + (*line == '!')), &p);
    for (size_t i = 0; i < p.n; i++)
        sw_strs_add_n(&g->v[g->n].parts, p.parts[i].s, p.parts[i].len);
    g->n++;
    return 0;
}

int sw_ignore_parse(struct sw_ignore **out, struct sw_buf *text, struct sw_err *err)
{
    struct sw_ignore *g = sw_calloc(1, sizeof(*g));
    char *rest;
    int r = sw_text_clean(text, err);

    rest = r == 0 ? (char *)text->data : NULL;
    for (unsigned number = 1; r == 0 && rest != NULL; number++) {
        char *line = strsep(&rest, "\n");

        if (*line == '#')
            continue;
        line = sw_text_trim(line);
        if (sw_text_is_padded(sw_text_trim(line + (*line == '!'))))
            r = sw_err_set(err, SW_E_INVALID, "line %u: " SW_TEXT_INVISIBLE, number);
        else if (*line != '\0' && strcmp(line, "!") != 0 && add(g, line) < 0)
            r = sw_err_set(err, -ENOMEM, "read patterns");
    }
    if (r < 0) {
        sw_ignore_free(g);
        return r;
    }
    *out = g;
    return 0;
}

void sw_ignore_free(struct sw_ignore *g)
{
    if (g == NULL)
        return;
    for (size_t i = 0; i < g->n; i++)
        sw_strs_fini(&g->v[i].parts);
    sw_free(g->v);
    sw_free(g);
}

/* Return: true if the pattern @p matches the first @n components of @path. On a mismatch it
 * backtracks and lets the last "**" consume one more component. */
static bool matches(const struct sw_strs *p, const struct path *path, size_t n)
{
    size_t i = 0;
    size_t at = 0;
    size_t deep = SIZE_MAX; /* the index after the last "**" */
    size_t deep_at = 0;

    while (at < n || i < p->n) {
        if (i < p->n && strcmp(p->v[i], "**") == 0) {
            if (i + 1 == p->n)
                return at < n; /* a trailing "**" needs at least one component */
            deep = ++i;
            deep_at = at;
        } else if (i < p->n && at < n && part_matches(p->v[i], path->parts[at])) {
            i++;
            at++;
        } else if (deep != SIZE_MAX && deep_at < n) {
            i = deep;
            at = ++deep_at;
        } else {
            return false;
        }
    }
    return true;
}

bool sw_ignore_has(const struct sw_ignore *g, const char *path)
{
    struct path p;
    bool out = false;

    if (g == NULL)
        return false;
    split(path, &p);
    for (size_t i = 0; i < g->n; i++) {
        bool hit = false;

        if (g->v[i].negated != out)
            continue;                            /* a match would not change the result */
        for (size_t n = p.n; n > 0 && !hit; n--) /* the path itself, then its parents */
            hit = matches(&g->v[i].parts, &p, n);
        if (hit)
            out = !out;
    }
    return out;
}

bool sw_ignore_enters(const struct sw_ignore *g, const char *path)
{
    struct path p;

    split(path, &p);
    for (size_t i = 0; i < g->n; i++) {
        const struct sw_strs *parts = &g->v[i].parts;
        size_t k = 0;

        while (g->v[i].negated && k < p.n && k < parts->n && strcmp(parts->v[k], "**") != 0 &&
               part_matches(parts->v[k], p.parts[k]))
            k++;
        if (g->v[i].negated && (k == p.n || (k < parts->n && strcmp(parts->v[k], "**") == 0)))
            return true;
    }
    return false;
}

int sw_ignore_lines(const struct sw_ignore *g, struct sw_strs *out)
{
    for (size_t i = 0; i < g->n; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf line = SW_BUF_INIT;
        const struct pattern *p = &g->v[i];

        for (size_t k = 0; k < p->parts.n; k++)
            sw_buf_printf(&line, "%s%s", k > 0 ? "/" : p->negated ? "!" : "", p->parts.v[k]);
        if (sw_buf_failed(&line))
            return -ENOMEM;
        if (line.len > 0)
            sw_strs_add(out, sw_buf_str(&line));
    }
    return 0;
}

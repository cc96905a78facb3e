/* SPDX-License-Identifier: Apache-2.0 */
#include "common/dockerfile/substitute.h"

#include <string.h>

/* Limits in bytes on values that are matched against a pattern. Matching tries every position, and
 * a replacement with "*" also tries every length, hence its lower limit. */
#define PATTERN_VALUE_MAX 16384
#define STAR_VALUE_MAX    1024

/* Whether the glob @p matches all @n bytes of @s. "\" escapes the next character. On a mismatch,
 * the last "*" consumes one more byte and matching resumes. */
static bool glob_matches(const char *p, const char *s, size_t n)
{
    const char *star = NULL;
    size_t at = 0;
    size_t star_at = 0;

    for (;;) {
        const char *c = *p == '\\' && p[1] != '\0' ? p + 1 : p;

        if (*p == '*') {
            star = ++p;
            star_at = at;
            continue;
        }
        if (at < n && *p != '\0' && (*c == s[at] || (*p == '?' && c == p))) {
            p = c + 1;
            at++;
            continue;
        }
        if (at == n && *p == '\0')
            return true;
        if (star == NULL || star_at >= n)
            return false;
        p = star;
        at = ++star_at;
    }
}

/* Returns the length of the prefix of @s that @p matches, or @n + 1 if there is none. */
static size_t prefix(const char *p, const char *s, size_t n, bool longest)
{
    for (size_t i = 0; i <= n; i++) {
        size_t len = longest ? n - i : i;

        if (glob_matches(p, s, len))
            return len;
    }
    return n + 1;
}

static void without_start(const struct substitute *s, bool longest, const char *p)
{
    size_t n = strlen(s->value);
    size_t cut = prefix(p, s->value, n, longest);

    sw_buf_puts(s->out, cut <= n ? s->value + cut : s->value);
}

static void without_end(const struct substitute *s, bool longest, const char *p)
{
    size_t n = strlen(s->value);
    size_t keep = n;

    for (size_t i = 0; i <= n; i++) {
        size_t from = longest ? i : n - i;

        if (glob_matches(p, s->value + from, n - from)) {
            keep = from;
            break;
        }
    }
    sw_buf_add(s->out, s->value, keep);
}

static void replaced(const struct substitute *s)
{
    const char *at = s->value;
    bool done = false;

    while (*at != '\0' && s->out->len <= EXPANDED_MAX) {
        size_t n = strlen(at);
        size_t len = done ? n + 1 : prefix(s->pattern, at, n, true);

        if (len == 0 || len > n) {
            sw_buf_putc(s->out, *at++);
            continue;
        }
        sw_buf_puts(s->out, s->word);
        at += len;
        done = !s->all;
    }
}

static int by_pattern(const struct substitute *s, struct sw_err *err)
{
    bool longest = s->word[0] == s->how;
    bool star = s->how == '/' && strchr(s->pattern, '*') != NULL;

    if (s->value == NULL)
        return 0;
    if (strlen(s->value) > (star ? STAR_VALUE_MAX : PATTERN_VALUE_MAX))
        return sw_err_set(err, SW_E_INVALID, "%.*s is too long for a pattern", (int)s->name_len,
                          s->name);
    if (s->how == '/')
        replaced(s);
    else if (s->how == '#')
        without_start(s, longest, s->word + longest);
    else
        without_end(s, longest, s->word + longest);
    return 0;
}

int substitute(const struct substitute *s, struct sw_err *err)
{
    bool there = s->value != NULL && (!s->colon || s->value[0] != '\0');
    const char *value = s->value != NULL ? s->value : "";

    switch (s->how) {
    case '-':
        sw_buf_puts(s->out, there ? value : s->word);
        return 0;
    case '+':
        sw_buf_puts(s->out, there ? s->word : "");
        return 0;
    case '?':
        if (!there)
            return sw_err_set(err, SW_E_INVALID, "%.*s: %s", (int)s->name_len, s->name,
                              s->word[0] != '\0' ? s->word
                              : s->value == NULL ? "is not allowed to be unset"
                                                 : "is not allowed to be empty");
        sw_buf_puts(s->out, value);
        return 0;
    case '#':
    case '%':
    case '/':
        return by_pattern(s, err);
    default:
        sw_buf_puts(s->out, value);
        return 0;
    }
}

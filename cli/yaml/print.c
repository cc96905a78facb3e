/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/yaml/print.h"

#include <string.h>

#include "common/base/macro.h"

static bool needs_quotes(const char *s)
{
    static const char *const words[] = { "y",   "n",  "yes", "no",  "on",  "off", "Y",  "N",
                                         "Yes", "No", "On",  "Off", "YES", "NO",  "ON", "OFF" };
    struct yn typed = { .text = (char *)(uintptr_t)s };
    size_t n = strlen(s);

    yn_type_scalar(&typed);
    if (typed.kind != YN_STRING)
        return true;
    for (size_t i = 0; i < SW_ARRAY_LEN(words); i++) {
        if (strcmp(s, words[i]) == 0)
            return true;
    }
    return n == 1 && *s == '=';
}

static bool needs_single_quotes(const char *s)
{
    size_t n = strlen(s);

    if (strchr("-?:,[]{}#&*!|>'\"%@`", *s) != NULL && !(*s == '-' && n > 1 && s[1] != ' ') &&
        !((*s == '?' || *s == ':') && n > 1 && s[1] != ' '))
        return true;
    if (*s == ' ' || s[n - 1] == ' ' || s[n - 1] == ':')
        return true;
    return strstr(s, ": ") != NULL || strstr(s, " #") != NULL;
}

static bool has_control(const char *s)
{
    for (; *s != '\0'; s++) {
        if ((unsigned char)*s < 0x20 || *s == 0x7f)
            return true;
    }
    return false;
}

static void double_quoted(struct sw_buf *out, const char *s)
{
    sw_buf_putc(out, '"');
    for (; *s != '\0'; s++) {
        if (*s == '"' || *s == '\\')
            sw_buf_printf(out, "\\%c", *s);
        else if (*s == '\n')
            sw_buf_puts(out, "\\n");
        else if (*s == '\t')
            sw_buf_puts(out, "\\t");
        else if ((unsigned char)*s < 0x20 || *s == 0x7f)
            sw_buf_printf(out, "\\x%02x", (unsigned)*s);
        else
            sw_buf_putc(out, *s);
    }
    sw_buf_putc(out, '"');
}

/* Text of several lines is written as a block; "|-" when it does not end in a newline. */
static void block_text(struct sw_buf *out, const char *s, unsigned depth)
{
    size_t n = strlen(s);
    bool ends = s[n - 1] == '\n';

    sw_buf_puts(out, ends ? (n > 1 && s[n - 2] == '\n' ? "|+" : "|") : "|-");
    for (size_t i = 0; i < n;) {
        size_t len = strcspn(s + i, "\n");

        sw_buf_putc(out, '\n');
        if (len > 0)
            sw_buf_printf(out, "%*s%.*s", (int)(2 * depth), "", (int)len, s + i);
        i += len + 1;
    }
}

static void text(struct sw_buf *out, const char *s, unsigned depth)
{
    bool lines = strchr(s, '\n') != NULL && *s != '\n' && *s != ' ' && strchr(s, '\t') == NULL;

    for (const char *p = s; lines && *p != '\0'; p++)
        lines = *p == '\n' || !((unsigned char)*p < 0x20 || *p == 0x7f);
    if (lines)
        block_text(out, s, depth);
    else if (needs_quotes(s) || has_control(s))
        double_quoted(out, s);
    else if (needs_single_quotes(s)) {
        sw_buf_putc(out, '\'');
        for (; *s != '\0'; s++)
            sw_buf_printf(out, *s == '\'' ? "''" : "%c", *s);
        sw_buf_putc(out, '\'');
    } else {
        sw_buf_puts(out, s);
    }
}

static void value(struct sw_buf *out, const struct yn *n, unsigned depth);

static void members(struct sw_buf *out, const struct yn *map, unsigned depth, bool first_inline)
{
    for (size_t i = 0; i < map->n; i++) {
        if (!first_inline || i > 0)
            sw_buf_printf(out, "%*s", (int)(2 * depth), "");
        text(out, map->items[i].key, depth);
        sw_buf_putc(out, ':');
        value(out, map->items[i].value, depth + 1);
    }
}

static void items(struct sw_buf *out, const struct yn *seq, unsigned depth)
{
    for (size_t i = 0; i < seq->n; i++) {
        const struct yn *v = seq->items[i].value;

        sw_buf_printf(out, "%*s-", (int)(2 * depth), "");
        if (v->kind == YN_MAP && v->n > 0) {
            sw_buf_putc(out, ' ');
            members(out, v, depth + 1, true);
        } else {
            value(out, v, depth + 1);
        }
    }
}

/* What stands behind "key:" or "-", with its newline. */
static void value(struct sw_buf *out, const struct yn *n, unsigned depth)
{
    if (n->kind == YN_MAP && n->n > 0) {
        sw_buf_putc(out, '\n');
        members(out, n, depth, false);
    } else if (n->kind == YN_SEQ && n->n > 0) {
        sw_buf_putc(out, '\n');
        items(out, n, depth);
    } else {
        sw_buf_putc(out, ' ');
        if (n->kind == YN_MAP || n->kind == YN_SEQ)
            sw_buf_puts(out, n->kind == YN_MAP ? "{}" : "[]");
        else if (n->kind == YN_NULL)
            sw_buf_puts(out, "null");
        else if (n->kind == YN_BOOL)
            sw_buf_puts(out, n->flag ? "true" : "false");
        else if (n->kind == YN_INT)
            sw_buf_printf(out, "%lld", (long long)n->number);
        else if (n->kind == YN_FLOAT)
            sw_buf_puts(out, n->text);
        else
            text(out, n->text, depth);
        sw_buf_putc(out, '\n');
    }
}

void yaml_print(const struct yn *map, struct sw_buf *out)
{
    members(out, map, 0, false);
}

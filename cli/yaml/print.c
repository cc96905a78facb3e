/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/yaml/print.h"

#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/base/text.h"
#include "common/base/macro.h"
#include "common/base/text.h"

/* Plain scalars that are strings for us, but not under YAML 1.1, which PyYAML and go-yaml follow.
 * Source: yaml.org/type: timestamp, int, float and merge. */
static bool is_typed_in_yaml_1_1(const char *s)
{
    static const char pattern[] =
        "^([0-9]{4}-[0-9]{1,2}-[0-9]{1,2}(([Tt]| +)[0-9]{1,2}:[0-9]{1,2}:[0-9].*)?" /* a date */
        "|[-+]?[0-9][0-9_]*(:[0-5]?[0-9])+(\\.[0-9_]*)?"                            /* base 60 */
        "|[-+]?0(x[0-9a-fA-F_]+|b[01_]+|o[0-7_]+)"
        "|[-+]?([0-9][0-9_]*(\\.[0-9_]*)?|\\.[0-9_]+)([eE][-+]?[0-9]+)?"
        "|<<)$";
    static regex_t compiled;
    static bool ready;

    if (strchr("0123456789+-.<", *s) == NULL)
        return false;
    if (!ready)
        ready = regcomp(&compiled, pattern, REG_EXTENDED | REG_NOSUB) == 0;
    return !ready || regexec(&compiled, s, 0, NULL, 0) == 0;
}

static bool needs_quotes(const char *s)
{
    static const char *const words[] = { "y",   "n",  "yes", "no",  "on",  "off", "Y",  "N",
                                         "Yes", "No", "On",  "Off", "YES", "NO",  "ON", "OFF" };
    struct yn typed = { .text = (char *)(uintptr_t)s };
    size_t n = strlen(s);

    yn_type_scalar(&typed);
    if (typed.kind != YN_STRING || is_typed_in_yaml_1_1(s))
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
    if (text_prefix(s, "---") || text_prefix(s, "...")) /* as a key, a document marker */
        return true;
    if (*s == ' ' || s[n - 1] == ' ' || s[n - 1] == ':' || sw_text_is_padded(s))
        return true;
    return strstr(s, ": ") != NULL || strstr(s, " #") != NULL;
}

/* Return: the code point at @s if it may appear only as an escape, with its length in @len; else 0.
 * YAML 1.1 takes U+0085, U+2028 and U+2029 for line breaks. */
static unsigned escaped_code(const char *s, size_t *len)
{
    const unsigned char *u = (const unsigned char *)s;
    unsigned code = u[0];

    *len = 1;
    if (u[0] == 0xc2 && u[1] >= 0x80 && u[1] < 0xa0) {
        *len = 2;
        return u[1];
    }
    if ((u[0] == 0xe2 || u[0] == 0xef) && u[1] >= 0x80 && u[2] >= 0x80) {
        code = (u[0] & 0x0fu) << 12 | (u[1] & 0x3fu) << 6 | (u[2] & 0x3fu);
        if (code != 0x2028 && code != 0x2029 && code != 0xfeff && code < 0xfffe)
            return 0;
        *len = 3;
        return code;
    }
    return code < 0x20 || code == 0x7f ? code : 0;
}

static bool has_control(const char *s, bool except_newline)
{
    size_t len;

    for (; *s != '\0'; s++) {
        if (escaped_code(s, &len) != 0 && !(except_newline && *s == '\n'))
            return true;
    }
    return false;
}

static void double_quoted(struct sw_buf *out, const char *s)
{
    size_t len;

    sw_buf_putc(out, '"');
    for (; *s != '\0'; s += len) {
        unsigned code = escaped_code(s, &len);

        if (*s == '"' || *s == '\\')
            sw_buf_printf(out, "\\%c", *s);
        else if (*s == '\n')
            sw_buf_puts(out, "\\n");
        else if (*s == '\t')
            sw_buf_puts(out, "\\t");
        else if (code != 0)
            sw_buf_printf(out, code < 0x80 ? "\\x%02x" : "\\u%04x", code);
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

static bool fits_block(const char *s)
{
    return strchr(s, '\n') != NULL && *s != '\n' && *s != ' ' && !has_control(s, true) &&
           strstr(s, " \n") == NULL && !text_suffix(s, " ");
}

/* YAML 1.1 requires a point before an exponent, and a sign in it. */
static void real(struct sw_buf *out, const char *written)
{
    double number = strtod(written, NULL);
    char shown[32] = "";

    if (strpbrk(written, "eE") == NULL) {
        sw_buf_puts(out, written);
        return;
    }
    for (int digits = 1; digits <= 17 && (digits == 1 || strtod(shown, NULL) != number); digits++)
        (void)snprintf(shown, sizeof(shown), "%.*e", digits, number);
    sw_buf_puts(out, shown);
}

static void one_line(struct sw_buf *out, const char *s)
{
    if (needs_quotes(s) || has_control(s, false))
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
        one_line(out, map->items[i].key);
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
            real(out, n->text);
        else if (fits_block(n->text))
            block_text(out, n->text, depth);
        else
            one_line(out, n->text);
        sw_buf_putc(out, '\n');
    }
}

void yaml_print(const struct yn *map, struct sw_buf *out)
{
    members(out, map, 0, false);
}

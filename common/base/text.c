/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/text.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"

#define BOM "\ufeff"

size_t sw_text_char_len(const char *text)
{
    const unsigned char *s = (const unsigned char *)text;
    size_t n = s[0] < 0x80   ? 1
               : s[0] < 0xc2 ? 0
               : s[0] < 0xe0 ? 2
               : s[0] < 0xf0 ? 3
               : s[0] < 0xf5 ? 4
                             : 0;

    for (size_t i = 1; i < n; i++) {
        if ((s[i] & 0xc0) != 0x80)
            return 0;
    }
    if ((s[0] == 0xe0 && s[1] < 0xa0) || (s[0] == 0xed && s[1] > 0x9f) ||
        (s[0] == 0xf0 && s[1] < 0x90) || (s[0] == 0xf4 && s[1] > 0x8f))
        return 0;
    return n;
}

bool sw_text_is_utf8(const char *s)
{
    while (*s != '\0') {
        size_t n = sw_text_char_len(s);

        if (n == 0)
            return false;
        s += n;
    }
    return true;
}

void sw_text_repair(char *s)
{
    char *to = s;

    while (*s != '\0') {
        size_t n = sw_text_char_len(s);

        if (n > 0) {
            memmove(to, s, n);
            to += n;
            s += n;
            continue;
        }
        *to++ = '?';
        while ((*++s & 0xc0) == 0x80)
            ; /* skip the continuation bytes */
    }
    *to = '\0';
}

bool sw_text_starts(const char *s, const char *part)
{
    return strncmp(s, part, strlen(part)) == 0;
}

bool sw_text_ends(const char *s, const char *part)
{
    return strlen(s) >= strlen(part) && strcmp(s + strlen(s) - strlen(part), part) == 0;
}

void sw_text_percent_encode(struct sw_buf *out, const char *s, size_t n, const char *keep)
{
    for (; n > 0; n--, s++) {
        if (isalnum((unsigned char)*s) || (*s != '\0' && strchr(keep, *s) != NULL))
            sw_buf_putc(out, *s == ' ' ? '+' : *s);
        else
            sw_buf_printf(out, "%%%02X", (unsigned char)*s);
    }
}

char *sw_text_trim(char *s)
{
    size_t n = strlen(s);

    while (n > 0 && (s[n - 1] == ' ' || s[n - 1] == '\t'))
        s[--n] = '\0';
    return s + strspn(s, " \t");
}

/* Return: the length in bytes of the invisible space at @s, or 0. */
static size_t invisible_len(const char *s)
{
    if (strncmp(s, "\u200b", 3) == 0 || strncmp(s, "\u202f", 3) == 0 || strncmp(s, BOM, 3) == 0)
        return 3;
    return strncmp(s, "\u00a0", 2) == 0 ? 2 : 0;
}

bool sw_text_hides(const char *s)
{
    while (*s != '\0' && invisible_len(s) == 0)
        s++;
    return *s != '\0';
}

bool sw_text_hides_unquoted(const char *s)
{
    for (char quote = '\0'; *s != '\0' && (quote != '\0' || invisible_len(s) == 0); s++) {
        if (*s == '\\' && quote != '\'' && s[1] != '\0' && strchr("\\\"'", s[1]) != NULL)
            s++;
        else if (*s == quote)
            quote = '\0';
        else if (quote == '\0' && (*s == '"' || *s == '\''))
            quote = *s;
    }
    return *s != '\0';
}

bool sw_text_is_padded(const char *s)
{
    const size_t n = strlen(s);

    return invisible_len(s) > 0 || (n > 2 && invisible_len(s + n - 2) == 2) ||
           (n > 3 && invisible_len(s + n - 3) == 3);
}

char *sw_text_trim_stored(char *s)
{
    char *start = NULL, *end = s;

    while (*s != '\0') {
        const size_t n = *s == ' ' || *s == '\t' ? 1 : invisible_len(s);

        start = start == NULL && n == 0 ? s : start;
        s += n > 0 ? n : 1;
        end = n == 0 ? s : end;
    }
    *end = '\0';
    return start != NULL ? start : end;
}

/* Converts CR LF to LF, and a lone CR too if the text has no LF. */
static void normalize_newlines(struct sw_buf *b)
{
    bool has_lf = b->len > 0 && memchr(b->data, '\n', b->len) != NULL;
    size_t to = 0;

    for (size_t i = 0; i < b->len; i++) {
        uint8_t c = b->data[i];

        if (c == '\r' && i + 1 < b->len && b->data[i + 1] == '\n')
            continue;
        b->data[to++] = c == '\r' && !has_lf ? '\n' : c;
    }
    if (b->len > 0)
        b->data[to] = '\0';
    b->len = to;
}

static int reject_nul(const struct sw_buf *b, struct sw_err *err)
{
    const uint8_t *zero = b->len > 0 ? memchr(b->data, '\0', b->len) : NULL;
    unsigned line = 1;

    if (zero == NULL)
        return 0;
    for (const uint8_t *p = b->data; p < zero; p++)
        line += *p == '\n';
    return sw_err_set(err, SW_E_INVALID, "line %u: " SW_TEXT_ZERO_BYTE, line);
}

int sw_text_clean(struct sw_buf *text, struct sw_err *err)
{
    if (text->len >= 3 && memcmp(text->data, BOM, 3) == 0)
        sw_buf_consume(text, 3);
    sw_buf_add(text, "", 0); /* allocates the terminating NUL for an empty text */
    if (sw_buf_failed(text))
        return sw_err_set(err, -ENOMEM, "out of memory");
    normalize_newlines(text);
    return reject_nul(text, err);
}

int sw_text_clean_strict(struct sw_buf *text, struct sw_err *err)
{
    unsigned line = 1;
    char first = '\0'; /* of the line, after its indentation */

    if (sw_text_clean(text, err) < 0)
        return err->code;
    for (const char *s = sw_buf_str(text); *s != '\0'; line += *s++ == '\n') {
        if (first == '\0' || first == ' ' || first == '\t' || s[-1] == '\n')
            first = *s;
        if (first != '#' && invisible_len(s) > 0)
            return sw_err_set(err, SW_E_INVALID, "line %u: " SW_TEXT_INVISIBLE, line);
    }
    return 0;
}

static uint32_t utf16_unit(const uint8_t *p, bool big)
{
    return (uint32_t)p[!big] << 8 | p[big];
}

/* iconv(3) would load a module, which the confined manager cannot. Source: RFC 2781 and RFC 3629. */
int sw_text_clean_stored(struct sw_buf *text, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf wide = SW_BUF_INIT;
    const bool big = text->len >= 2 && (text->data[0] == 0 || text->data[0] == 0xfe);

    if (text->len < 2 || text->len % 2 != 0 ||
        (utf16_unit(text->data, big) > 0xff && utf16_unit(text->data, big) != 0xfeff))
        return sw_text_clean(text, err);
    wide = *text;
    sw_buf_init(text);
    for (size_t i = 0; i < wide.len; i += 2) {
        uint32_t c = utf16_unit(wide.data + i, big);
        unsigned more;

        if (c >> 10 == 0x36 && i + 2 < wide.len) /* a high surrogate */
            c = 0x10000 + ((c & 0x3ff) << 10) + (utf16_unit(wide.data + (i += 2), big) & 0x3ff);
        more = (unsigned)((c >= 0x80) + (c >= 0x800) + (c >= 0x10000));
        sw_buf_putc(text, (char)(more == 0 ? c : 0xff80u >> more | c >> 6 * more));
        while (more-- > 0)
            sw_buf_putc(text, (char)(0x80 | (c >> 6 * more & 0x3f)));
    }
    return sw_text_clean(text, err);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/text.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"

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

size_t sw_text_blank(const char *s)
{
    static const char *const odd[] = { "\xc2\xa0", "\xe2\x80\x8b", "\xe2\x80\xaf", "\xef\xbb\xbf" };

    if (*s == ' ' || *s == '\t')
        return 1;
    for (size_t i = 0; i < sizeof(odd) / sizeof(*odd); i++) {
        if (strncmp(s, odd[i], strlen(odd[i])) == 0)
            return strlen(odd[i]);
    }
    return 0;
}

char *sw_text_trim(char *s)
{
    char *end;

    while (sw_text_blank(s) > 0)
        s += sw_text_blank(s);
    end = s;
    for (char *p = s; *p != '\0';) {
        size_t n = sw_text_blank(p);

        p += n > 0 ? n : 1;
        if (n == 0)
            end = p;
    }
    *end = '\0';
    return s;
}

bool sw_text_hides(const char *s)
{
    for (; *s != '\0'; s++) {
        if (sw_text_blank(s) > 1)
            return true;
    }
    return false;
}

static void put_letter(struct sw_buf *out, uint32_t c)
{
    if (c < 0x80) {
        sw_buf_putc(out, (char)c);
        return;
    }
    if (c < 0x800) {
        sw_buf_putc(out, (char)(0xc0 | c >> 6));
    } else {
        if (c < 0x10000) {
            sw_buf_putc(out, (char)(0xe0 | c >> 12));
        } else {
            sw_buf_putc(out, (char)(0xf0 | c >> 18));
            sw_buf_putc(out, (char)(0x80 | (c >> 12 & 0x3f)));
        }
        sw_buf_putc(out, (char)(0x80 | (c >> 6 & 0x3f)));
    }
    sw_buf_putc(out, (char)(0x80 | (c & 0x3f)));
}

static uint32_t unit_at(const uint8_t *p, bool big)
{
    return big ? (uint32_t)p[0] << 8 | p[1] : (uint32_t)p[1] << 8 | p[0];
}

/* Converts the @n bytes of UTF-16 that follow the byte order mark to UTF-8. */
static int utf16_to_utf8(const uint8_t *p, size_t n, bool big, struct sw_buf *out,
                         struct sw_err *err)
{
    unsigned line = 1;

    for (size_t i = 0; i < n; i += 2) {
        uint32_t c = i + 1 < n ? unit_at(p + i, big) : 0xdc00;

        if (c >= 0xd800 && c < 0xdc00 && i + 3 < n) { /* high surrogate */
            uint32_t low = unit_at(p + i + 2, big);

            if (low >= 0xdc00 && low < 0xe000) {
                c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
                i += 2;
            }
        }
        if (c >= 0xd800 && c < 0xe000)
            return sw_err_set(err, SW_E_INVALID, "line %u: incomplete UTF-16 character", line);
        put_letter(out, c);
        line += c == '\n';
    }
    return 0;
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
    return sw_err_set(err, SW_E_INVALID,
                      "line %u: unexpected zero byte (is part of the file UTF-16?)", line);
}

int sw_text_clean(struct sw_buf *text, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf wide = SW_BUF_INIT;
    const uint8_t *p = text->data;
    size_t n = text->len;
    bool little = n >= 2 && (memcmp(p, "\xff\xfe", 2) == 0 || (p[0] != 0 && p[1] == 0));
    bool big = n >= 2 && (memcmp(p, "\xfe\xff", 2) == 0 || (p[0] == 0 && p[1] != 0));

    if (n >= 4 && (memcmp(p, "\xff\xfe\0\0", 4) == 0 || memcmp(p, "\0\0\xfe\xff", 4) == 0))
        return sw_err_set(err, SW_E_INVALID, "line 1: UTF-32 is not supported: save it as UTF-8");
    if (little || big) {
        size_t mark = p[0] >= 0xfe && p[1] >= 0xfe ? 2 : 0;
        struct sw_buf old = *text;

        if (utf16_to_utf8(p + mark, n - mark, big, &wide, err) < 0)
            return err->code;
        if (sw_buf_failed(&wide))
            return sw_err_set(err, -ENOMEM, "out of memory");
        *text = wide;
        wide = old;
    } else if (n >= 3 && memcmp(p, "\xef\xbb\xbf", 3) == 0) {
        sw_buf_consume(text, 3);
    }
    sw_buf_add(text, "", 0); /* allocates the terminating NUL for an empty text */
    if (sw_buf_failed(text))
        return sw_err_set(err, -ENOMEM, "out of memory");
    normalize_newlines(text);
    return reject_nul(text, err);
}

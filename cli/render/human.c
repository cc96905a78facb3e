/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/render/human.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/base/time.h"

void human_duration(struct sw_buf *out, int64_t ns)
{
    char text[SW_SPAN_MAX];

    sw_span(ns, text);
    sw_buf_puts(out, text);
}

void human_ago(struct sw_buf *out, int64_t now_ns, int64_t then_ns)
{
    if (then_ns == 0) {
        sw_buf_puts(out, "N/A");
        return;
    }
    human_duration(out, now_ns - then_ns);
    sw_buf_puts(out, " ago");
}

static void scaled(struct sw_buf *out, double v, double base, const char *const *units, size_t n,
                   int digits)
{
    size_t i = 0;

    while (v >= base && i + 1 < n) {
        v /= base;
        i++;
    }
    sw_buf_printf(out, "%.*g%s", digits, v, units[i]);
}

void human_size(struct sw_buf *out, double bytes, int digits)
{
    static const char *const units[] = { "B", "kB", "MB", "GB", "TB", "PB", "EB", "ZB", "YB" };

    scaled(out, bytes, 1000.0, units, SW_ARRAY_LEN(units), digits);
}

void human_bytes(struct sw_buf *out, double bytes)
{
    static const char *const units[] = {
        "B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB", "ZiB", "YiB"
    };

    scaled(out, bytes, 1024.0, units, SW_ARRAY_LEN(units), 4);
}

void human_utc(struct sw_buf *out, int64_t ns)
{
    char text[SW_RFC3339_MAX];

    sw_rfc3339(ns, text);
    *strchr(text, 'T') = ' ';
    *strchr(text, 'Z') = '\0';
    sw_buf_printf(out, "%s +0000 utc", text);
}

void human_utc_go(struct sw_buf *out, int64_t ns)
{
    human_utc(out, ns);
    if (out->len >= 3)
        memcpy(out->data + out->len - 3, "UTC", 3);
}

void human_state(struct sw_buf *out, const char *s)
{
    if (*s == '\0')
        return;
    sw_buf_putc(out, (char)toupper((unsigned char)*s));
    sw_buf_puts(out, s + 1);
}

/* The control, format and separator characters of Unicode's basic plane that terminals act on. */
static bool is_printable(unsigned code)
{
    return code >= 0x20 && !(code >= 0x7f && code <= 0xa0) && code != 0xad &&
           !(code >= 0x2000 && code <= 0x200f) && !(code >= 0x2028 && code <= 0x202f) &&
           !(code >= 0x205f && code <= 0x206f) && code != 0xfeff;
}

void human_quote(struct sw_buf *out, const char *s)
{
    static const char special[] = "\a\b\f\n\r\t\v\"\\", letters[] = "abfnrtv\"\\";

    sw_buf_putc(out, '"');
    while (*s != '\0') {
        const char *escape = strchr(special, *s);
        size_t len = sw_text_char_len(s);
        unsigned code = (unsigned char)*s & (len > 1 ? 0x7fu >> len : 0xffu);

        for (size_t i = 1; i < len; i++)
            code = code << 6 | ((unsigned char)s[i] & 0x3fu);
        if (escape != NULL)
            sw_buf_printf(out, "\\%c", letters[escape - special]);
        else if (len > 0 && is_printable(code))
            sw_buf_add(out, s, len);
        else
            sw_buf_printf(out, len > 1 ? "\\u%04x" : "\\x%02x", code);
        s += len > 0 ? len : 1;
    }
    sw_buf_putc(out, '"');
}

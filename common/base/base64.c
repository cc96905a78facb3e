/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/base64.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"

static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

void sw_base64_format(const uint8_t *p, size_t n, char *out)
{
    for (size_t i = 0; i < n; i += 3) {
        uint32_t v = (uint32_t)p[i] << 16 | (i + 1 < n ? (uint32_t)p[i + 1] << 8 : 0) |
                     (i + 2 < n ? p[i + 2] : 0);

        *out++ = digits[v >> 18];
        *out++ = digits[v >> 12 & 63];
        *out++ = i + 1 < n ? digits[v >> 6 & 63] : '=';
        *out++ = i + 2 < n ? digits[v & 63] : '=';
    }
    *out = '\0';
}

char *sw_base64_encode(const uint8_t *p, size_t n)
{
    char *out = sw_malloc(SW_BASE64_SIZE(n));

    sw_base64_format(p, n, out);
    return out;
}

static int value_of(char c)
{
    const char *at;

    if (c == '-')
        return 62;
    if (c == '_')
        return 63;
    at = c != '\0' ? strchr(digits, c) : NULL;
    return at != NULL ? (int)(at - digits) : -1;
}

size_t sw_base64_scan(const char *s, struct sw_buf *out)
{
    uint32_t acc = 0;
    unsigned bits = 0;
    size_t i;

    /* The data may be a secret. Growing the buffer later would leave copies in freed memory. */
    if (sw_buf_reserve(out, strlen(s) / 4 * 3 + 3) != NULL)
        sw_buf_commit(out, 0); /* terminates an empty result */
    for (i = 0;; i++) {
        int v = value_of(s[i]);

        if (s[i] == '\r' || s[i] == '\n')
            continue;
        if (v < 0)
            return i;
        acc = acc << 6 | (uint32_t)v;
        bits += 6;
        if (bits >= 8) {
            bits -= 8;
            sw_buf_putc(out, (char)(acc >> bits));
        }
    }
}

int sw_base64_decode(const char *s, uint8_t **out, size_t *len, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    size_t end = sw_base64_scan(s, &b);
    size_t n_digits = 0;

    if (sw_buf_failed(&b))
        return sw_err_set(err, -ENOMEM, "out of memory");
    for (size_t i = 0; i < end; i++)
        n_digits += s[i] != '\r' && s[i] != '\n';
    if ((s[end] != '\0' && s[end] != '=') || strlen(s + end) > 2 || n_digits % 4 == 1)
        return sw_err_set(err, SW_E_INVALID, "illegal base64 data at input byte %zu", end);
    *len = b.len;
    *out = b.len > 0 ? sw_steal(b.data) : NULL;
    return 0;
}

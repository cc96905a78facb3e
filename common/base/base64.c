/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/base64.h"

#include <errno.h>
#include <string.h>

#include <nettle/base64.h>

#include "common/base/alloc.h"

/* What both alphabets have. Nettle would skip other white space too, which Go does not. */
#define COMMON "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789\r\n"

void sw_base64_format(const uint8_t *p, size_t n, char *out)
{
    base64_encode_raw(out, n, p);
    out[SW_BASE64_SIZE(n) - 1] = '\0';
}

char *sw_base64_encode(const uint8_t *p, size_t n)
{
    char *out = sw_malloc(SW_BASE64_SIZE(n));

    sw_base64_format(p, n, out);
    return out;
}

size_t sw_base64_scan(const char *s, struct sw_buf *out)
{
    const char first = s[strspn(s, COMMON)];
    const bool url = first == '-' || first == '_';
    const size_t n = strspn(s, url ? COMMON "-_" : COMMON "+/");
    size_t len = BASE64_DECODE_LENGTH(n);
    uint8_t *bytes = sw_buf_reserve(out, len);
    struct base64_decode_ctx ctx;

    (url ? base64url_decode_init : base64_decode_init)(&ctx);
    /* Without base64_decode_final(), which would require padding. */
    if (bytes != NULL && base64_decode_update(&ctx, &len, bytes, n, s))
        sw_buf_commit(out, len);
    return n;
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

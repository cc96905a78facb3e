/* SPDX-License-Identifier: Apache-2.0
 * meta.c - store gRPC metadata (headers), and encode and decode their values.
 *
 * The entries are stored back to back in one buffer: struct record, key, NUL, value, NUL.
 *
 * Source: grpc/doc/PROTOCOL-HTTP2.md, "Custom-Metadata" and "Status-Message". */
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/id.h"
#include "common/grpc/priv.h"

struct record {
    uint32_t key_len, len;
};

bool meta_is_binary(const char *key)
{
    size_t len = strlen(key);

    return len > 4 && strcmp(key + len - 4, "-bin") == 0;
}

static void put(struct sw_buf *b, const uint8_t *key, size_t key_len, const void *value, size_t len)
{
    const struct record r = { (uint32_t)key_len, (uint32_t)len };

    sw_buf_add(b, &r, sizeof(r));
    sw_buf_add(b, key, key_len);
    sw_buf_putc(b, '\0');
    sw_buf_add(b, value, len);
    sw_buf_putc(b, '\0');
}

/* One header may hold several comma-separated values. Those that are not valid base64 are
 * skipped. */
static void put_binary(struct sw_buf *b, const uint8_t *key, size_t key_len, const uint8_t *value,
                       size_t len)
{
    for (size_t from = 0, to; from <= len; from = to + 1) {
        const uint8_t *comma = from < len ? memchr(value + from, ',', len - from) : NULL;
        SW_CLEANUP(sw_free_ptr) char *text = NULL;
        SW_CLEANUP(sw_free_ptr) uint8_t *bytes = NULL;
        struct sw_err err;
        size_t n = 0;

        to = comma != NULL ? (size_t)(comma - value) : len;
        text = sw_strndup((const char *)value + from, to - from);
        if (sw_base64_decode(text, &bytes, &n, &err) == 0)
            put(b, key, key_len, bytes != NULL ? (const void *)bytes : "", n);
        else if (err.code != SW_E_INVALID)
            b->failed = true;
    }
}

void meta_add(struct sw_buf *b, const uint8_t *key, size_t key_len, const uint8_t *value,
              size_t len)
{
    if (key_len > 4 && memcmp(key + key_len - 4, "-bin", 4) == 0)
        put_binary(b, key, key_len, value, len);
    else
        put(b, key, key_len, value, len);
}

const char *meta_get(const struct sw_buf *b, const char *key, size_t nth, size_t *len)
{
    size_t key_len = strlen(key);

    for (size_t pos = 0; pos < b->len;) {
        const char *text = (const char *)b->data + pos + sizeof(struct record);
        struct record r;

        memcpy(&r, b->data + pos, sizeof(r));
        if (r.key_len == key_len && memcmp(text, key, key_len) == 0 && nth-- == 0) {
            if (len != NULL)
                *len = r.len;
            return text + key_len + 1;
        }
        pos += sizeof(r) + r.key_len + r.len + 2;
    }
    return NULL;
}

char *meta_escape(const char *text)
{
    char *out = sw_malloc(3 * strlen(text) + 1);
    char *to = out;

    for (; *text != '\0'; text++)
        if (*text >= ' ' && *text <= '~' && *text != '%')
            *to++ = *text;
        else
            to += snprintf(to, sizeof("%FF"), "%%%02X", (unsigned)(unsigned char)*text);
    *to = '\0';
    return out;
}

char *meta_unescape(const char *text)
{
    char *out = sw_strdup(text);
    char *to = out;

    for (const char *s = out; *s != '\0'; s++) {
        uint8_t byte;

        if (*s == '%' && sw_hex_parse(s + 1, &byte, 1) && byte != 0) {
            *to++ = (char)byte;
            s += 2;
        } else {
            *to++ = *s;
        }
    }
    *to = '\0';
    return out;
}

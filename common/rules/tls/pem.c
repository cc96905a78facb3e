/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/tls/pem.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/bytes.h"
#include "common/base/macro.h"
#include "common/base/text.h"

#define LINE_BYTES 48u /* 64 characters */
#define BEGIN      "-----BEGIN "
#define DASHES     "-----"
#define UPPER_CASE "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define BASE64     UPPER_CASE "abcdefghijklmnopqrstuvwxyz+/="

static void advance(struct sw_pem *p, const char *to)
{
    for (; p->rest < to; p->rest++)
        p->lines_read += *p->rest == '\n';
}

static size_t space_len(const char *s)
{
    if (s[0] == '\\' && (s[1] == 'n' || s[1] == 'r'))
        return 2;
    return s[0] == '\n' || s[0] == '\r' || s[0] == ' ' || s[0] == '\t';
}

static int read_body(struct sw_pem *p, const char *end, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *digits = sw_calloc((size_t)(end - p->rest) + 1, 1);
    size_t n = 0;

    while (p->rest < end) {
        size_t skip = space_len(p->rest);

        if (skip == 0 && strchr(BASE64, *p->rest) == NULL)
            break;
        if (skip == 0)
            digits[n++] = *p->rest;
        advance(p, p->rest + (skip > 0 ? skip : 1));
    }
    (void)sw_base64_scan(digits, &p->der);
    sw_explicit_bzero(digits, n);
    if (sw_buf_failed(&p->der))
        return sw_err_set(err, -ENOMEM, "out of memory");
    if (p->rest < end && sw_text_hides((char[4]){ p->rest[0], p->rest[1], p->rest[2] }))
        return sw_err_set(err, SW_E_INVALID, "line %u: " SW_TEXT_INVISIBLE, p->lines_read + 1);
    if (p->rest < end || p->der.len == 0)
        return sw_err_set(err, SW_E_INVALID, "line %u: the %s is not valid base64",
                          p->lines_read + 1, p->label);
    return 0;
}

int sw_pem_next(struct sw_pem *p, struct sw_err *err)
{
    const char *at = strstr(p->rest, BEGIN);
    char last_line[sizeof(p->label) + 16];
    size_t n;

    sw_pem_fini(p);
    if (at == NULL)
        return SW_PEM_END;
    advance(p, at + strlen(BEGIN));
    p->line = p->lines_read + 1;
    n = strspn(p->rest, UPPER_CASE " #");
    if (n == 0 || n >= sizeof(p->label) || strncmp(p->rest + n, DASHES, strlen(DASHES)) != 0)
        return sw_err_set(err, SW_E_INVALID, "line %u: the BEGIN line is malformed", p->line);
    (void)snprintf(p->label, sizeof(p->label), "%.*s", (int)n, p->rest);
    (void)snprintf(last_line, sizeof(last_line), DASHES "END %s" DASHES, p->label);
    p->rest += n + strlen(DASHES);
    at = strstr(p->rest, DASHES);
    if (at == NULL || strncmp(at, last_line, strlen(last_line)) != 0)
        return sw_err_set(err, SW_E_INVALID, "line %u: the %s has no END line", p->line, p->label);
    if (strstr(p->label, "ENCRYPTED") != NULL ||
        sw_memmem(p->rest, (size_t)(at - p->rest), "Proc-Type:", strlen("Proc-Type:")) != NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "line %u: the private key is encrypted: decrypt it with "
                          "'openssl pkey -in FILE'",
                          p->line);
    if (read_body(p, at, err) < 0)
        return err->code;
    p->rest = at + strlen(last_line);
    return 0;
}

void sw_pem_write(struct sw_buf *out, const char *label, const struct sw_buf *der)
{
    char line[SW_BASE64_SIZE(LINE_BYTES)];

    sw_buf_printf(out, BEGIN "%s" DASHES "\n", label);
    for (size_t at = 0; at < der->len; at += LINE_BYTES) {
        sw_base64_format(der->data + at, SW_MIN(der->len - at, LINE_BYTES), line);
        sw_buf_printf(out, "%s\n", line);
    }
    sw_buf_printf(out, DASHES "END %s" DASHES "\n", label);
}

void sw_pem_fini(struct sw_pem *p)
{
    if (p->der.data != NULL)
        sw_explicit_bzero(p->der.data, p->der.len);
    sw_buf_fini(&p->der);
    sw_buf_init(&p->der);
}

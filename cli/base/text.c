/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/base/text.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/ip.h"
#include "common/base/parse.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/base/units.h"

int text_csv(const char *s, struct strv *out, struct sw_err *err)
{
    if (*s == '\0')
        return 0;
    for (;;) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf field = SW_BUF_INIT;

        if (*s == '"') {
            for (s++;; s++) {
                if (*s == '\0')
                    return sw_err_set(err, SW_E_INVALID,
                                      "parse error on line 1: extraneous or "
                                      "missing \" in quoted-field");
                if (*s == '"' && *++s != '"')
                    break;
                sw_buf_putc(&field, *s);
            }
            if (*s != ',' && *s != '\0')
                return sw_err_set(
                    err, SW_E_INVALID,
                    "parse error on line 1: extraneous or missing \" in quoted-field");
        } else {
            for (; *s != ',' && *s != '\0'; s++) {
                if (*s == '"')
                    return sw_err_set(err, SW_E_INVALID,
                                      "parse error on line 1: bare \" in non-quoted-field");
                sw_buf_putc(&field, *s);
            }
        }
        strv_take(out, cli_take(&field));
        if (*s == '\0')
            return 0;
        s++;
    }
}

int text_words(const char *s, struct strv *out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf word = SW_BUF_INIT;
    bool in_word = false;

    if (sw_text_hides_unquoted(s))
        return sw_err_set(err, SW_E_INVALID, SW_TEXT_INVISIBLE);
    for (; *s != '\0'; s++) {
        if (isspace((unsigned char)*s)) {
            if (in_word)
                strv_take(out, cli_take(&word));
            in_word = false;
            continue;
        }
        if (*s == '#' && !in_word) { /* a comment runs to the end of the line */
            s += strcspn(s, "\n") - 1;
            continue;
        }
        in_word = true;
        if (*s == '\'' || *s == '"') {
            char quote = *s++;

            for (; *s != quote; s++) {
                if (*s == '\\' && quote == '"' && s[1] != '\0')
                    s++;
                if (*s == '\0')
                    return sw_err_set(err, SW_E_INVALID, "EOF found when expecting closing quote");
                sw_buf_putc(&word, *s);
            }
        } else if (*s == '\\' && s[1] != '\0') {
            sw_buf_putc(&word, *++s);
        } else {
            sw_buf_putc(&word, *s);
        }
    }
    if (in_word)
        strv_take(out, cli_take(&word));
    return 0;
}

void text_split(const char *s, char sep, struct strv *out)
{
    for (;;) {
        const char *at = strchr(s, sep);

        strv_take(out, cli_strndup(s, at != NULL ? (size_t)(at - s) : strlen(s)));
        if (at == NULL)
            return;
        s = at + 1;
    }
}

const char *text_cut(const char *s, char sep, char **key)
{
    const char *at = strchr(s, sep);

    *key = cli_strndup(s, at != NULL ? (size_t)(at - s) : strlen(s));
    return at != NULL ? at + 1 : NULL;
}

bool text_prefix(const char *s, const char *prefix)
{
    return strncmp(s, prefix, strlen(prefix)) == 0;
}

bool text_suffix(const char *s, const char *suffix)
{
    size_t n = strlen(s);
    size_t m = strlen(suffix);

    return n >= m && strcmp(s + n - m, suffix) == 0;
}

char *text_lower(const char *s)
{
    char *l = cli_strdup(s);

    for (char *p = l; *p != '\0'; p++)
        *p = (char)tolower((unsigned char)*p);
    return l;
}

static int bad_number(const char *func, const char *s, int why, struct sw_err *err)
{
    return sw_err_set(err, SW_E_INVALID, "strconv.%s: parsing \"%s\": %s", func, s,
                      why == ERANGE ? "value out of range" : "invalid syntax");
}

int text_uint(const char *s, uint64_t *out, struct sw_err *err)
{
    int r = isdigit((unsigned char)*s) ? sw_uint_parse(s, UINT64_MAX, out) : -EINVAL;

    return r < 0 ? bad_number("ParseUint", s, -r, err) : 0;
}

int text_int(const char *s, int64_t *out, struct sw_err *err)
{
    int r = isspace((unsigned char)*s) ? -EINVAL : sw_int_parse(s, INT64_MIN, INT64_MAX, out);

    return r < 0 ? bad_number("ParseInt", s, -r, err) : 0;
}

int text_float(const char *s, double *out, struct sw_err *err)
{
    char *end = NULL;
    double v = strtod(s, &end);

    if (*s == '\0' || isspace((unsigned char)*s) || *end != '\0' || !isfinite(v))
        return bad_number("ParseFloat", s, EINVAL, err);
    *out = v;
    return 0;
}

int text_bool(const char *s, bool *out, struct sw_err *err)
{
    return sw_bool_parse(s, SW_BOOL_GO, out) < 0 ? bad_number("ParseBool", s, EINVAL, err) : 0;
}

int text_duration(const char *s, int64_t *ns, struct sw_err *err)
{
    bool number = *s != '\0' && strspn(s, "0123456789.+-") == strlen(s);

    if (sw_duration_parse(s, ns))
        return 0;
    if (number)
        return sw_err_set(err, SW_E_INVALID, "time: missing unit in duration \"%s\"", s);
    return sw_err_set(err, SW_E_INVALID, "time: invalid duration \"%s\"", s);
}

int text_bytes(const char *s, int64_t *bytes, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *number = NULL;
    size_t n = strlen(s);
    int64_t size;
    double v;
    int r = sw_size_parse(s, &size);

    if (r == 0) {
        *bytes = size;
        return 0;
    }
    /* Docker's message says whether the number or the suffix is wrong. */
    while (n > 0 && strchr("0123456789. ", s[n - 1]) == NULL)
        n--;
    number = cli_strndup(s, n > 0 && s[n - 1] == ' ' ? n - 1 : n);
    if (n > 0 && text_float(number, &v, err) < 0)
        return err->code;
    if (n == 0 || r == -ERANGE || *s == '-')
        return sw_err_set(err, SW_E_INVALID, "invalid size: '%s'", s);
    return sw_err_set(err, SW_E_INVALID, "invalid suffix: '%s'", s + n);
}

int text_cpus(const char *s, int64_t *nano, struct sw_err *err)
{
    const char *p = s + (*s == '-' || *s == '+');
    int64_t v = 0;
    int decimals = -1;
    bool digits = false;

    for (; *p != '\0'; p++) {
        if (*p == '.' && decimals < 0) {
            decimals = 0;
            continue;
        }
        if (!isdigit((unsigned char)*p) || v > (INT64_MAX - 9) / 10)
            return sw_err_set(err, SW_E_INVALID, "failed to parse %s as a rational number", s);
        if (decimals >= 9) {
            if (*p != '0')
                return sw_err_set(err, SW_E_INVALID, "value is too precise");
            continue;
        }
        digits = true;
        v = 10 * v + (*p - '0');
        if (decimals >= 0)
            decimals++;
    }
    if (!digits)
        return sw_err_set(err, SW_E_INVALID, "failed to parse %s as a rational number", s);
    for (int d = decimals > 0 ? decimals : 0; d < 9; d++) {
        if (v > INT64_MAX / 10)
            return sw_err_set(err, SW_E_INVALID, "failed to parse %s as a rational number", s);
        v *= 10;
    }
    *nano = *s == '-' ? -v : v;
    return 0;
}

int text_mode(const char *s, uint32_t *mode, struct sw_err *err)
{
    const char *p = s;
    uint32_t v = 0;

    if (text_prefix(p, "0o"))
        p += 2;
    for (; *p >= '0' && *p <= '7' && v < 010000000; p++)
        v = 8 * v + (uint32_t)(*p - '0');
    if (*p != '\0' || *s == '\0')
        return bad_number("ParseUint", s, EINVAL, err);
    *mode = v;
    return 0;
}

bool text_is_remote(const char *s)
{
    return strstr(s, "://") != NULL || text_prefix(s, "git@") || text_prefix(s, "github.com/");
}

bool text_is_ip(const char *s)
{
    struct sw_ip ip;

    return sw_ip_parse(s, &ip);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/parse.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct integer {
    uint64_t magnitude;
    bool negative;
    const char *end; /* also set after -ERANGE */
};

static int scan(const char *s, int base, struct integer *out)
{
    const int saved = errno;
    char *end;
    int r;

    if (s == NULL)
        return -EINVAL;
    errno = 0;
    out->magnitude = strtoull(s, &end, base);
    r = end == s ? -EINVAL : errno == ERANGE ? -ERANGE : 0;
    errno = saved;
    out->negative = out->magnitude != 0 && memchr(s, '-', (size_t)(end - s)) != NULL;
    if (out->negative)
        out->magnitude = -out->magnitude; /* strtoull() has negated it */
    out->end = end;
    return r;
}

static int scan_all(const char *s, struct integer *out)
{
    int r = scan(s, 10, out);

    return r != -EINVAL && *out->end != '\0' ? -EINVAL : r;
}

static int to_signed(const struct integer *n, int64_t min, int64_t max, int64_t *out)
{
    const int64_t value = (int64_t)(n->negative ? -n->magnitude : n->magnitude);

    if ((value < 0) != n->negative || value < min || value > max)
        return -ERANGE;
    *out = value;
    return 0;
}

static int to_unsigned(const struct integer *n, uint64_t max, uint64_t *out)
{
    if (n->negative || n->magnitude > max)
        return -ERANGE;
    *out = n->magnitude;
    return 0;
}

int sw_int_parse(const char *s, int64_t min, int64_t max, int64_t *out)
{
    struct integer n;
    int r = scan_all(s, &n);

    return r < 0 ? r : to_signed(&n, min, max, out);
}

int sw_uint_parse(const char *s, uint64_t max, uint64_t *out)
{
    struct integer n;
    int r = scan_all(s, &n);

    return r < 0 ? r : to_unsigned(&n, max, out);
}

int sw_int_scan(const char **at, int base, int64_t *out)
{
    struct integer n;
    int r = scan(*at, base, &n);

    if (r == 0)
        r = to_signed(&n, INT64_MIN, INT64_MAX, out);
    if (r == 0)
        *at = n.end;
    return r;
}

int sw_uint_scan(const char **at, int base, uint64_t *out)
{
    struct integer n;
    int r = scan(*at, base, &n);

    if (r == 0)
        r = to_unsigned(&n, UINT64_MAX, out);
    if (r == 0)
        *at = n.end;
    return r;
}

int64_t sw_int_or(const char *s, int64_t fallback)
{
    (void)sw_int_scan(&s, 10, &fallback);
    return fallback;
}

uint64_t sw_uint_or(const char *s, uint64_t fallback)
{
    (void)sw_uint_scan(&s, 10, &fallback);
    return fallback;
}

int sw_bool_parse(const char *s, enum sw_bool_syntax syntax, bool *out)
{
    /* Pairs of false and true, ending with an empty string. */
    static const char words[][13][sizeof("false")] = {
        [SW_BOOL_GO] = { "0", "1", "f", "t", "F", "T", "false", "true", "False", "True", "FALSE",
                         "TRUE" },
        [SW_BOOL_WORDS] = { "false", "true" },
        [SW_BOOL_ANY] = { "0", "1", "f", "t", "false", "true", "n", "y", "no", "yes", "off", "on" },
    };

    for (size_t i = 0; s != NULL && words[syntax][i][0] != '\0'; i++) {
        const char *word = words[syntax][i];

        if ((syntax == SW_BOOL_GO ? strcmp(s, word) : strcasecmp(s, word)) == 0) {
            *out = i % 2 == 1;
            return 0;
        }
    }
    return -EINVAL;
}

bool sw_bool_or(const char *s, enum sw_bool_syntax syntax, bool fallback)
{
    (void)sw_bool_parse(s, syntax, &fallback);
    return fallback;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/name.h"

#include <ctype.h>
#include <string.h>

#include "common/base/bytes.h"

static bool alnum(char c)
{
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

static bool name_of(const char *s, const char *inside, size_t max)
{
    size_t n = strlen(s);

    if (n == 0 || n > max || !alnum(s[0]) || !alnum(s[n - 1]))
        return false;
    for (size_t i = 1; i + 1 < n; i++) {
        if (!alnum(s[i]) && strchr(inside, s[i]) == NULL)
            return false;
    }
    return true;
}

bool sw_name_is_dns(const char *s)
{
    return name_of(s, "-_", 63);
}

bool sw_name_is_data(const char *s)
{
    return name_of(s, "-_.", 64);
}

static bool lower_alnum(char c)
{
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z');
}

/* path-component := alpha-numeric [separator alpha-numeric]*; separator "_", "__", ".", "-"* */
static bool component(const char *s, size_t n)
{
    if (n == 0 || !lower_alnum(s[0]) || !lower_alnum(s[n - 1]))
        return false;
    for (size_t i = 1; i < n; i++) {
        if (!lower_alnum(s[i]) && strchr("_.-", s[i]) == NULL)
            return false;
        if (s[i] == '.' && s[i - 1] == '.')
            return false;
    }
    return true;
}

static bool is_domain(const char *s, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (!alnum(s[i]) && strchr(".-:[]", s[i]) == NULL)
            return false;
    }
    return n > 0 && (memchr(s, '.', n) != NULL || memchr(s, ':', n) != NULL ||
                     (n == 9 && memcmp(s, "localhost", 9) == 0) || isupper((unsigned char)s[0]));
}

static bool digest(const char *s)
{
    return strncmp(s, "sha256:", 7) == 0 && strspn(s + 7, "0123456789abcdef") == 64 &&
           s[71] == '\0';
}

static bool tag(const char *s, size_t n)
{
    if (n == 0 || n > 128 || !(alnum(s[0]) || s[0] == '_'))
        return false;
    for (size_t i = 1; i < n; i++) {
        if (!alnum(s[i]) && strchr("_.-", s[i]) == NULL)
            return false;
    }
    return true;
}

bool sw_name_is_image(const char *s)
{
    const char *at = strchr(s, '@');
    size_t n = at != NULL ? (size_t)(at - s) : strlen(s);
    const char *slash = memchr(s, '/', n);
    const char *p = s;
    const char *end = s + n;
    const char *colon;

    if (at != NULL && !digest(at + 1))
        return false;
    if (digest(s))
        return true;
    if (n == 0 || n > 512)
        return false;
    if (slash != NULL && is_domain(s, (size_t)(slash - s)))
        p = slash + 1;
    colon = sw_memrchr(p, ':', (size_t)(end - p));
    if (colon != NULL && memchr(colon, '/', (size_t)(end - colon)) == NULL) {
        if (!tag(colon + 1, (size_t)(end - colon - 1)))
            return false;
        end = colon;
    }
    while (p < end) {
        const char *next = memchr(p, '/', (size_t)(end - p));
        size_t len = next != NULL ? (size_t)(next - p) : (size_t)(end - p);

        if (!component(p, len))
            return false;
        p += len;
        if (next != NULL && ++p == end)
            return false;
    }
    return end > s;
}

int sw_name_service(const char *s, struct sw_err *err)
{
    if (strlen(s) > 63)
        return sw_err_set(err, SW_E_INVALID, "name must be 63 characters or fewer");
    if (!sw_name_is_dns(s))
        return sw_err_set(err, SW_E_INVALID, "name must be valid as a DNS name component");
    return 0;
}

int sw_name_data(const char *s, struct sw_err *err)
{
    if (!sw_name_is_data(s))
        return sw_err_set(err, SW_E_INVALID,
                          "invalid name, only 64 [a-zA-Z0-9-_.] characters allowed, and the start "
                          "and end character must be [a-zA-Z0-9]");
    return 0;
}

int sw_name_network(const char *s, struct sw_err *err)
{
    if (strlen(s) > 64)
        return sw_err_set(err, SW_E_INVALID, "network name \"%s\" is longer than 64 characters", s);
    if (!sw_name_is_data(s))
        return sw_err_set(err, SW_E_INVALID,
                          "network name \"%s\" must be letters, digits, '-', '_' or '.'", s);
    return 0;
}

int sw_name_lines(const char *what, const char *const *texts, size_t n, struct sw_err *err)
{
    for (size_t i = 0; i < n; i++)
        for (const char *p = texts[i]; *p != '\0'; p++)
            if (((unsigned char)*p < ' ' && *p != '\t') || *p == 0x7f)
                return sw_err_set(err, SW_E_INVALID,
                                  "invalid %s: a line break or control character follows \"%.*s\"",
                                  what, (int)(p - texts[i] < 100 ? p - texts[i] : 100), texts[i]);
    return 0;
}

int sw_name_volume(const char *name, struct sw_err *err)
{
    size_t n = strlen(name);

    if (n == 1)
        return sw_err_set(err, SW_E_INVALID,
                          "volume name is too short, names should be at least two alphanumeric "
                          "characters");
    if (n > SW_NAME_VOLUME_MAX)
        return sw_err_set(err, SW_E_INVALID, "volume name is too long, at most %d characters",
                          SW_NAME_VOLUME_MAX);
    for (size_t i = 0; i < n; i++) {
        if (!alnum(name[i]) && (i == 0 || strchr("_.-", name[i]) == NULL))
            return sw_err_set(err, SW_E_INVALID,
                              "\"%s\" includes invalid characters for a local volume name, only "
                              "\"[a-zA-Z0-9][a-zA-Z0-9_.-]\" are allowed. If you intended to pass "
                              "a host directory, use absolute path",
                              name);
    }
    return 0;
}

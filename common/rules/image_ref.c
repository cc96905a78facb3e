/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/image_ref.h"

#include <string.h>

#define DEFAULT_DOMAIN "docker.io"
#define LIBRARY        "library/"
#define HEX            "0123456789abcdef"
#define LOWER_ALNUM    "0123456789abcdefghijklmnopqrstuvwxyz"
#define UPPER          "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* Runs of lowercase letters and digits, joined by "/", ".", "_", "__" or dashes. Dashes may also
 * precede "." and "_", which swarmd refuses later. */
static bool path_is_valid(const char *s)
{
    for (;;) {
        size_t n = strspn(s, LOWER_ALNUM);
        size_t dashes = strspn(s + n, "-");

        if (n == 0 || s[n] == '\0')
            return n > 0;
        s += n + dashes;
        if (*s == '.' || *s == '_')
            s += strncmp(s, "__", 2) == 0 ? 2 : 1;
        else if (dashes == 0 && *s++ != '/')
            return false;
    }
}

bool sw_image_tag_is_valid(const char *tag)
{
    size_t n = strspn(tag, LOWER_ALNUM UPPER "_.-");

    return n > 0 && n <= SW_IMAGE_TAG_MAX && tag[n] == '\0' && *tag != '.' && *tag != '-';
}

static bool digest_is_valid(const char *s)
{
    const char *colon = strchr(s, ':');
    size_t n = colon != NULL && colon != s ? strspn(colon + 1, HEX) : 0;

    return n >= 32 && colon[1 + n] == '\0';
}

/* The first component is a registry if it looks like a host name or cannot be part of a path.
 * Return: its length; 0 if there is no registry. */
static size_t domain_length(const char *s)
{
    size_t n = strcspn(s, "/");

    return s[n] == '/' && (strcspn(s, ".:" UPPER) < n || strncmp(s, "localhost/", 10) == 0) ? n : 0;
}

int sw_image_ref_split(char *s, struct sw_image_ref *out, struct sw_err *err)
{
    struct sw_image_ref r = { .domain = DEFAULT_DOMAIN, .library = "", .path = s };
    char *mark = strchr(s, '@');
    size_t n;

    if (strspn(s, HEX) == 64 && s[64] == '\0')
        return sw_err_set(err, SW_E_INVALID,
                          "invalid repository name (%s), cannot specify 64-byte hexadecimal "
                          "strings",
                          s);
    if (mark != NULL) {
        *mark = '\0';
        r.digest = mark + 1;
    }
    mark = strrchr(s, ':');
    if (mark != NULL && strchr(mark, '/') == NULL) { /* otherwise it starts the registry's port */
        *mark = '\0';
        r.tag = mark + 1;
    }
    if ((r.digest != NULL && !digest_is_valid(r.digest)) ||
        (r.tag != NULL && !sw_image_tag_is_valid(r.tag)))
        return sw_err_set(err, SW_E_INVALID, "invalid reference format");
    n = domain_length(s);
    if (n > 0) {
        s[n] = '\0';
        r.domain = strcmp(s, "index.docker.io") == 0 ? DEFAULT_DOMAIN : s;
        r.path = s + n + 1;
    }
    if (strcmp(r.domain, DEFAULT_DOMAIN) == 0 && strchr(r.path, '/') == NULL)
        r.library = LIBRARY;
    if (strpbrk(r.path, UPPER) != NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "invalid reference format: repository name (%s%.255s) must be lowercase",
                          r.library, r.path);
    if (!path_is_valid(r.path))
        return sw_err_set(err, SW_E_INVALID, "invalid reference format");
    *out = r;
    return 0;
}

const char *sw_image_name_familiar(const char *name)
{
    size_t domain = strlen(DEFAULT_DOMAIN "/");

    if (strncmp(name, DEFAULT_DOMAIN "/", domain) != 0 || domain_length(name + domain) > 0)
        return name;
    name += domain;
    if (strncmp(name, LIBRARY, strlen(LIBRARY)) == 0 && strchr(name + strlen(LIBRARY), '/') == NULL)
        name += strlen(LIBRARY);
    return name;
}

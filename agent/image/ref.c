/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/ref.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

bool image_digest_is_valid(const char *s)
{
    return strlen(s) == IMAGE_DIGEST_LEN && strncmp(s, "sha256:", 7) == 0 &&
           strspn(s + 7, "0123456789abcdef") == 64;
}

const char *image_id_prefix(const char *s)
{
    size_t n;

    if (strncmp(s, "sha256:", 7) == 0)
        s += 7;
    n = strlen(s);
    return n > 0 && n <= 64 && strspn(s, "0123456789abcdef") >= n ? s : NULL;
}

/* host ( . host )* [ :port ], or [v6][:port] */
static bool domain_is_valid(const char *s, size_t n)
{
    size_t i = 0;

    if (n > 0 && s[0] == '[') {
        for (i = 1; i < n && s[i] != ']'; i++)
            if (!isalnum((unsigned char)s[i]) && s[i] != ':')
                return false;
        if (i == 1 || i++ == n)
            return false;
    } else {
        size_t label = 0;

        for (; i < n && s[i] != ':'; i++) {
            if (s[i] == '.') {
                if (i == label || s[i - 1] == '-')
                    return false;
                label = i + 1;
            } else if (!isalnum((unsigned char)s[i]) && (s[i] != '-' || i == label)) {
                return false;
            }
        }
        if (i == label || s[i - 1] == '-')
            return false;
    }
    if (i == n)
        return true;
    if (s[i++] != ':' || i == n)
        return false;
    for (; i < n; i++)
        if (s[i] < '0' || s[i] > '9')
            return false;
    return true;
}

static int invalid(struct sw_err *err)
{
    return sw_err_set(err, SW_E_INVALID, "invalid reference format");
}

int image_ref_parse(struct image_ref *out, const char *s, struct sw_err *err)
{
    const char *at = strchr(s, '@');
    char copy[IMAGE_REF_MAX + 64];
    struct sw_image_ref r;

    if (strlen(s) >= sizeof(copy) || (at != NULL && !image_digest_is_valid(at + 1)))
        return invalid(err);
    strcpy(copy, s);
    if (sw_image_ref_split(copy, &r, err) < 0)
        return err->code;
    if (!domain_is_valid(r.domain, strlen(r.domain)) || strstr(r.path, "-.") != NULL ||
        strstr(r.path, "-_") != NULL)
        return invalid(err);
    if (strlen(r.domain) + 1 + strlen(r.library) + strlen(r.path) > IMAGE_NAME_MAX)
        return sw_err_set(err, SW_E_INVALID, "repository name must not be more than %d characters",
                          IMAGE_NAME_MAX);
    *out = (struct image_ref){ .name = "" };
    snprintf(out->name, sizeof(out->name), "%s/%s%s", r.domain, r.library, r.path);
    strcpy(out->tag, r.tag != NULL ? r.tag : "");
    strcpy(out->digest, r.digest != NULL ? r.digest : "");
    return 0;
}

void image_ref_default_tag(struct image_ref *r)
{
    if (r->tag[0] == '\0' && r->digest[0] == '\0')
        strcpy(r->tag, "latest");
}

int image_ref_set_tag(struct image_ref *r, const char *tag, struct sw_err *err)
{
    if (!sw_image_tag_is_valid(tag))
        return sw_err_set(err, SW_E_INVALID, "invalid tag format");
    strcpy(r->tag, tag);
    return 0;
}

static void format(const struct image_ref *r, const char *name, char *out)
{
    snprintf(out, IMAGE_REF_MAX + 32, "%s%s%s%s%s", name, r->tag[0] == '\0' ? "" : ":", r->tag,
             r->digest[0] == '\0' ? "" : "@", r->digest);
}

void image_ref_full(const struct image_ref *r, char out[IMAGE_REF_MAX + 32])
{
    format(r, r->name, out);
}

void image_ref_familiar(const struct image_ref *r, char out[IMAGE_REF_MAX + 32])
{
    format(r, sw_image_name_familiar(r->name), out);
}

bool image_glob(const char *pattern, const char *s)
{
    return fnmatch(pattern, s, FNM_PATHNAME) == 0;
}

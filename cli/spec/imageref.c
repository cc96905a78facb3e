/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/spec/imageref.h"

#include "common/rules/image_ref.h"

bool imageref_parse(const char *s, struct imageref *out)
{
    SW_CLEANUP(sw_free_ptr) char *copy = cli_strdup(s);
    struct sw_image_ref r;
    struct sw_err err;

    *out = (struct imageref){ 0 };
    if (sw_image_ref_split(copy, &r, &err) < 0)
        return false;
    out->domain = cli_strdup(r.domain);
    out->path = cli_printf("%s%s", r.library, r.path);
    out->tag = r.tag != NULL ? cli_strdup(r.tag) : NULL;
    out->digest = r.digest != NULL ? cli_strdup(r.digest) : NULL;
    return true;
}

void imageref_fini(struct imageref *r)
{
    sw_free(r->domain);
    sw_free(r->path);
    sw_free(r->tag);
    sw_free(r->digest);
    *r = (struct imageref){ 0 };
}

char *imageref_familiar_name(const struct imageref *r)
{
    SW_CLEANUP(sw_free_ptr) char *full = cli_printf("%s/%s", r->domain, r->path);

    return cli_strdup(sw_image_name_familiar(full));
}

/* @owned_name: of @r, without tag and digest. */
static char *format_with(const struct imageref *r, char *owned_name)
{
    SW_CLEANUP(sw_free_ptr) char *name = owned_name;

    return cli_printf("%s%s%s%s%s", name, r->tag != NULL ? ":" : "", r->tag != NULL ? r->tag : "",
                      r->digest != NULL ? "@" : "", r->digest != NULL ? r->digest : "");
}

char *imageref_familiar(const struct imageref *r)
{
    return format_with(r, imageref_familiar_name(r));
}

char *imageref_tagged(const char *s)
{
    SW_CLEANUP(imageref_fini) struct imageref r = { 0 };

    if (!imageref_parse(s, &r))
        return NULL;
    if (r.tag == NULL && r.digest == NULL)
        r.tag = cli_strdup("latest");
    return imageref_familiar(&r);
}

char *imageref_qualified(const char *s)
{
    SW_CLEANUP(imageref_fini) struct imageref r = { 0 };

    return imageref_parse(s, &r) ? format_with(&r, cli_printf("%s/%s", r.domain, r.path))
                                 : cli_strdup(s);
}

char *imageref_pinned(const char *s, const char *digest)
{
    SW_CLEANUP(imageref_fini) struct imageref r = { 0 };

    if (!imageref_parse(s, &r) || r.digest != NULL)
        return NULL;
    r.digest = cli_strdup(digest);
    return imageref_familiar(&r);
}

char *imageref_undigested(const char *s)
{
    SW_CLEANUP(imageref_fini) struct imageref r = { 0 };

    if (!imageref_parse(s, &r) || r.digest == NULL || r.tag == NULL)
        return cli_strdup(s);
    sw_free(r.digest);
    r.digest = NULL;
    return imageref_familiar(&r);
}

/* SPDX-License-Identifier: Apache-2.0
 * Source: Docker's documentation of ADD and of build contexts. */
#include "common/dockerfile/address.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/text.h"

#define UNNAMED "__unnamed__" /* the name that BuildKit uses */

enum address_kind address_kind(const char *word)
{
    static const char *const ours[] = { "git://", "ssh://", "git@" };
    size_t n = strcspn(word, "?#");

    for (size_t i = 0; i < SW_ARRAY_LEN(ours); i++) {
        if (sw_text_starts(word, ours[i]))
            return ADDRESS_REPOSITORY;
    }
    if (!sw_text_starts(word, "http://") && !sw_text_starts(word, "https://"))
        return ADDRESS_NONE;
    return n > 4 && strncmp(word + n - 4, ".git", 4) == 0 ? ADDRESS_REPOSITORY : ADDRESS_FILE;
}

/* Returns the last component of the URL's path, or UNNAMED if it is not usable as a file name. */
static char *name_of(const char *url)
{
    const char *path = strstr(url, "://") + 3;
    size_t end = strcspn(path, "?#");
    size_t n = 0;

    while (n < end && path[end - n - 1] != '/')
        n++;
    if ((n == 1 && path[end - 1] == '.') || (n == 2 && strncmp(path + end - 2, "..", 2) == 0))
        n = 0;
    return n > 0 && n < end ? sw_strndup(path + end - n, n) : sw_strdup(UNNAMED);
}

void address_parse(const char *word, struct address *out)
{
    const char *mark = word + strcspn(word, "#");
    const char *ref = *mark == '#' ? mark + 1 : mark;
    const char *colon = ref + strcspn(ref, ":");

    *out = (struct address){ .kind = address_kind(word) };
    out->url = sw_strndup(word, (size_t)(mark - word));
    if (out->kind == ADDRESS_FILE) {
        out->name = name_of(word);
    } else {
        out->ref = sw_strndup(ref, (size_t)(colon - ref));
        out->folder = sw_strdup(*colon == ':' ? colon + 1 : "");
    }
}

void address_fini(struct address *a)
{
    sw_free(a->url);
    sw_free(a->name);
    sw_free(a->ref);
    sw_free(a->folder);
    *a = (struct address){ 0 };
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/read/identity.h"

#include <string.h>

#include "cli/base/text.h"

static constexpr size_t ENTRIES_MAX = 16; /* in each list */

/* Whether two entries agree in their first @n characters. */
static bool have_common(const json_t *known, const struct strv *own, size_t n)
{
    for (size_t i = 0; i < json_array_size(known); i++) {
        for (size_t k = 0; k < own->n; k++) {
            if (strncmp(js_text(json_array_get(known, i)), own->v[k], n) == 0)
                return true;
        }
    }
    return false;
}

/* Whether both sides have entries, but no common one. */
static bool differ(const json_t *known, const struct strv *own, size_t n)
{
    return json_array_size(known) > 0 && own->n > 0 && !have_common(known, own, n);
}

static enum identity compare_repository(const json_t *known, const struct identity_facts *f)
{
    const json_t *remotes = js_get(known, "Remotes");

    /* The remote also identifies an orphan branch, and a history that was rewritten. */
    if (f->shares_commit || have_common(remotes, &f->checkout->remotes, SIZE_MAX))
        return IDENTITY_SAME;
    if (differ(js_get(known, "Roots"), &f->roots, SIZE_MAX))
        return IDENTITY_OTHER_HISTORY;
    /* A common root does not suffice, because two projects may have begun as clones of one template. Hosts are
     * ignored, because a mirror or an alias of SSH has another one. */
    return differ(remotes, &f->checkout->remotes, CHECKOUT_ID_CHARS) ? IDENTITY_OTHER_REMOTE
                                                                     : IDENTITY_SAME;
}

static enum identity compare_path(const json_t *known, const struct identity_facts *f)
{
    const json_t *paths = js_get(known, "Paths"), *path;
    size_t i;

    if (js_array_has(paths, f->checkout->path) || f->was_moved)
        return IDENTITY_SAME;
    json_array_foreach(paths, i, path)
    {
        if (text_prefix(js_text(path), f->checkout->path) ||
            text_prefix(f->checkout->path, js_text(path)))
            return IDENTITY_NESTED_PATH;
    }
    return IDENTITY_OTHER_PATH;
}

enum identity identity_compare(const json_t *known, const struct identity_facts *f)
{
    enum identity repository;

    if (known == nullptr)
        return IDENTITY_SAME;
    /* With Git the directory says nothing, because a CI runner may use one for all repositories. */
    if (js_len(known, "Paths") == 0 || *f->checkout->commit == '\0')
        return js_array_has(js_get(known, "Directories"), f->directory) ? IDENTITY_SAME
                                                                        : IDENTITY_OTHER_DIRECTORY;
    repository = compare_repository(known, f);
    return repository != IDENTITY_SAME ? repository : compare_path(known, f);
}

bool identity_replaces(enum identity result)
{
    return result == IDENTITY_OTHER_PATH || result == IDENTITY_OTHER_HISTORY;
}

static void add(json_t *project, const char *member, const char *entry)
{
    json_t *list = js_arr(project, member);

    for (size_t i = json_array_size(list); i-- > 0;) {
        if (strcmp(js_text(json_array_get(list, i)), entry) == 0)
            (void)json_array_remove(list, i);
    }
    js_append_str(list, entry);
    while (json_array_size(list) > ENTRIES_MAX)
        (void)json_array_remove(list, 0);
}

json_t *identity_remember(const json_t *known, const struct identity_facts *f)
{
    json_t *project = json_is_object(known) && !identity_replaces(identity_compare(known, f))
                          ? json_deep_copy(known)
                          : json_object();

    for (size_t i = 0; i < f->roots.n; i++)
        add(project, "Roots", f->roots.v[i]);
    for (size_t i = 0; i < f->checkout->remotes.n; i++)
        add(project, "Remotes", f->checkout->remotes.v[i]);
    if (*f->checkout->commit != '\0')
        add(project, "Paths", f->checkout->path);
    add(project, "Directories", f->directory);
    return project;
}

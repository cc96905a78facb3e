/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/select/choices.h"

#include <string.h>

#include "cli/project/path.h"

static bool has_any_inside(const char *dir, const struct strv *paths)
{
    for (size_t i = 0; i < paths->n; i++) {
        const char *rest = project_below(dir, paths->v[i]);

        if (rest != nullptr && *rest != '\0')
            return true;
    }
    return false;
}

enum choice choice_by_path(const struct deploy_choices *c, const char *top, const char *path)
{
    const char *yes = project_nearest(&c->upload, path);
    const char *no = project_nearest(&c->no_upload, path);

    if (no != nullptr && project_below(top, no) != nullptr &&
        (yes == nullptr || strlen(no) >= strlen(yes)))
        return has_any_inside(path, &c->upload) ? CHOICE_BY_ENTRY : CHOICE_OMIT;
    if (has_any_inside(path, &c->no_upload))
        return CHOICE_BY_ENTRY;
    if (yes != nullptr)
        return CHOICE_SEND;
    return has_any_inside(path, &c->upload) ? CHOICE_BY_ENTRY : CHOICE_OPEN;
}

enum choice choice_for_untracked(const struct deploy_choices *c, const char *path,
                                 const char *pattern)
{
    if (project_nearest(&c->untracked, path) != nullptr)
        return CHOICE_OMIT;
    return pattern != nullptr && strv_has(&c->patterns, pattern) ? CHOICE_OMIT : CHOICE_OPEN;
}

void choices_fini(struct deploy_choices *c)
{
    strv_fini(&c->upload);
    strv_fini(&c->no_upload);
    strv_fini(&c->patterns);
    strv_fini(&c->ignored);
    strv_fini(&c->untracked);
    strv_fini(&c->filled);
    json_decref(c->links);
}

/* SPDX-License-Identifier: Apache-2.0
 * private.c - a *private* file has variables or secrets that the project reads, and Git does not track it. */
#include <sys/stat.h>

#include "cli/deploy/read/project.h"
#include "cli/project/archive.h"

int project_find_private(struct deploy_source *s, const struct stack_files *files,
                         const struct yn *root, struct sw_err *err)
{
    const struct yn *secrets = yn_get(root, "secrets");
    SW_CLEANUP(project_git_fini) struct project_git git = { 0 };
    SW_CLEANUP(strv_fini) struct strv found = { 0 };

    /* With --env-file it is not read, but it has the same kind of content. */
    strv_take(&found, project_join(s->dir, ".env"));
    for (size_t i = 0; i < files->read.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = cmd_absolute(files->read.v[i]);

        if (!strv_has(&files->names, files->read.v[i]) && !strv_has(&files->names, path))
            strv_take(&found, sw_steal(path));
    }
    for (size_t i = 0; i < yn_count(secrets); i++)
        strv_add(&found, yn_text(yn_get(secrets->items[i].value, "file")));
    for (size_t i = 0; i < found.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = inputs_path(s->dir, found.v[i]);
        struct stat st;

        if (lstat(path, &st) < 0 || !S_ISREG(st.st_mode) || st.st_size == 0)
            continue;
        if (project_git_list(&git, project_below(s->dir, path) != NULL ? s->dir : path, err) < 0)
            return err->code;
        if (project_git_find(&git, path) == NULL)
            sw_strs_insert(&s->project.private_files, path);
    }
    return 0;
}

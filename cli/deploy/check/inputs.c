/* SPDX-License-Identifier: Apache-2.0
 * inputs.c - keep private files out of images, and incomplete checkouts out of images, configs and secrets.
 * cli/project/archive.c does the same for mounts. */

#include <string.h>
#include <unistd.h>

#include "cli/base/base64.h"
#include "cli/base/text.h"
#include "cli/deploy/check/check.h"
#include "cli/project/archive.h"
#include "cli/project/build_inputs.h"

static bool is_asked_about(const struct deploy_contexts *all, const char *path)
{
    for (size_t i = 0; i < all->open.n; i++) {
        if (project_below(all->open.v[i].path, path) != NULL)
            return true;
    }
    return false;
}

static char *shown(const struct deploy_source *s, const char *path)
{
    return s->command->mode->is_project ? project_relative(s->dir, path) : cli_strdup(path);
}

/* The refusals name no service, so that those with one context share them. */
static void check_private(const struct deploy_source *s, const struct build_context *c,
                          const char *ignore_file, struct strv *paths)
{
    SW_CLEANUP(sw_free_ptr) char *git = project_join(c->dir, ".git");
    SW_CLEANUP(sw_buf_fini) struct sw_buf lines = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf options = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv copied = { 0 };

    if (paths->n > 0 && access(git, F_OK) == 0)
        strv_add(paths, git);
    build_context_select(c, paths, false, &copied);
    for (size_t i = 0; i < copied.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *relative = shown(s, copied.v[i]);
        SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(relative);

        sw_buf_printf(&lines, "    %s\n", project_below(c->dir, copied.v[i]) + 1);
        if (strcmp(copied.v[i], git) != 0)
            sw_buf_printf(&options, " --upload %s", word);
    }
    if (options.len > 0)
        deploy_refuse(s->command,
                      "a build would copy files with variables or secrets\n"
                      "  If neither the build nor the application reads them, append to %s:\n%s"
                      "  Otherwise add%s. They may then be in the image.",
                      ignore_file, sw_buf_str(&lines), sw_buf_str(&options));
}

static void check_absent(const struct deploy_source *s, const struct build_context *c,
                         const char *ignore_file, const struct strv *paths, const char *cause)
{
    SW_CLEANUP(strv_fini) struct strv used = { 0 };

    build_context_select(c, paths, true, &used);
    if (used.n > 0) {
        SW_CLEANUP(sw_free_ptr) char *path = shown(s, used.v[0]);

        deploy_refuse(
            s->command,
            "a build uses %s, which %s\n  If the image does not need such files, add them to %s.",
            path, cause, ignore_file);
    }
}

static void check_context(const struct deploy_source *s, const struct deploy_choices *choices,
                          const struct deploy_contexts *all, const struct deploy_context *c)
{
    SW_CLEANUP(sw_free_ptr) char *file = build_context_ignore_file(&c->build);
    SW_CLEANUP(sw_free_ptr) char *ignore_file = shown(s, file);
    SW_CLEANUP(strv_fini) struct strv private_files = { 0 };
    SW_CLEANUP(strv_fini) struct strv pointers = { 0 };
    const json_t *value;
    const char *path;

    for (size_t i = 0; i < s->project.private_files.n; i++) {
        path = s->project.private_files.v[i];
        if (!strv_has(&choices->upload, path) && project_nearest(&c->omitted, path) == NULL &&
            !is_asked_about(all, path))
            strv_add(&private_files, path);
    }
    check_private(s, &c->build, ignore_file, &private_files);
    json_object_foreach(all->git.tracked, path, value)
    {
        if (project_below(c->dir, path) != NULL && project_git_is_lfs_pointer(path) &&
            !strv_has(&choices->upload, path))
            strv_add(&pointers, path);
    }
    check_absent(s, &c->build, ignore_file, &pointers, PROJECT_LFS_POINTER);
    check_absent(s, &c->build, ignore_file, &all->git.sparse, PROJECT_SPARSE_FILE);
    check_absent(s, &c->build, ignore_file, &all->git.missing, PROJECT_MISSING_SUBMODULE);
}

static void check_contents(const struct deploy_source *s, const char *section, const char *kind)
{
    SW_CLEANUP(sw_free_ptr)
    char *start = base64_encode(PROJECT_LFS_START, strlen(PROJECT_LFS_START), false);
    const json_t *spec;
    size_t i;

    json_array_foreach(source_files(s, section), i, spec)
    {
        if (text_prefix(js_str(spec, "Data"), start))
            deploy_refuse_at(s->command, kind, js_str(spec, "Name"),
                             "the file of %s %s " PROJECT_LFS_POINTER, kind, js_str(spec, "Name"));
    }
}

void check_inputs(const struct deploy_source *s, const struct deploy_choices *choices,
                  const struct deploy_contexts *contexts)
{
    check_contents(s, "configs", "config");
    check_contents(s, "secrets", "secret");
    for (size_t i = 0; i < contexts->n; i++)
        check_context(s, choices, contexts, &contexts->v[i]);
}

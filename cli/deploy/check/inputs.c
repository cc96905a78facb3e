/* SPDX-License-Identifier: Apache-2.0
 * inputs.c - keep private files out of images, and incomplete checkouts out of images, configs and secrets.
 * cli/project/archive.c does the same for mounts. */

#include <string.h>
#include <unistd.h>

#include "cli/base/base64.h"
#include "cli/base/text.h"
#include "cli/deploy/build/graph.h"
#include "cli/deploy/check/check.h"
#include "cli/deploy/read/inputs.h"
#include "cli/project/archive.h"
#include "cli/project/build_inputs.h"

static bool is_uploaded(const struct deploy_source *s, const char *path)
{
    const struct strv *given = args_list(s->command->args, "upload");
    bool found = false;

    for (size_t i = 0; i < given->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *named = inputs_path(s->dir, given->v[i]);

        found |= strcmp(named, path) == 0;
    }
    return found;
}

static char *shown(const struct deploy_source *s, const char *path)
{
    return s->command->mode->is_project ? project_relative(s->dir, path) : cli_strdup(path);
}

/* The refusals name no service, so that those with one context share them. */
static void check_private(const struct deploy_source *s, const struct build_context *c,
                          const char *ignore_file)
{
    SW_CLEANUP(sw_free_ptr) char *git = project_join(c->dir, ".git");
    SW_CLEANUP(sw_buf_fini) struct sw_buf lines = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf options = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    SW_CLEANUP(strv_fini) struct strv copied = { 0 };

    for (size_t i = 0; i < s->project.private_files.n; i++) {
        if (!is_uploaded(s, s->project.private_files.v[i]))
            strv_add(&paths, s->project.private_files.v[i]);
    }
    if (paths.n > 0 && access(git, F_OK) == 0)
        strv_add(&paths, git);
    build_context_select(c, &paths, false, &copied);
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

static int check_context(const struct deploy_source *s, const json_t *build, const char *name,
                         const char *where, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *dir = s->command->mode->is_project ? inputs_path(s->dir, where) : cli_strdup(where);
    const struct build_context c = { build, name, dir };
    SW_CLEANUP(sw_free_ptr) char *file = build_context_ignore_file(&c);
    SW_CLEANUP(sw_free_ptr) char *ignore_file = shown(s, file);
    SW_CLEANUP(project_git_fini) struct project_git git = { 0 };
    SW_CLEANUP(strv_fini) struct strv pointers = { 0 };
    const json_t *value;
    const char *path;

    if (*where != '/')
        return 0;
    check_private(s, &c, ignore_file);
    if (project_git_list(&git, dir, err) < 0)
        return err->code;
    json_object_foreach(git.tracked, path, value)
    {
        if (project_git_is_lfs_pointer(path) && !is_uploaded(s, path))
            strv_add(&pointers, path);
    }
    check_absent(s, &c, ignore_file, &pointers, PROJECT_LFS_POINTER);
    check_absent(s, &c, ignore_file, &git.sparse, PROJECT_SPARSE_FILE);
    check_absent(s, &c, ignore_file, &git.missing, PROJECT_MISSING_SUBMODULE);
    return 0;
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

int check_inputs(const struct deploy_source *s, struct sw_err *err)
{
    const json_t *where;
    const char *name;

    check_contents(s, "configs", "config");
    check_contents(s, "secrets", "secret");
    for (size_t i = 0; s->builds != NULL && i < s->builds->n; i++) {
        const json_t *build = js_get(s->builds->v[i].build, "build");

        if (check_context(s, build, "", js_str(build, "context"), err) < 0)
            return err->code;
        json_object_foreach(js_get(build, "additional_contexts"), name, where)
        {
            if (check_context(s, build, name, js_text(where), err) < 0)
                return err->code;
        }
    }
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/stack/project_inputs.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/base64.h"
#include "cli/base/text.h"
#include "cli/cmd/stack/build_graph.h"
#include "cli/project/archive.h"
#include "cli/project/build_inputs.h"

int project_find_private(struct deploy *d, const struct strv *read, const struct strv *yaml,
                         const struct yn *root, struct sw_err *err)
{
    const struct yn *secrets = yn_get(root, "secrets");
    SW_CLEANUP(project_git_fini) struct project_git git = { 0 };
    SW_CLEANUP(strv_fini) struct strv found = { 0 };

    /* With --env-file it is not read, but it has the same kind of content. */
    strv_take(&found, project_join(d->project_dir, ".env"));
    for (size_t i = 0; i < read->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = cmd_absolute(read->v[i]);

        if (!strv_has(yaml, read->v[i]) && !strv_has(yaml, path))
            strv_take(&found, sw_steal(path));
    }
    for (size_t i = 0; i < yn_count(secrets); i++)
        strv_add(&found, yn_text(yn_get(secrets->items[i].value, "file")));
    for (size_t i = 0; i < found.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = project_option_path(d, found.v[i]);
        struct stat st;

        if (lstat(path, &st) < 0 || !S_ISREG(st.st_mode) || st.st_size == 0)
            continue;
        if (project_git_list(
                &git, project_below(d->project_dir, path) != NULL ? d->project_dir : path, err) < 0)
            return err->code;
        if (project_git_find(&git, path) == NULL)
            sw_strs_insert(&d->private_files, path);
    }
    return 0;
}

char *project_option_path(const struct deploy *d, const char *given)
{
    SW_CLEANUP(sw_free_ptr)
    char *joined = project_join(*given == '/' ? "/" : d->project_dir, given);

    return project_resolve(d->project_dir, joined);
}

void project_typed_paths(const struct deploy *d, const char *option, struct strv *out)
{
    const struct strv *given = args_list(d->typed, option);

    for (size_t i = 0; i < given->n; i++)
        strv_take(out, project_option_path(d, given->v[i]));
}

static bool is_uploaded(const struct deploy *d, const char *path)
{
    const struct strv *given = args_list(d->args, "upload");
    bool found = false;

    for (size_t i = 0; i < given->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *named = project_option_path(d, given->v[i]);

        found |= strcmp(named, path) == 0;
    }
    return found;
}

static char *shown(const struct deploy *d, const char *path)
{
    return d->as_project ? project_relative(d->project_dir, path) : cli_strdup(path);
}

/* The refusals name no service, so that those with one context share them. */
static void check_private(struct deploy *d, const struct build_context *c, const char *ignore_file)
{
    SW_CLEANUP(sw_free_ptr) char *git = project_join(c->dir, ".git");
    SW_CLEANUP(sw_buf_fini) struct sw_buf lines = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf options = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    SW_CLEANUP(strv_fini) struct strv copied = { 0 };

    for (size_t i = 0; i < d->private_files.n; i++) {
        if (!is_uploaded(d, d->private_files.v[i]))
            strv_add(&paths, d->private_files.v[i]);
    }
    if (paths.n > 0 && access(git, F_OK) == 0)
        strv_add(&paths, git);
    build_context_select(c, &paths, false, &copied);
    for (size_t i = 0; i < copied.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *relative = shown(d, copied.v[i]);
        SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(relative);

        sw_buf_printf(&lines, "    %s\n", project_below(c->dir, copied.v[i]) + 1);
        if (strcmp(copied.v[i], git) != 0)
            sw_buf_printf(&options, " --upload %s", word);
    }
    if (options.len > 0)
        stack_refuse(d,
                     "a build would copy files with variables or secrets\n"
                     "  If neither the build nor the application reads them, append to %s:\n%s"
                     "  Otherwise add%s. They may then be in the image.",
                     ignore_file, sw_buf_str(&lines), sw_buf_str(&options));
}

static void check_absent(struct deploy *d, const struct build_context *c, const char *ignore_file,
                         const struct strv *paths, const char *cause)
{
    SW_CLEANUP(strv_fini) struct strv used = { 0 };

    build_context_select(c, paths, true, &used);
    if (used.n > 0) {
        SW_CLEANUP(sw_free_ptr) char *path = shown(d, used.v[0]);

        stack_refuse(
            d,
            "a build uses %s, which %s\n  If the image does not need such files, add them to %s.",
            path, cause, ignore_file);
    }
}

static int check_context(struct deploy *d, const json_t *build, const char *name, const char *where,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *dir = d->as_project ? project_option_path(d, where) : cli_strdup(where);
    const struct build_context c = { build, name, dir };
    SW_CLEANUP(sw_free_ptr) char *file = build_context_ignore_file(&c);
    SW_CLEANUP(sw_free_ptr) char *ignore_file = shown(d, file);
    SW_CLEANUP(project_git_fini) struct project_git git = { 0 };
    SW_CLEANUP(strv_fini) struct strv pointers = { 0 };
    const json_t *value;
    const char *path;

    if (*where != '/')
        return 0;
    check_private(d, &c, ignore_file);
    if (project_git_list(&git, dir, err) < 0)
        return err->code;
    json_object_foreach(git.tracked, path, value)
    {
        if (project_git_is_lfs_pointer(path) && !is_uploaded(d, path))
            strv_add(&pointers, path);
    }
    check_absent(d, &c, ignore_file, &pointers, PROJECT_LFS_POINTER);
    check_absent(d, &c, ignore_file, &git.sparse, PROJECT_SPARSE_FILE);
    check_absent(d, &c, ignore_file, &git.missing, PROJECT_MISSING_SUBMODULE);
    return 0;
}

static void check_contents(struct deploy *d, const char *section, const char *kind)
{
    SW_CLEANUP(sw_free_ptr)
    char *start = base64_encode(PROJECT_LFS_START, strlen(PROJECT_LFS_START), false);
    const json_t *spec;
    size_t i;

    json_array_foreach(js_get(d->wanted, section), i, spec)
    {
        if (text_prefix(js_str(spec, "Data"), start))
            stack_refuse_at(d, kind, js_str(spec, "Name"), "the file of %s %s " PROJECT_LFS_POINTER,
                            kind, js_str(spec, "Name"));
    }
}

int project_check_inputs(struct deploy *d, struct sw_err *err)
{
    const json_t *where;
    const char *name;

    check_contents(d, "configs", "config");
    check_contents(d, "secrets", "secret");
    for (size_t i = 0; d->graph != NULL && i < d->graph->n; i++) {
        const json_t *build = js_get(d->graph->v[i].build, "build");

        if (check_context(d, build, "", js_str(build, "context"), err) < 0)
            return err->code;
        json_object_foreach(js_get(build, "additional_contexts"), name, where)
        {
            if (check_context(d, build, name, js_text(where), err) < 0)
                return err->code;
        }
    }
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0
 * deploy_inputs.c - the options of "swarm deploy" that a stack remembers. The leader stores them as
 *
 *   {"Directory": path, "Files": [path], "EnvFiles": [path], "Profiles": [name], "Uploads": {path: bool}}
 *
 * "Directory" is the project directory, relative to the one that the command takes without options. The other
 * paths are relative to it, so they hold in every clone. Clusters store this format.
 *
 * An option or its variable in the environment replaces its own kind, and a choice about an upload only that for
 * the same path. The variables in ".env" are the developer's defaults: they are not remembered, and replace nothing. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/compose/compose.h"
#include "cli/cmd/stack/project_inputs.h"
#include "cli/project/archive.h"
#include "common/base/macro.h"

static const struct kind {
    const char *option, *variable, *member;
    char separator;
    bool is_path;
} kinds[] = {
    { "file", "COMPOSE_FILE", "Files", ':', true },
    { "env-file", "COMPOSE_ENV_FILES", "EnvFiles", ',', true },
    { "profile", "COMPOSE_PROFILES", "Profiles", ',', false },
};

int deploy_check_forget(const char *value, struct sw_err *err)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++) {
        if (strcmp(value, kinds[i].option) == 0)
            return 0;
    }
    if (strcmp(value, "upload") == 0)
        return 0;
    return sw_err_set(err, SW_E_INVALID, "must be file, env-file, profile or upload");
}

/* Return: the remembered @member of @option, borrowed; NULL after --forget. */
static json_t *remembered(const struct deploy *d, const char *option, const char *member)
{
    return strv_has(args_list(d->typed, "forget"), option)
               ? NULL
               : js_get(js_get(d->record, "Inputs"), member);
}

static void read_given(const struct deploy *d, const struct kind *k, struct strv *out)
{
    const char *other = k == kinds ? getenv("COMPOSE_PATH_SEPARATOR") : NULL;

    compose_split_setting(args_list(d->typed, k->option), getenv(k->variable),
                          other != NULL && *other != '\0' ? *other : k->separator, out);
}

/* Return: the directory of the remembered files, for sw_free(). */
static char *remembered_dir(const struct deploy *d, const char *top)
{
    SW_CLEANUP(sw_free_ptr) char *dir = project_join(top, js_str(d->record, "Inputs.Directory"));

    /* The earlier command ran outside of the project, and this one in it. */
    if (access(dir, F_OK) < 0 && strcmp(strrchr(dir, '/'), strrchr(top, '/')) == 0)
        return cli_strdup(top);
    return sw_steal(dir);
}

/* Return: the directory that the remembered paths are relative to, for sw_free(). */
static char *earlier_dir(const struct deploy *d, const char *top, bool is_top_a_project)
{
    const char *stored = js_str(d->record, "Inputs.Directory");
    const char *last = strrchr(stored, '/');

    /* This command runs outside of the project, so @top says nothing about it. */
    if ((!is_top_a_project || project_below(top, d->project_dir) == NULL) &&
        (strcmp(stored, ".") == 0 || (last != NULL && text_suffix(d->project_dir, last))))
        return cli_strdup(d->project_dir);
    return remembered_dir(d, top);
}

static bool is_present(struct deploy *d, const struct kind *k, const char *value, const char *path)
{
    const bool is_stdin = strcmp(value, "-") == 0;
    struct stat st;

    if (!is_stdin && stat(path, &st) == 0 && S_ISREG(st.st_mode))
        return true;
    stack_refuse(d,
                 "stack %s was deployed with --%s %s, which is %s\n"
                 "  To use another file, pass --%s.\n"
                 "  To deploy as without that option, pass --forget %s.",
                 d->stack, k->option, is_stdin ? value : stack_shown_path(path),
                 is_stdin ? "standard input" : "missing", k->option, k->option);
    return false;
}

static bool recall(struct deploy *d, const struct kind *k, const char *base, struct strv *options)
{
    SW_CLEANUP(strv_fini) struct strv given = { 0 };
    const json_t *earlier = remembered(d, k->option, k->member);
    bool is_complete = true;

    read_given(d, k, &given);
    for (size_t i = 0; i < given.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = cmd_absolute(given.v[i]);

        js_append_str(js_arr(d->inputs, k->member),
                      k->is_path && strcmp(given.v[i], "-") != 0 ? path : given.v[i]);
    }
    for (size_t i = 0; given.n == 0 && i < json_array_size(earlier); i++) {
        const char *value = js_text(json_array_get(earlier, i));
        SW_CLEANUP(sw_free_ptr) char *path = project_join(base, value);

        is_complete &= !k->is_path || is_present(d, k, value, path);
        js_append_str(js_arr(d->inputs, k->member), k->is_path ? path : value);
        strv_take(options, cli_printf("--%s=%s", k->option, k->is_path ? path : value));
    }
    return is_complete;
}

static void recall_uploads(struct deploy *d, const char *base, struct strv *options)
{
    static const char *const names[] = { "no-upload", "upload" };
    json_t *uploads = js_obj(d->inputs, "Uploads");
    const char *earlier;
    json_t *is_sent;

    for (size_t sent = 2; sent-- > 0;) { /* --no-upload wins */
        SW_CLEANUP(strv_fini) struct strv paths = { 0 };

        project_typed_paths(d, names[sent], &paths);
        for (size_t i = 0; i < paths.n; i++)
            json_object_set_new(uploads, paths.v[i], json_boolean(sent));
    }
    json_object_foreach(remembered(d, "upload", "Uploads"), earlier, is_sent)
    {
        SW_CLEANUP(sw_free_ptr) char *joined = project_join(base, earlier);
        SW_CLEANUP(sw_free_ptr) char *path = project_option_path(d, joined);

        if (json_object_get(uploads, path) != NULL)
            continue;
        json_object_set(uploads, path, is_sent);
        strv_take(options, cli_printf("--%s=%s", names[json_is_true(is_sent)], path));
    }
}

bool deploy_recall_inputs(struct deploy *d, const char *dir, struct strv *options)
{
    SW_CLEANUP(sw_free_ptr) char *found = compose_default_dir();
    SW_CLEANUP(sw_free_ptr) char *top = found != NULL ? cli_strdup(found) : cmd_absolute("");
    SW_CLEANUP(sw_free_ptr) char *base = NULL;
    SW_CLEANUP(strv_fini) struct strv files = { 0 };
    bool is_complete = true;

    read_given(d, kinds, &files);
    if (files.n == 0 && !args_set(d->typed, "project-directory") &&
        json_array_size(remembered(d, "file", "Files")) > 0) {
        d->project_dir = remembered_dir(d, top);
        strv_take(options, cli_printf("--project-directory=%s", d->project_dir));
    } else {
        d->project_dir = cli_strdup(dir);
    }
    base = earlier_dir(d, top, found != NULL);
    d->inputs = json_object();
    js_set_str(d->inputs, "Directory", top);
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++)
        is_complete &= recall(d, &kinds[i], base, options);
    recall_uploads(d, base, options);
    return is_complete;
}

void deploy_relate_inputs(struct deploy *d)
{
    SW_CLEANUP(sw_free_ptr)
    char *dir = project_relative(js_str(d->inputs, "Directory"), d->project_dir);
    json_t *uploads = json_object(), *value;
    const char *path;
    size_t i;

    js_set_str(d->inputs, "Directory", dir);
    for (const struct kind *k = kinds; k < kinds + SW_ARRAY_LEN(kinds); k++) {
        json_array_foreach(js_get(d->inputs, k->member), i, value)
        {
            SW_CLEANUP(sw_free_ptr) char *relative = NULL;

            if (!k->is_path || *js_text(value) != '/')
                continue;
            relative = project_relative(d->project_dir, js_text(value));
            (void)json_string_set(value, relative);
        }
    }
    json_object_foreach(js_get(d->inputs, "Uploads"), path, value)
    {
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(d->project_dir, path);

        json_object_set(uploads, relative, value);
    }
    json_object_set_new(d->inputs, "Uploads", uploads);
}

void deploy_forget_upload(struct deploy *d, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *relative = project_relative(d->project_dir, path);

    json_object_del(js_get(d->inputs, "Uploads"), relative);
}

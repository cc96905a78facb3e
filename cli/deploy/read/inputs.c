/* SPDX-License-Identifier: Apache-2.0
 * inputs.c - the options of "swarm deploy" that a stack remembers. The leader stores them as
 *
 *   {"Directory": path, "Files": [path], "EnvFiles": [path], "Profiles": [name], "Uploads": {path: bool},
 *    "Ignored": ["FILE:PATTERN" whose paths are left out], "Untracked": [path that is left out until Git tracks it],
 *    "Links": {uploaded path: its target}, "Filled": [uploaded path from which a build has got untracked files]}
 *
 * "Directory" is the project directory, relative to the one that the command takes without options. The other
 * paths are relative to it, so they hold in every clone. Clusters store this format.
 *
 * An option or its variable in the environment replaces its own kind, and a choice about an upload only that for
 * the same path. The variables in ".env" are the developer's defaults: they are not remembered, and replace nothing. */
#include "cli/deploy/read/inputs.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/compose/compose.h"
#include "cli/deploy/read/stack_file.h"
#include "cli/project/archive.h"
#include "common/base/macro.h"

struct recall {
    const struct deploy_command *command;
    const json_t *stored; /* the record's "Inputs" */
    char *dir;            /* of the project */
    struct deploy_recalled *out;
};

static const struct kind {
    const char *option, *variable, *member;
    char separator;
    bool is_path;
} kinds[] = {
    { "file", "COMPOSE_FILE", "Files", ':', true },
    { "env-file", "COMPOSE_ENV_FILES", "EnvFiles", ',', true },
    { "profile", "COMPOSE_PROFILES", "Profiles", ',', false },
};

int inputs_check_forget(const char *value, struct sw_err *err)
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
static json_t *remembered(const struct recall *r, const char *option, const char *member)
{
    return strv_has(args_list(r->command->typed, "forget"), option) ? NULL
                                                                    : js_get(r->stored, member);
}

static void read_given(const struct recall *r, const struct kind *k, struct strv *out)
{
    const char *other = k == kinds ? getenv("COMPOSE_PATH_SEPARATOR") : NULL;

    compose_split_setting(args_list(r->command->typed, k->option), getenv(k->variable),
                          other != NULL && *other != '\0' ? *other : k->separator, out);
}

/* Return: the directory of the remembered files, for sw_free(). */
static char *remembered_dir(const struct recall *r, const char *top)
{
    SW_CLEANUP(sw_free_ptr) char *dir = project_join(top, js_str(r->stored, "Directory"));

    /* The earlier command ran outside of the project, and this one in it. */
    if (access(dir, F_OK) < 0 && strcmp(strrchr(dir, '/'), strrchr(top, '/')) == 0)
        return cli_strdup(top);
    return sw_steal(dir);
}

/* Return: the directory that the remembered paths are relative to, for sw_free(). */
static char *earlier_dir(const struct recall *r, const char *top, bool is_top_a_project)
{
    const char *stored = js_str(r->stored, "Directory");
    const char *last = strrchr(stored, '/');

    /* This command runs outside of the project, so @top says nothing about it. */
    if ((!is_top_a_project || project_below(top, r->dir) == NULL) &&
        (strcmp(stored, ".") == 0 || (last != NULL && text_suffix(r->dir, last))))
        return cli_strdup(r->dir);
    return remembered_dir(r, top);
}

static bool is_present(const struct recall *r, const struct kind *k, const char *value,
                       const char *path)
{
    const bool is_stdin = strcmp(value, "-") == 0;
    struct stat st;

    if (!is_stdin && stat(path, &st) == 0 && S_ISREG(st.st_mode))
        return true;
    deploy_refuse(r->command,
                  "stack %s was deployed with --%s %s, which is %s\n"
                  "  To use another file, pass --%s.\n"
                  "  To deploy as without that option, pass --forget %s.",
                  r->command->stack, k->option, is_stdin ? value : stack_shown_path(path),
                  is_stdin ? "standard input" : "missing", k->option, k->option);
    return false;
}

static bool recall(const struct recall *r, const struct kind *k, const char *base)
{
    SW_CLEANUP(strv_fini) struct strv given = { 0 };
    const json_t *earlier = remembered(r, k->option, k->member);
    bool is_complete = true;

    read_given(r, k, &given);
    for (size_t i = 0; i < given.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = cmd_absolute(given.v[i]);

        js_append_str(js_arr(r->out->inputs, k->member),
                      k->is_path && strcmp(given.v[i], "-") != 0 ? path : given.v[i]);
    }
    for (size_t i = 0; given.n == 0 && i < json_array_size(earlier); i++) {
        const char *value = js_text(json_array_get(earlier, i));
        SW_CLEANUP(sw_free_ptr) char *path = project_join(base, value);

        is_complete &= !k->is_path || is_present(r, k, value, path);
        js_append_str(js_arr(r->out->inputs, k->member), k->is_path ? path : value);
        strv_take(&r->out->options, cli_printf("--%s=%s", k->option, k->is_path ? path : value));
    }
    return is_complete;
}

static void recall_uploads(const struct recall *r, const char *base)
{
    static const char *const names[] = { "no-upload", "upload" };
    static const char *const members[] = { "Ignored", "Untracked", "Links", "Filled" };
    json_t *uploads = js_obj(r->out->inputs, "Uploads");
    const char *earlier;
    json_t *is_sent;

    for (size_t sent = 2; sent-- > 0;) { /* --no-upload wins */
        const struct strv *given = args_list(r->command->typed, names[sent]);

        for (size_t i = 0; i < given->n; i++) {
            SW_CLEANUP(sw_free_ptr) char *path = inputs_entry(r->dir, given->v[i]);

            json_object_set_new(uploads, path, json_boolean(sent));
        }
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(members); i++)
        json_object_set(r->out->inputs, members[i], remembered(r, "upload", members[i]));
    json_object_foreach(remembered(r, "upload", "Uploads"), earlier, is_sent)
    {
        SW_CLEANUP(sw_free_ptr) char *joined = project_join(base, earlier);
        SW_CLEANUP(sw_free_ptr) char *path = inputs_entry(r->dir, joined);

        if (json_object_get(uploads, path) != NULL)
            continue;
        json_object_set(uploads, path, is_sent);
        strv_take(&r->out->options, cli_printf("--%s=%s", names[json_is_true(is_sent)], path));
    }
}

bool inputs_recall(const struct deploy_cluster *cluster, const char *dir,
                   struct deploy_recalled *out)
{
    struct recall r = { cluster->command, js_get(cluster->record, "Inputs"), nullptr, out };
    SW_CLEANUP(sw_free_ptr) char *found = compose_default_dir();
    SW_CLEANUP(sw_free_ptr) char *top = found != NULL ? cli_strdup(found) : cmd_absolute("");
    SW_CLEANUP(sw_free_ptr) char *base = NULL;
    SW_CLEANUP(strv_fini) struct strv files = { 0 };
    bool is_complete = true;

    read_given(&r, kinds, &files);
    if (files.n == 0 && !args_set(r.command->typed, "project-directory") &&
        json_array_size(remembered(&r, "file", "Files")) > 0) {
        r.dir = remembered_dir(&r, top);
        strv_take(&out->options, cli_printf("--project-directory=%s", r.dir));
    } else {
        r.dir = cli_strdup(dir);
    }
    base = earlier_dir(&r, top, found != NULL);
    out->inputs = json_object();
    js_set_str(out->inputs, "Directory", top);
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++)
        is_complete &= recall(&r, &kinds[i], base);
    recall_uploads(&r, base);
    out->dir = r.dir;
    return is_complete;
}

void inputs_fini(struct deploy_recalled *r)
{
    strv_fini(&r->options);
    sw_free(r->dir);
    json_decref(r->inputs);
}

json_t *inputs_relate(const struct deploy_recalled *r, const char *dir)
{
    SW_CLEANUP(sw_free_ptr) char *below_top = project_relative(js_str(r->inputs, "Directory"), dir);
    json_t *inputs = json_deep_copy(r->inputs), *uploads = json_object(), *value;
    const char *path;
    size_t i;

    js_set_str(inputs, "Directory", below_top);
    for (const struct kind *k = kinds; k < kinds + SW_ARRAY_LEN(kinds); k++) {
        json_array_foreach(js_get(inputs, k->member), i, value)
        {
            SW_CLEANUP(sw_free_ptr) char *relative = NULL;

            if (!k->is_path || *js_text(value) != '/')
                continue;
            relative = project_relative(dir, js_text(value));
            (void)json_string_set(value, relative);
        }
    }
    json_object_foreach(js_get(inputs, "Uploads"), path, value)
    {
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(dir, path);

        json_object_set(uploads, relative, value);
    }
    json_object_set_new(inputs, "Uploads", uploads);
    return inputs;
}

char *inputs_path(const char *dir, const char *given)
{
    SW_CLEANUP(sw_free_ptr) char *joined = project_join(*given == '/' ? "/" : dir, given);

    return project_resolve(dir, joined);
}

char *inputs_entry(const char *dir, const char *given)
{
    SW_CLEANUP(sw_free_ptr) char *joined = project_join(*given == '/' ? "/" : dir, given);
    SW_CLEANUP(sw_free_ptr) char *above = project_join(joined, "..");
    SW_CLEANUP(sw_free_ptr) char *parent = project_resolve(dir, above);
    struct stat st;

    return lstat(joined, &st) == 0 && S_ISLNK(st.st_mode) && strcmp(joined, dir) != 0
               ? project_join(parent, project_below(above, joined))
               : project_resolve(dir, joined);
}

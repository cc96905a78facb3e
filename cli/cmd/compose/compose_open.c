/* SPDX-License-Identifier: Apache-2.0
 * compose_open.c - open a compose project: find its files, variables and name, and select the
 * services. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/compose/compose.h"
#include "cli/cmd/container/container.h"
#include "cli/cmd/stack/stack.h"
#include "cli/deploy/read/stack_file.h"
#include "cli/yaml/dotenv.h"
#include "common/base/macro.h"
#include "common/base/text.h"

const char *compose_getenv(void *composing, const char *name)
{
    const struct composing *x = composing;
    const char *value = getenv(name);

    return value != NULL ? value : dotenv_get(&x->variables, name);
}

/* Returns the value of an option of "compose" itself, or else of @variable, or else "". */
static const char *setting(struct composing *x, const char *option, const char *variable)
{
    const char *value =
        args_set(x->options, option) ? args_str(x->options, option) : compose_getenv(x, variable);

    return value != NULL ? value : "";
}

void compose_split_setting(const struct strv *given, const char *variable, char separator,
                           struct strv *out)
{
    SW_CLEANUP(strv_fini) struct strv parts = { 0 };

    if (given->n == 0 && variable != NULL)
        text_split(variable, separator, &parts);
    cmd_append(out, given);
    for (size_t i = 0; i < parts.n; i++) {
        if (*sw_text_trim(parts.v[i]) != '\0')
            strv_add(out, sw_text_trim(parts.v[i]));
    }
}

static void settings(struct composing *x, const char *option, const char *variable, char separator,
                     struct strv *out)
{
    compose_split_setting(args_list(x->options, option), compose_getenv(x, variable), separator,
                          out);
}

bool compose_is_on(struct composing *x, const char *option, const char *variable)
{
    struct sw_err ignored;
    bool on = false;

    if (args_set(x->args, option))
        return args_bool(x->args, option);
    return text_bool(setting(x, option, variable), &on, &ignored) == 0 && on;
}

const char *compose_progress(struct composing *x)
{
    if (args_set(x->args, "progress"))
        return args_str(x->args, "progress");
    return args_bool(x->args, "quiet") ? "quiet" : setting(x, "progress", "COMPOSE_PROGRESS");
}

/* ---- files ----------------------------------------------------------------------------------- */

static void make_absolute(struct strv *paths)
{
    for (size_t i = 0; i < paths->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *given = paths->v[i];

        paths->v[i] = strcmp(given, "-") == 0 || text_is_remote(given) ? cli_strdup(given)
                                                                       : cmd_absolute(given);
    }
}

static bool add_first(struct strv *files, const char *dir, const char *middle)
{
    static const char *const names[][2] = {
        { "compose", "yaml" },
        { "compose", "yml" },
        { "docker-compose", "yml" },
        { "docker-compose", "yaml" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        /* Compose prefers ".yml" for an override file. */
        const char *suffix = *middle == '\0' ? names[i][1] : i % 2 == 0 ? "yml" : "yaml";
        SW_CLEANUP(sw_free_ptr)
        char *path = cli_printf("%s/%s%s.%s", dir, names[i][0], middle, suffix);

        if (access(path, F_OK) == 0) {
            strv_add(files, path);
            return true;
        }
    }
    return false;
}

/* Looks for the default compose files in @dir and then in its ancestors. */
static void search(struct strv *files, const char *dir)
{
    SW_CLEANUP(sw_free_ptr) char *above = normalize_path("..", dir);

    if (add_first(files, dir, ""))
        (void)add_first(files, dir, ".override");
    else if (strcmp(dir, "/") != 0)
        search(files, above);
}

char *compose_default_dir(void)
{
    SW_CLEANUP(sw_free_ptr) char *here = cmd_absolute("");
    SW_CLEANUP(strv_fini) struct strv files = { 0 };

    search(&files, here);
    return files.n > 0 ? normalize_path("..", files.v[0]) : NULL;
}

/* Reads the ".env" in @dir. Variables that were read earlier take precedence. */
static int read_dotenv(struct composing *x, const struct compose_world *w, const char *dir,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = normalize_path(".env", dir);
    SW_CLEANUP(strv_fini) struct strv all = { 0 };

    if (x->env_files.n > 0 || compose_is_on(x, "", "COMPOSE_DISABLE_ENV_FILE"))
        return 0;
    if (project_dotenv(w, path, false, &all, err) < 0)
        return err->code;
    cmd_append(&all, &x->variables);
    strv_fini(&x->variables);
    x->variables = all;
    all = (struct strv){ 0 };
    return 0;
}

/* The ".env" in the working directory is read first, because it may set COMPOSE_FILE. The one in
 * the project directory is read afterwards. */
int compose_find_files(struct composing *x, const struct compose_world *w, struct sw_err *err)
{
    const struct args *o = x->options;
    SW_CLEANUP(sw_free_ptr) char *here = cmd_absolute(args_str(o, "project-directory"));
    const char *separator;

    settings(x, "env-file", "COMPOSE_ENV_FILES", ',', &x->env_files);
    make_absolute(&x->env_files);
    for (size_t i = 0; i < x->env_files.n; i++) {
        if (project_dotenv(w, x->env_files.v[i], true, &x->variables, err) < 0)
            return err->code;
    }
    if (!args_set(o, "file") && read_dotenv(x, w, here, err) < 0)
        return err->code;
    separator = setting(x, "", "COMPOSE_PATH_SEPARATOR");
    settings(x, "file", "COMPOSE_FILE", *(*separator != '\0' ? separator : ":"), &x->files);
    if (x->files.n == 0)
        search(&x->files, here);
    make_absolute(&x->files);
    if (args_set(o, "project-directory") || x->files.n == 0 || *x->files.v[0] != '/')
        x->dir = cli_strdup(here);
    else
        x->dir = normalize_path("..", x->files.v[0]);
    if ((args_set(o, "file") || strcmp(x->dir, here) != 0) && read_dotenv(x, w, x->dir, err) < 0)
        return err->code;
    settings(x, "profile", "COMPOSE_PROFILES", ',', &x->profiles);
    return 0;
}

void compose_files_fini(struct composing *x)
{
    strv_fini(&x->files);
    strv_fini(&x->env_files);
    strv_fini(&x->variables);
    strv_fini(&x->profiles);
    sw_free(x->dir);
}

/* ---- the model ------------------------------------------------------------------------------- */

static int from_files(struct composing *x, const struct compose_world *w, struct sw_err *err)
{
    struct project_options o = { .name = x->name,
                                 .dir = x->dir,
                                 .files = x->files,
                                 .profiles = x->profiles,
                                 .services = x->named,
                                 .world = w };
    int r;

    if (x->files.n == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "no configuration file provided: not found");
    r = project_load(&o, &x->model, &x->dormant, err);
    x->name = js_str(x->model, "name");
    return r;
}

/* Reconstructs a service from a container's labels. The depends_on label has the form
 * "db:service_healthy:false,...". */
static json_t *service_of(const json_t *container, const char *image)
{
    json_t *service = json_pack("{s:s}", "image", image);
    SW_CLEANUP(strv_fini) struct strv needs = { 0 };

    text_split(compose_label(container, "depends_on"), ',', &needs);
    for (size_t i = 0; i < needs.n; i++) {
        SW_CLEANUP(strv_fini) struct strv parts = { 0 };

        text_split(needs.v[i], ':', &parts);
        if (parts.n == 3)
            json_object_set_new(js_obj(service, "depends_on"), parts.v[0],
                                json_pack("{s:s,s:b,s:b}", "condition", parts.v[1], "restart",
                                          strcmp(parts.v[2], "true") == 0, "required", true));
    }
    return service;
}

static int from_labels(struct composing *x, struct sw_err *err)
{
    const json_t *c;
    size_t i;

    strv_fini(&x->files);
    x->model = json_object();
    json_array_foreach(x->containers, i, c)
    {
        json_auto_t *inspected = NULL;
        const char *image = js_str(c, "Image");

        /* After a rebuild the list has the old image's ID, and "down --rmi" needs the name. */
        if (strcmp(image, js_str(c, "ImageID")) == 0) {
            const int r = container_get(x->cli, js_str(c, "Id"), &inspected, err);

            if (r == SW_E_NOT_FOUND)
                continue; /* removed since the list */
            if (r < 0)
                return r;
            image = js_str(inspected, "Config.Image");
        }
        json_object_set_new(js_obj(x->model, "services"), js_str(c, "Service"),
                            service_of(c, image));
    }
    return 0;
}

static void read_named(struct composing *x, unsigned how)
{
    for (size_t i = 0; i < ((how & COMPOSE_FIRST) != 0 ? 1 : x->args->pos.n); i++) {
        const char *word = x->args->pos.v[i];
        size_t n = strcspn(word, ":=/");

        if ((how & (COMPOSE_PATHS | COMPOSE_NUMBERS)) == 0)
            strv_add(&x->named, word);
        else if (word[n] == ((how & COMPOSE_NUMBERS) != 0 ? '=' : ':'))
            strv_take(&x->named, cli_strndup(word, n));
    }
}

static int choose(struct composing *x, bool needs, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv all = { 0 };
    const struct strv *from = x->named.n > 0 ? &x->named : &all;

    js_sorted_keys(js_get(x->model, "services"), &all);
    for (size_t i = 0; i < from->n; i++) {
        if (compose_service(x, from->v[i]) == NULL)
            return sw_err_set(err, SW_E_NOT_FOUND, "no such service: %s", from->v[i]);
        project_order(x->model, from->v[i], &x->chosen);
    }
    for (size_t i = x->chosen.n; !needs && i-- > 0;) {
        if (!strv_has(from, x->chosen.v[i]))
            strv_remove(&x->chosen, i);
    }
    return 0;
}

/* Containers from before the stack's first deploy can still be stopped and removed. A node that
 * cannot list services relies on its own check of the volumes. */
static int check_not_a_stack(struct composing *x, unsigned how, struct sw_err *err)
{
    const bool is_harmless = json_array_size(x->containers) > 0 && !args_bool(x->args, "volumes");
    json_auto_t *services = NULL;
    struct sw_err ignored;

    if ((how & COMPOSE_STARTS) == 0 && ((how & COMPOSE_CHANGES) == 0 || is_harmless))
        return 0;
    if (stack_list(x->cli, "/services", x->name, &services, &ignored) < 0 ||
        json_array_size(services) == 0)
        return 0;
    fprintf(stderr,
            "%s is deployed as a stack, which \"swarm compose\" does not manage.\n"
            "  To apply the files:      swarm deploy %s\n"
            "  To run a command:        swarm service exec %s_SERVICE COMMAND\n"
            "  To stop a service:       swarm service stop %s_SERVICE\n"
            "  To run a separate copy:  swarm compose -p OTHER-NAME ...\n",
            x->name, x->name, x->name, x->name);
    return sw_err_set(err, SW_E_CONFLICT, "%s", "");
}

static int open_project(struct composing *x, unsigned how, struct sw_err *err)
{
    const struct compose_world w = {
        compose_getenv, stack_world.read, stack_world.warn, stack_world.hint, x, NULL
    };
    const struct args *o = x->options;
    bool labels;

    read_named(x, how);
    if (compose_find_files(x, &w, err) < 0)
        return err->code;
    x->name = setting(x, "project-name", "COMPOSE_PROJECT_NAME");
    /* A project name without --file selects that project by its labels, even if the directory
     * contains a compose file. */
    labels = (how & COMPOSE_FILES) == 0 && *x->name != '\0' &&
             (x->files.n == 0 || (args_set(o, "project-name") && !args_set(o, "file")));
    if (!labels && from_files(x, &w, err) < 0)
        return err->code;
    if ((how & COMPOSE_OFFLINE) == 0 &&
        (cli_client(x->cli, &x->client, err) < 0 || compose_refresh(x, err) < 0 ||
         check_not_a_stack(x, how, err) < 0))
        return err->code;
    if (labels && from_labels(x, err) < 0)
        return err->code;
    return choose(x, (how & COMPOSE_DEPS) != 0 && !args_bool(x->args, "no-deps"), err);
}

int compose_with(struct cli *cli, const struct args *args, unsigned how, compose_fn *fn,
                 struct sw_err *err)
{
    struct composing x = { .cli = cli,
                           .args = args,
                           .options = cli->group,
                           .streams = streams_new(),
                           .images = json_object() };
    int r;

    if (args_bool(args, "with-dependencies") || args_bool(args, "include-deps"))
        how |= COMPOSE_DEPS;
    r = open_project(&x, how, err);
    if (r == 0)
        r = fn(&x, err);
    streams_free(x.streams);
    compose_follow_free(x.follow);
    json_decref(x.model);
    json_decref(x.dormant);
    json_decref(x.containers);
    json_decref(x.images);
    compose_files_fini(&x);
    strv_fini(&x.named);
    strv_fini(&x.chosen);
    return r;
}

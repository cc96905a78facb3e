/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/read/project.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/compose/compose.h"
#include "cli/project/archive.h"
#include "cli/render/escape.h"
#include "cli/stackfile/adapt.h"
#include "cli/yaml/dotenv.h"
#include "cli/yaml/unset.h"
#include "common/base/alloc.h"

#define STACK_NAME_MAX 56 /* with "_default", the longest name of a network */

struct loading {
    struct composing project;
    struct stack_files *files; /* NULL while only the name is needed */
    json_t *texts;             /* borrowed from the project_name */
};

static void loading_fini(struct loading *l)
{
    compose_files_fini(&l->project);
}

static const char *lookup(void *loading, const char *name)
{
    return compose_getenv(&((struct loading *)loading)->project, name);
}

/* Standard input and pipes can be read only once. */
static int read_and_keep(void *loading, const char *path, struct sw_buf *out, struct sw_err *err)
{
    json_t *texts = ((struct loading *)loading)->texts;
    const json_t *text = json_object_get(texts, stack_shown_path(path));

    if (text != NULL)
        sw_buf_add(out, json_string_value(text), json_string_length(text));
    else if (stack_world.read(NULL, path, out, err) < 0)
        return err->code;
    json_object_set_new_nocheck(texts, stack_shown_path(path),
                                json_stringn_nocheck(sw_buf_str(out), out->len));
    return 0;
}

static int read_and_record(void *loading, const char *path, struct sw_buf *out, struct sw_err *err)
{
    struct strv *read = &((struct loading *)loading)->files->read;
    const int r = read_and_keep(loading, path, out, err);

    if (r == 0 && !strv_has(read, stack_shown_path(path)))
        strv_add(read, stack_shown_path(path));
    return r;
}

/* The variables of staging must not reach the stack of production because a name was forgotten. */
static int choose_name(const struct composing *x, const struct compose_world *world,
                       const char **out, struct sw_err *err)
{
    const char *name = x->args->pos.n > 0 ? x->args->pos.v[0] : NULL;

    if (name != NULL && compose_stack_name(name, err) < 0)
        return err->code;
    if (name == NULL && x->env_files.n > 0) {
        SW_CLEANUP(strv_fini) struct strv last = { 0 };
        bool several = x->env_files.n > 1; /* an earlier one is usually that of production */

        if (several &&
            project_dotenv(world, x->env_files.v[x->env_files.n - 1], true, &last, err) < 0)
            return err->code;
        name = dotenv_get(&x->variables, "COMPOSE_PROJECT_NAME");
        if (name == NULL || *name == '\0' ||
            (several && dotenv_get(&last, "COMPOSE_PROJECT_NAME") == NULL))
            return sw_err_set(
                err, SW_E_INVALID,
                "%s needs the NAME of the stack, unless the %sfile sets COMPOSE_PROJECT_NAME",
                args_set(x->args, "env-file") ? "--env-file" : "COMPOSE_ENV_FILES",
                several ? "last " : "");
    }
    *out = name != NULL ? name : "";
    return 0;
}

static bool names_files(struct composing *x)
{
    const char *variable = compose_getenv(x, "COMPOSE_FILE");

    return args_set(x->args, "file") ||
           (variable != NULL && variable[strspn(variable, ": \t")] != '\0');
}

/* An override file is usually for development. The checks go on without it, because both choices have
 * the first file. */
static void refuse_override(const struct deploy_command *c, struct strv *files)
{
    SW_CLEANUP(sw_free_ptr) char *base = project_shell_word(stack_shown_path(files->v[0]));
    SW_CLEANUP(sw_free_ptr) char *override = project_shell_word(stack_shown_path(files->v[1]));
    SW_CLEANUP(sw_free_ptr) char *one = cli_printf("-f %s", base);
    SW_CLEANUP(sw_free_ptr) char *both = cli_printf("-f %s -f %s", base, override);
    SW_CLEANUP(sw_free_ptr) char *without = deploy_command_line(c, one);
    SW_CLEANUP(sw_free_ptr) char *with = deploy_command_line(c, both);

    deploy_refuse(c,
                  "%s exists, and may be meant for development only\n"
                  "  To deploy without it: %s\n  To deploy with it: %s",
                  stack_shown_path(files->v[1]), without, with);
    strv_remove(files, 1);
}

static int refuse_without_files(const struct composing *x, struct sw_err *err)
{
    return sw_err_set(
        err, SW_E_NOT_FOUND,
        "no compose.yaml or docker-compose.yml in %s or above it; name a file with -f", x->dir);
}

int project_name_find(struct cli *cli, const struct args *args, struct project_name *out,
                      struct sw_err *err)
{
    SW_CLEANUP(loading_fini)
    struct loading l = { .project = { .cli = cli, .args = args, .options = args },
                         .texts = json_object() };
    const struct compose_world world = { .getenv = lookup, .read = read_and_keep, .arg = &l };
    struct composing *x = &l.project;
    SW_CLEANUP(strv_fini) struct strv files = { 0 };
    struct project_options o = { .world = &world, .name = "" };

    out->texts = l.texts;
    if (compose_find_files(x, &world, err) < 0 || choose_name(x, &world, &o.name, err) < 0)
        return err->code;
    if (x->files.n == 2 && !names_files(x)) /* see refuse_override() */
        strv_remove(&x->files, 1);
    for (size_t i = 0; *o.name == '\0' && i < x->files.n; i++)
        strv_add(&files, stack_shown_path(x->files.v[i]));
    o.dir = x->dir;
    o.files = files;
    if (project_name(&o, &out->stack, err) < 0)
        return x->files.n == 0 && *o.name == '\0' ? refuse_without_files(x, err) : err->code;
    out->dir = cli_strdup(x->dir);
    if (strlen(out->stack) > STACK_NAME_MAX)
        return sw_err_set(err, SW_E_INVALID,
                          "the project's name %s is longer than %d characters; choose another with "
                          "\"swarm deploy NAME\", or with the key \"name\"",
                          out->stack, STACK_NAME_MAX);
    return 0;
}

void project_name_fini(struct project_name *n)
{
    sw_free(n->stack);
    sw_free(n->dir);
    json_decref(n->texts);
}

static void add_full_names(const char *stack, const struct strv *keys, struct strv *out)
{
    for (size_t i = 0; i < keys->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *key = adapt_service_key(stack, keys->v[i]);
        SW_CLEANUP(sw_free_ptr) char *name = compose_scope(stack, key);

        sw_strs_insert(out, name);
    }
}

static json_t *by_full_names(const char *stack, json_t *by_key)
{
    json_t *out = json_object();
    const char *each;
    json_t *value;

    json_object_foreach(by_key, each, value)
    {
        SW_CLEANUP(sw_free_ptr) char *key = adapt_service_key(stack, each);
        SW_CLEANUP(sw_free_ptr) char *name = compose_scope(stack, key);

        json_object_set(out, name, value);
    }
    return out;
}

static int load_tree(struct loading *l, struct deploy_source *s, struct yn **out,
                     struct sw_err *err)
{
    const struct compose_world world = { lookup, read_and_record, stack_world.warn, NULL,
                                         l,      l->files->unset };
    struct composing *x = &l->project;
    SW_CLEANUP(strv_fini) struct strv files = { 0 };
    SW_CLEANUP(strv_fini) struct strv inactive = { 0 };
    json_auto_t *exposed = json_object();
    struct project_options o = { .name = s->command->stack,
                                 .for_stack = true,
                                 .world = &world,
                                 .inactive = &inactive,
                                 .exposed = exposed };

    if (compose_find_files(x, &world, err) < 0)
        return err->code;
    if (x->files.n == 0)
        return refuse_without_files(x, err);
    cmd_append(&l->files->env_files, &x->env_files);
    if (x->files.n == 2 && !names_files(x))
        refuse_override(s->command, &x->files);
    for (size_t i = 0; i < x->variables.n; i++) {
        if (text_prefix(x->variables.v[i], "COMPOSE_"))
            unset_use_pair(l->files->unset, x->variables.v[i]);
    }
    /* Unlike -f and the environment's variable, that of ".env" is not remembered as an option. */
    if (!args_set(x->args, "file") && getenv("COMPOSE_FILE") == nullptr)
        unset_use_variable(l->files->unset, "COMPOSE_FILE", compose_getenv(x, "COMPOSE_FILE"),
                           x->files.v[0], 1);
    for (size_t i = 0; i < x->files.n; i++)
        strv_add(&files, stack_shown_path(x->files.v[i]));
    o.dir = x->dir;
    o.inactive_writable = &s->project.inactive_writable;
    o.files = files;
    o.profiles = x->profiles;
    if (project_load_tree(&o, &l->files->names, out, err) < 0)
        return err->code;
    add_full_names(o.name, &inactive, &s->project.inactive);
    json_decref(s->project.exposed);
    s->project.exposed = by_full_names(o.name, exposed);
    return 0;
}

void project_print_remembered(const struct strv *options)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf line = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf unsent = SW_BUF_INIT;

    for (size_t i = 0; i < options->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        const char *value = text_cut(options->v[i], '=', &name);
        SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(stack_shown_path(value));

        /* --import and --data-from store this option too, so the user may never have typed it. */
        if (strcmp(name, "--no-upload") == 0)
            sw_buf_printf(&unsent, " %s", word);
        else if (strcmp(name, "--project-directory") != 0)
            sw_buf_printf(&line, " %s %s", name, word);
    }
    if (line.len > 0)
        escape_print_line(stdout, "Remembered from an earlier deploy:%s", sw_buf_str(&line));
    if (unsent.len > 0)
        escape_print_line(stdout, "Not sent, because an earlier deploy imported or excluded it:%s",
                          sw_buf_str(&unsent));
    fflush(stdout);
}

/* On Windows drives every file is executable, so the content must agree. */
static bool is_program(const char *path)
{
    char start[4] = { 0 };
    struct stat st;

    if (stat(path, &st) < 0 || !S_ISREG(st.st_mode) || !(st.st_mode & S_IXUSR))
        return false;
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_CLOEXEC);

    return read(fd, start, sizeof(start)) > 0 &&
           (memcmp(start, "#!", 2) == 0 || memcmp(start, "\177ELF", 4) == 0);
}

/* Compose mounts the file of a secret or config with its mode. */
static void keep_executable(const struct yn *root, const char *section)
{
    const struct yn *services = yn_get(root, "services");

    for (size_t i = 0; i < yn_count(services); i++) {
        const struct yn *uses = yn_get(services->items[i].value, section);

        for (size_t k = 0; k < yn_count(uses); k++) {
            struct yn *use = uses->items[k].value;
            const struct yn *object = yn_get(yn_get(root, section), yn_text(yn_get(use, "source")));

            if (yn_get(use, "mode") == NULL && is_program(yn_text(yn_get(object, "file"))))
                yn_set(use, "mode", yn_string("0555", use));
        }
    }
}

int project_read(struct deploy_source *s, const struct project_name *name,
                 const struct deploy_recalled *recalled, struct stack_files *files,
                 struct compose *out, struct sw_err *err)
{
    const struct deploy_command *c = s->command;
    SW_CLEANUP(loading_fini)
    struct loading l = { .project = { .cli = c->cli, .args = c->args, .options = c->args },
                         .files = files,
                         .texts = name->texts };
    SW_CLEANUP(sw_free_ptr) char *read = nullptr;
    struct stat st = { 0 };

    *out = (struct compose){ 0 };
    if (load_tree(&l, s, &out->root, err) < 0) {
        if (c->is_preview)
            project_print_remembered(&recalled->options);
        return err->code;
    }
    s->dir = cli_strdup(l.project.dir); /* a remembered env file may name other Compose files */
    s->project.inputs = inputs_relate(recalled, s->dir);
    (void)stat(s->dir, &st);
    s->project.uid = st.st_uid;
    s->project.gid = st.st_gid;
    files->dir = cli_strdup(s->dir);
    files->dotenv = l.project.variables;
    l.project.variables = (struct strv){ 0 };
    read = strv_join(&files->read, ", ");
    escape_printf(stdout, "Stack %s, from %s\n", c->stack, read);
    if (c->is_preview)
        project_print_remembered(&recalled->options);
    if (project_find_private(s, files, out->root, err) < 0)
        return err->code;
    keep_executable(out->root, "configs");
    keep_executable(out->root, "secrets");
    return adapt_project(out, s->dir, &stack_world, err);
}

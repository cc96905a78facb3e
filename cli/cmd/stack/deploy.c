/* SPDX-License-Identifier: Apache-2.0
 * deploy.c - "swarm deploy": "stack deploy" for a Compose project, with other defaults. */
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/compose/compose.h"
#include "cli/cmd/stack/deploy_copy.h"
#include "cli/cmd/stack/deploy_import.h"
#include "cli/cmd/stack/project_inputs.h"
#include "cli/cmd/stack/project_notices.h"
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/cmd/verdict/verdict.h"
#include "cli/project/archive.h"
#include "cli/render/escape.h"
#include "cli/stackfile/adapt.h"
#include "cli/yaml/dotenv.h"
#include "cli/yaml/unset.h"
#include "common/base/alloc.h"

#define STACK_NAME_MAX 56 /* with "_default", the longest name of a network */

const struct option deploy_project_options[] = {
    { "build", 0, OPT_BOOL, NULL, "Build the images of services that have a \"build\" section",
      "true", NULL, false },
    { "compose-file", 'c', OPT_ALIAS, NULL, "", "file", NULL, true },
    { "data-from", 0, OPT_STRING, "stack", "Fill the volumes with a copy of the data of this stack",
      NULL, NULL, false },
    OPTION_BOOL("detach", 'd', "Do not wait for the result"),
    OPTION_BOOL("dry-run", 0, "Only show what would change"),
    OPTION_ENV_FILE,
    { "file", 'f', OPT_LIST, "strings",
      "Path to a Compose file, or \"-\" to read from stdin (also -c)", NULL, NULL, false },
    { "forget", 0, OPT_LIST, "option",
      "Do not use what the stack remembers of \"file\", \"env-file\", \"profile\" or \"upload\"",
      NULL, deploy_check_forget, false },
    { "import", 0, OPT_LIST, "path",
      "Fill a new volume with the data of this mounted path, or as VOLUME=FILE from a tar archive",
      NULL, NULL, false },
    OPTION_BOOL("no-cache", 0, "Build all images again, without the build cache"),
    { "no-upload", 0, OPT_LIST, "path", "Do not send this mounted path, because it has local data",
      NULL, NULL, false },
    { "profile", 0, OPT_LIST, "strings", "Also deploy the services of this profile", NULL, NULL,
      false },
    OPTION_STRING("project-directory", 0,
                  "Base of relative paths, instead of the directory of the first file"),
    OPTION_BOOL("pull", 0, "Update images and base images whose tag has moved in the registry"),
    OPTION_BOOL("quiet", 'q', "Suppress the list of changes and the progress output"),
    OPTION_BOOL("replicate", 0,
                "Keep the stack's data on two machines, from now on; \"=false\" undoes that"),
    STACK_DEPLOY_OPTIONS("changed"),
    { "upload", 0, OPT_LIST, "path",
      "Send this path although Git does not track it, or it has secrets or replaces data", NULL,
      NULL, false },
    VERDICT_OPTIONS("Fail unless the result runs and is healthy (the default without --detach)"),
    OPTION_BOOL("yes", 'y', "Do not ask before --data-from replaces data"),
    OPTION_END,
};

/* ---- loading --------------------------------------------------------------------------------- */

struct loading {
    struct composing project;
    struct deploy *d;
    struct stack_files *files;
    json_t *texts; /* path -> content, of the files that have been read */
};

static void loading_fini(struct loading *l)
{
    compose_files_fini(&l->project);
    json_decref(l->texts);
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
static void refuse_override(struct deploy *d, struct strv *files)
{
    SW_CLEANUP(sw_free_ptr) char *base = project_shell_word(stack_shown_path(files->v[0]));
    SW_CLEANUP(sw_free_ptr) char *override = project_shell_word(stack_shown_path(files->v[1]));
    SW_CLEANUP(sw_free_ptr) char *one = cli_printf("-f %s", base);
    SW_CLEANUP(sw_free_ptr) char *both = cli_printf("-f %s -f %s", base, override);
    SW_CLEANUP(sw_free_ptr) char *without = stack_command(d, one);
    SW_CLEANUP(sw_free_ptr) char *with = stack_command(d, both);

    stack_refuse(d,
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

/* The name decides which options are remembered, so it comes from the typed ones alone. */
static int find_name(struct loading *l, struct sw_err *err)
{
    const struct compose_world world = { .getenv = lookup, .read = read_and_keep, .arg = l };
    struct composing *x = &l->project;
    SW_CLEANUP(strv_fini) struct strv files = { 0 };
    struct project_options o = { .world = &world, .name = "" };

    if (compose_find_files(x, &world, err) < 0 || choose_name(x, &world, &o.name, err) < 0)
        return err->code;
    if (x->files.n == 2 && !names_files(x)) /* see refuse_override() */
        strv_remove(&x->files, 1);
    for (size_t i = 0; *o.name == '\0' && i < x->files.n; i++)
        strv_add(&files, stack_shown_path(x->files.v[i]));
    o.dir = x->dir;
    o.files = files;
    if (project_name(&o, &l->d->project_name, err) < 0)
        return x->files.n == 0 && *o.name == '\0' ? refuse_without_files(x, err) : err->code;
    l->d->stack = l->d->project_name;
    if (strlen(l->d->stack) > STACK_NAME_MAX)
        return sw_err_set(err, SW_E_INVALID,
                          "the project's name %s is longer than %d characters; choose another with "
                          "\"swarm deploy NAME\", or with the key \"name\"",
                          l->d->stack, STACK_NAME_MAX);
    return 0;
}

/* Return: the set of the full names of the services with these @keys. */
static json_t *full_names(const struct deploy *d, const struct strv *keys)
{
    json_t *names = json_object();

    for (size_t i = 0; i < keys->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *key = adapt_service_key(d->stack, keys->v[i]);
        SW_CLEANUP(sw_free_ptr) char *name = compose_scope(d->stack, key);

        json_object_set_new(names, name, json_true());
    }
    return names;
}

static int load_tree(struct loading *l, struct yn **out, struct sw_err *err)
{
    const struct compose_world world = { lookup, read_and_record, stack_world.warn, NULL,
                                         l,      l->files->unset };
    struct composing *x = &l->project;
    SW_CLEANUP(strv_fini) struct strv files = { 0 };
    SW_CLEANUP(strv_fini) struct strv inactive = { 0 };
    SW_CLEANUP(strv_fini) struct strv exposing = { 0 };
    struct project_options o = { .name = l->d->stack,
                                 .for_stack = true,
                                 .world = &world,
                                 .inactive = &inactive,
                                 .exposing = &exposing };

    compose_files_fini(x);
    *x = (struct composing){ .cli = l->d->cli, .args = l->d->args, .options = l->d->args };
    if (compose_find_files(x, &world, err) < 0)
        return err->code;
    if (x->files.n == 0)
        return refuse_without_files(x, err);
    cmd_append(&l->files->env_files, &x->env_files);
    if (x->files.n == 2 && !names_files(x))
        refuse_override(l->d, &x->files);
    for (size_t i = 0; i < x->variables.n; i++) {
        if (text_prefix(x->variables.v[i], "COMPOSE_"))
            unset_use_pair(l->files->unset, x->variables.v[i]);
    }
    for (size_t i = 0; i < x->files.n; i++)
        strv_add(&files, stack_shown_path(x->files.v[i]));
    o.dir = x->dir;
    o.inactive_writable = &l->d->inactive_writable;
    o.files = files;
    o.profiles = x->profiles;
    if (project_load_tree(&o, &l->files->names, out, err) < 0)
        return err->code;
    l->d->inactive = full_names(l->d, &inactive);
    l->d->exposing = full_names(l->d, &exposing);
    return 0;
}

static void print_remembered(const struct strv *options)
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

int deploy_load(struct deploy *d, struct stack_files *files, struct compose *out,
                struct sw_err *err)
{
    SW_CLEANUP(loading_fini)
    struct loading l = { .project = { .cli = d->cli, .args = d->args, .options = d->args },
                         .d = d,
                         .files = files,
                         .texts = json_object() };
    SW_CLEANUP(strv_fini) struct strv remembered = { 0 };
    SW_CLEANUP(sw_free_ptr) char *read = NULL;

    *out = (struct compose){ 0 };
    if (find_name(&l, err) < 0 || stack_open(d, err) < 0)
        return err->code;
    if (!deploy_recall_inputs(d, l.project.dir, &remembered))
        return 1;
    if (deploy_arguments(d, &remembered, err) < 0 || load_tree(&l, &out->root, err) < 0) {
        print_remembered(&remembered);
        return err->code;
    }
    sw_free(d->project_dir); /* a remembered env file may name other Compose files */
    d->project_dir = cli_strdup(l.project.dir);
    deploy_relate_inputs(d);
    files->dir = cli_strdup(l.project.dir);
    files->dotenv = l.project.variables;
    l.project.variables = (struct strv){ 0 };
    read = strv_join(&files->read, ", ");
    escape_printf(stdout, "Stack %s, from %s\n", d->stack, read);
    print_remembered(&remembered);
    if (project_find_private(d, &files->read, &files->names, out->root, err) < 0)
        return err->code;
    keep_executable(out->root, "configs");
    keep_executable(out->root, "secrets");
    return adapt_project(out, d->project_dir, &stack_world, err);
}

/* ---- the command ----------------------------------------------------------------------------- */

static int run(struct deploy *d, struct sw_err *err)
{
    json_auto_t *notices = NULL;
    int r;

    deploy_print_ports(d);
    if (deploy_copy_confirm(d) != 0)
        return 1;
    if (args_bool(d->args, "dry-run"))
        return stack_diff(d, err);
    if (stack_build(d, err) < 0 || (!args_bool(d->args, "quiet") && stack_diff(d, err) < 0))
        return err->code;
    r = deploy_import_run(d, err);
    r = r != 0 ? r : deploy_copy_run(d, err);
    if (r != 0)
        return r;
    notices = project_notices_read(d);
    r = stack_apply(d, err);
    if (r < 0 || d->refusals.n > 0)
        deploy_copy_explain(d);
    if (r != 0 || !d->starts_no_task || args_set(d->args, "data-from"))
        project_notices_print(d, notices);
    return r;
}

int deploy_arguments(struct deploy *d, const struct strv *remembered, struct sw_err *err)
{
    const struct args *typed = d->typed;
    struct args *out = &d->with_defaults;
    SW_CLEANUP(strv_fini) struct strv words = { 0 };

    /* The defaults come first, so that the given options replace them. */
    strv_add(&words, "--build");
    strv_add(&words, "--with-registry-auth");
    strv_add(&words,
             args_bool(typed, "pull") ? "--resolve-image=always" : "--resolve-image=changed");
    if (!args_bool(typed, "detach"))
        strv_add(&words, "--wait");
    for (size_t i = 0; remembered != NULL && i < remembered->n; i++)
        strv_add(&words, remembered->v[i]);
    args_pass_on(typed, deploy_project_options, &words);
    args_fini(out);
    d->args = out;
    if (args_parse(out, typed->options, typed->n_options, words.v, words.n, true, err) < 0 ||
        verdict_check_options(out, err) < 0)
        return err->code;
    if (typed->pos.n > 0)
        strv_add(&out->pos, typed->pos.v[0]);
    return 0;
}

int deploy_run(struct cli *cli, const struct args *given, struct sw_err *err)
{
    return stack_with_deploy(cli, given, COMPOSE_FILE, run, err);
}

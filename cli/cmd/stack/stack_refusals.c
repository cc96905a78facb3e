/* SPDX-License-Identifier: Apache-2.0
 * stack_refusals.c - the list of a deploy's refusals, and the texts that several of them share. */
#include <string.h>
#include <sys/stat.h>

#include "cli/base/text.h"
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/project/archive.h"
#include "cli/render/escape.h"
#include "cli/yaml/unset.h"

#define REFUSAL_BYTES_MAX 16384
#define VARIABLES_MAX     100 /* named in one refusal */

void stack_refuse(struct deploy *d, const char *fmt, ...)
{
    char text[REFUSAL_BYTES_MAX];
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    if (!strv_has(&d->refusals, text))
        strv_add(&d->refusals, text);
}

const char *stack_position(const struct deploy *d, const char *kind, const char *name,
                           const char *text)
{
    const json_t *settings = json_object_get(js_get(d->wanted, "settings"), name);
    const char *subject = text_prefix(text, "label ") ? text + strlen("label ") : "";
    SW_CLEANUP(sw_free_ptr) char *label = sw_strndup(subject, strcspn(subject, ":"));
    SW_CLEANUP(sw_free_ptr) char *object = sw_asprintf("%s %s", kind, name);
    const json_t *place = json_object_get(js_get(settings, "places"), label);

    return js_text(place != NULL ? place : json_object_get(js_get(d->wanted, "places"), object));
}

void stack_refuse_at(struct deploy *d, const char *kind, const char *name, const char *fmt, ...)
{
    const char *place;
    char text[REFUSAL_BYTES_MAX];
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    place = d->as_docker ? "" : stack_position(d, kind, name, text);
    /* The leader repeats what the conversion has already refused. */
    for (size_t i = 0; i < js_len(d->wanted, "refusals"); i++)
        if (text_suffix(js_text(json_array_get(js_get(d->wanted, "refusals"), i)), text))
            return;
    stack_refuse(d, "%s%s%s", place, *place != '\0' ? ": " : "", text);
}

void stack_refuse_scope(struct deploy *d, const char *name, const char *scope)
{
    stack_refuse_at(d, "network", name,
                    "network \"%s\" is declared as external, but it is not in the right scope: "
                    "\"%s\" instead of \"swarm\"",
                    name, scope);
}

int stack_print_refusals(const struct deploy *d)
{
    fflush(stdout);
    for (size_t i = 0; i < d->refusals.n; i++)
        escape_printf(stderr, "%s\n", d->refusals.v[i]);
    return d->refusals.n > 0;
}

int stack_place(const struct deploy *d, const char *kind, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *key = cli_printf("%s %s", kind, name);
    const char *place = json_string_value(json_object_get(js_get(d->wanted, "places"), key));

    if (place == NULL || strcmp(d->cli->program, "docker") == 0)
        return err->code;
    return sw_err_wrap(err, "%s", place);
}

int stack_fail(const struct deploy *d, const char *kind, const char *name, const char *verb,
               struct sw_err *err)
{
    (void)sw_err_wrap(err, "failed to %s %s %s", verb, kind, name);
    return stack_place(d, kind, name, err);
}

/* @args may be NULL. */
static void put_options(struct sw_buf *out, const struct args *args)
{
    for (size_t i = 0; args != NULL && i < args->n_options; i++) {
        const struct option *o = &args->options[i];
        const struct strv *values = args_list(args, o->name);

        for (size_t k = 0; o->type != OPT_ALIAS && k < values->n; k++) {
            SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(values->v[k]);

            /* After "=", a shell does not expand "~", and an empty value needs no quotes. */
            if (o->type == OPT_BOOL && strcmp(word, "true") == 0)
                sw_buf_printf(out, " --%s", o->name);
            else
                sw_buf_printf(out, " --%s=%s", o->name, word);
        }
    }
}

char *stack_program(const struct cli *cli)
{
    struct sw_buf text = SW_BUF_INIT;

    sw_buf_puts(&text, cli->program);
    put_options(&text, cli->global);
    return cli_take(&text);
}

char *stack_command(const struct deploy *d, const char *options)
{
    SW_CLEANUP(sw_free_ptr) char *program = stack_program(d->cli);
    struct sw_buf text = SW_BUF_INIT;
    bool is_diff = d->run == stack_diff;

    sw_buf_printf(&text, "%s %s %s", program,
                  d->as_project ? "deploy"
                  : is_diff     ? "stack diff"
                                : "stack deploy",
                  options);
    put_options(&text, d->typed);
    if (d->typed->pos.n > 0) /* compose_stack_name() has accepted it */
        sw_buf_printf(&text, " %s", d->typed->pos.v[0]);
    return cli_take(&text);
}

static bool reads_replaced_dotenv(const struct stack_files *files)
{
    SW_CLEANUP(sw_free_ptr)
    char *dotenv = files->dir != NULL ? normalize_path(".env", files->dir) : NULL;
    struct stat own, given;

    if (files->env_files.n == 0 || dotenv == NULL ||
        !strv_has(&files->read, stack_shown_path(dotenv)) || stat(dotenv, &own) < 0)
        return false;
    for (size_t i = 0; i < files->env_files.n; i++) { /* one may be a link to the other */
        if (stat(files->env_files.v[i], &given) == 0 && given.st_dev == own.st_dev &&
            given.st_ino == own.st_ino)
            return false;
    }
    return true;
}

void stack_refuse_variables(struct deploy *d, const struct stack_files *files, bool loaded)
{
    const struct strv *given = &files->env_files;
    const char *file = given->n > 0 ? stack_shown_path(given->v[given->n - 1]) : ".env";
    json_t *found = unset_found(files->unset, loaded);
    SW_CLEANUP(sw_buf_fini) struct sw_buf list = SW_BUF_INIT;
    const char *name;
    json_t *place;
    size_t n = 0;

    json_object_foreach(found, name, place)
    {
        if (n++ < VARIABLES_MAX)
            sw_buf_printf(&list, "  %s: %s\n", stack_shown_path(js_text(place)), name);
    }
    if (n > 0)
        stack_refuse(
            d,
            "%zu variable%s not set:\n%s"
            "  To give X a value, set it in %s or in the environment.\n"
            "  If X is meant to be empty, set X= there, or write ${X:-}.\n"
            "  If the \"$\" is meant literally, as for a shell in the container, write \"$$\".",
            n, n > 1 ? "s are" : " is", sw_buf_str(&list), file);
    if (reads_replaced_dotenv(files))
        stack_refuse(d,
                     "env_file or include reads .env, although %s replaces it\n"
                     "  To use only the new file, write env_file: ${ENV_FILE:-.env} there, and set "
                     "ENV_FILE in %s to its own path.\n"
                     "  To use both, pass --env-file for .env first, and then for the other.",
                     args_set(d->args, "env-file") ? "--env-file" : "COMPOSE_ENV_FILES", file);
}

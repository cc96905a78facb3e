/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/command.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/project/archive.h"
#include "cli/render/escape.h"

[[gnu::format(printf, 1, 0)]] static char *format_text(const char *fmt, va_list ap)
{
    va_list again;
    size_t size;
    char *text;
    int n;

    va_copy(again, ap);
    n = vsnprintf(nullptr, 0, fmt, ap);
    size = n > 0 ? (size_t)n + 1 : 1;
    text = cli_alloc(size);
    (void)vsnprintf(text, size, fmt, again);
    va_end(again);
    return text;
}

void deploy_refuse(const struct deploy_command *c, const char *fmt, ...)
{
    SW_CLEANUP(sw_free_ptr) char *text = nullptr;
    va_list ap;

    va_start(ap, fmt);
    text = format_text(fmt, ap);
    va_end(ap);
    if (!strv_has(&c->refusals->texts, text))
        strv_take(&c->refusals->texts, sw_steal(text));
}

const char *deploy_position(const struct deploy_command *c, const char *kind, const char *name,
                            const char *text)
{
    const json_t *settings = json_object_get(c->refusals->positions.settings, name);
    const char *subject = text_prefix(text, "label ") ? text + strlen("label ") : "";
    SW_CLEANUP(sw_free_ptr) char *label = sw_strndup(subject, strcspn(subject, ":"));
    SW_CLEANUP(sw_free_ptr) char *object = sw_asprintf("%s %s", kind, name);
    const json_t *place = json_object_get(js_get(settings, "places"), label);

    return js_text(place != NULL ? place : json_object_get(c->refusals->positions.objects, object));
}

void deploy_refuse_at(const struct deploy_command *c, const char *kind, const char *name,
                      const char *fmt, ...)
{
    const char *place;
    SW_CLEANUP(sw_free_ptr) char *text = nullptr;
    va_list ap;

    va_start(ap, fmt);
    text = format_text(fmt, ap);
    va_end(ap);
    place = c->mode->speaks_as_docker ? "" : deploy_position(c, kind, name, text);
    /* The leader repeats what the conversion has already refused. */
    for (size_t i = 0; i < json_array_size(c->refusals->positions.refused); i++)
        if (text_suffix(js_text(json_array_get(c->refusals->positions.refused, i)), text))
            return;
    deploy_refuse(c, "%s%s%s", place, *place != '\0' ? ": " : "", text);
}

void deploy_refuse_scope(const struct deploy_command *c, const char *name, const char *scope)
{
    deploy_refuse_at(c, "network", name,
                     "network \"%s\" is declared as external, but it is not in the right scope: "
                     "\"%s\" instead of \"swarm\"",
                     name, scope);
}

bool deploy_is_refused(const struct deploy_command *c)
{
    return c->refusals->texts.n > 0;
}

int deploy_print_refusals(const struct deploy_command *c)
{
    fflush(stdout);
    for (size_t i = 0; i < c->refusals->texts.n; i++)
        escape_printf(stderr, "%s\n", c->refusals->texts.v[i]);
    return deploy_is_refused(c);
}

int deploy_place_error(const struct deploy_command *c, const char *kind, const char *name,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *key = cli_printf("%s %s", kind, name);
    const char *place = json_string_value(json_object_get(c->refusals->positions.objects, key));

    if (place == NULL || strcmp(c->cli->program, "docker") == 0)
        return err->code;
    return sw_err_wrap(err, "%s", place);
}

int deploy_fail(const struct deploy_command *c, const char *kind, const char *name,
                const char *verb, struct sw_err *err)
{
    (void)sw_err_wrap(err, "failed to %s %s %s", verb, kind, name);
    return deploy_place_error(c, kind, name, err);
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

char *deploy_program(const struct cli *cli)
{
    struct sw_buf text = SW_BUF_INIT;

    sw_buf_puts(&text, cli->program);
    put_options(&text, cli->global);
    return cli_take(&text);
}

char *deploy_command_line(const struct deploy_command *c, const char *options)
{
    SW_CLEANUP(sw_free_ptr) char *program = deploy_program(c->cli);
    struct sw_buf text = SW_BUF_INIT;

    sw_buf_printf(&text, "%s %s%s%s", program, c->name, *options != '\0' ? " " : "", options);
    put_options(&text, c->typed);
    if (c->typed->pos.n > 0) /* compose_stack_name() has accepted it */
        sw_buf_printf(&text, " %s", c->typed->pos.v[0]);
    return cli_take(&text);
}

/* SPDX-License-Identifier: Apache-2.0
 * compose_inside.c - compose commands that delegate to a container command, such as "exec", "cp"
 * and "top", after replacing the service with its containers. */
#include <stdio.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/compose/compose.h"
#include "cli/cmd/root.h"
#include "cli/spec/copy.h"

/* Starts the command line @words with @command, followed by those of the user's options that this
 * command accepts. */
static void begin_command(struct composing *x, const char *command, struct strv *words)
{
    const struct command *c;

    text_split(command, ' ', words);
    c = root_find(x->cli, words->v[0]);
    if (words->n > 1)
        c = root_find_in(c->subs, words->v[1]);
    if (c->options != NULL)
        args_pass_on(x->args, c->options, words);
}

static int call_on_one(struct composing *x, struct strv *words, struct sw_err *err)
{
    const char *id = NULL;

    if (compose_pick(x, x->named.v[0], COMPOSE_ALIVE, &id, err) < 0)
        return err->code;
    strv_add(words, id);
    for (size_t i = 1; i < x->args->pos.n; i++)
        strv_add(words, x->args->pos.v[i]);
    return command_call(x->cli, words);
}

int compose_exec(struct composing *x, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv words = { 0 };

    begin_command(x, "exec", &words);
    if (!args_set(x->args, "interactive"))
        strv_add(&words, "--interactive");
    if (compose_wants_tty(x->args))
        strv_add(&words, "--tty");
    return call_on_one(x, &words, err);
}

int compose_attach(struct composing *x, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv words = { 0 };

    begin_command(x, "attach", &words);
    return call_on_one(x, &words, err);
}

/* Copies from a single replica, but to all replicas unless --index is given. */
int compose_cp(struct composing *x, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *source = NULL;
    json_auto_t *replicas = NULL;
    const char *first = NULL;
    int status = 0;
    size_t inside;

    if (x->named.n != 1)
        return sw_err_set(err, SW_E_INVALID, "one of the two paths must be SERVICE:PATH");
    if (compose_pick(x, x->named.v[0], NULL, &first, err) < 0)
        return err->code;
    (void)copy_split(x->args->pos.v[0], &source);
    inside = *source == '\0';
    replicas = compose_replicas(x, x->named.v[0], NULL);
    for (size_t i = 0; status == 0 && i < json_array_size(replicas); i++) {
        const char *id = js_str(json_array_get(replicas, i), "Id");
        SW_CLEANUP(strv_fini) struct strv words = { 0 };

        if ((inside == 0 || args_set(x->args, "index")) && strcmp(id, first) != 0)
            continue;
        begin_command(x, "cp", &words);
        for (size_t k = 0; k < 2; k++) {
            const char *path = x->args->pos.v[k];

            strv_take(&words, k == inside ? cli_printf("%s%s", id, path + strcspn(path, ":"))
                                          : cli_strdup(path));
        }
        status = command_call(x->cli, &words);
    }
    return status;
}

int compose_top(struct composing *x, struct sw_err *err)
{
    json_auto_t *running = compose_replicas(x, NULL, "running paused");
    int status = 0;

    (void)err;
    for (size_t i = 0; i < json_array_size(running); i++) {
        SW_CLEANUP(strv_fini) struct strv words = { 0 };

        begin_command(x, "top", &words);
        strv_add(&words, js_str(json_array_get(running, i), "Name"));
        printf("%s%s\n", i > 0 ? "\n" : "", words.v[1]);
        status |= command_call(x->cli, &words);
    }
    return status;
}

int compose_stats(struct composing *x, struct sw_err *err)
{
    json_auto_t *running =
        compose_replicas(x, NULL, args_bool(x->args, "all") ? NULL : COMPOSE_ALIVE);
    SW_CLEANUP(strv_fini) struct strv words = { 0 };

    if (json_array_size(running) == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "project \"%s\" has no running containers", x->name);
    begin_command(x, "stats", &words);
    for (size_t i = 0; i < json_array_size(running); i++)
        strv_add(&words, js_str(json_array_get(running, i), "Name"));
    return command_call(x->cli, &words);
}

static int call_filtered(struct composing *x, const char *command)
{
    SW_CLEANUP(strv_fini) struct strv words = { 0 };

    begin_command(x, command, &words);
    strv_take(&words, cli_printf("--filter=label=" COMPOSE_LABEL "project=%s", x->name));
    if (x->named.n > 0)
        strv_take(&words, cli_printf("--filter=label=" COMPOSE_LABEL "service=%s", x->named.v[0]));
    return command_call(x->cli, &words);
}

int compose_events(struct composing *x, struct sw_err *err)
{
    (void)err;
    return call_filtered(x, "events");
}

int compose_volumes(struct composing *x, struct sw_err *err)
{
    (void)err;
    return call_filtered(x, "volume ls");
}

int compose_wait(struct composing *x, struct sw_err *err)
{
    json_auto_t *replicas = compose_replicas(x, NULL, NULL);
    int status = 0;

    if (json_array_size(replicas) == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "no containers for project \"%s\"", x->name);
    for (size_t i = 0; i < json_array_size(replicas); i++) {
        const char *id = js_str(json_array_get(replicas, i), "Id");
        json_auto_t *answer = NULL;

        if (cmd_call(x->cli, "POST /containers/{}/wait", id, NULL, &answer, err) < 0)
            return err->code;
        printf("container \"%s\" exited with status code %d\n", id,
               (int)js_int(answer, "StatusCode"));
        status = status != 0 ? status : (int)js_int(answer, "StatusCode");
    }
    return status;
}

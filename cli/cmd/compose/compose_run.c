/* SPDX-License-Identifier: Apache-2.0
 * compose_run.c - "compose run": start a service's dependencies, then run a one-off container. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/compose/compose.h"
#include "cli/cmd/container/foreground.h"
#include "cli/cmd/option_map.h"
#include "cli/cmd/terminal.h"
#include "cli/spec/hostconfig.h"
#include "cli/spec/ports.h"
#include "common/base/id.h"
#include "common/base/macro.h"

bool compose_wants_tty(const struct args *args)
{
    if (args_set(args, "no-tty") || args_set(args, "tty"))
        return args_set(args, "no-tty") ? !args_bool(args, "no-tty") : args_bool(args, "tty");
    return isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
}

/* Applies "-v source:target[:ro]", replacing any mount that the service has at that target. */
static int add_volume(struct composing *x, json_t *service, const char *text, json_t *binds,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *cwd = cmd_absolute("");
    SW_CLEANUP(sw_free_ptr) char *bind = NULL;
    SW_CLEANUP(strv_fini) struct strv parts = { 0 };
    json_t *volumes = js_arr(service, "volumes");
    const json_t *declared;

    if (bind_parse(text, cwd, &bind, err) < 0)
        return err->code;
    text_split(text, ':', &parts);
    for (size_t i = json_array_size(volumes); i-- > 0;) {
        if (js_is(json_array_get(volumes, i), "target", parts.v[parts.n > 1]))
            json_array_remove(volumes, i);
    }
    declared = project_get(x->model, "volumes", parts.v[0]);
    if (bind == NULL)
        json_array_append_new(volumes, json_pack("{s:s,s:s}", "type", "volume", "target", text));
    else if (declared != NULL)
        json_array_append_new(
            binds, json_sprintf("%s%s", js_str(declared, "name"), text + strlen(parts.v[0])));
    else
        js_append_str(binds, bind);
    return 0;
}

static int change_service(struct composing *x, json_t *service, json_t *binds, struct sw_err *err)
{
    static const struct option_map places[] = { { "user", "user", AS_STRING },
                                                { "workdir", "working_dir", AS_STRING } };
    static const char *const lists[][2] = { { "cap-add", "cap_add" }, { "cap-drop", "cap_drop" } };
    const struct strv *volumes = args_list(x->args, "volume");
    const struct strv *env = args_list(x->args, "env");
    const struct strv command = { .v = x->args->pos.v + 1, .n = x->args->pos.n - 1 };
    SW_CLEANUP(strv_fini) struct strv entrypoint = { 0 };

    option_map_apply(service, x->args, places, SW_ARRAY_LEN(places));
    js_del(service, "restart");
    js_del(service, "deploy.restart_policy");
    if (!args_bool(x->args, "service-ports"))
        js_del(service, "ports");
    if (text_words(args_str(x->args, "entrypoint"), &entrypoint, err) < 0)
        return err->code;
    if (args_set(x->args, "entrypoint"))
        js_set(service, "entrypoint", js_strings(&entrypoint));
    if (args_set(x->args, "entrypoint") || command.n > 0)
        js_set(service, "command", js_strings(&command));
    for (size_t i = 0; i < SW_ARRAY_LEN(lists); i++) {
        json_auto_t *more = js_strings(args_list(x->args, lists[i][0]));

        json_array_extend(js_arr(service, lists[i][1]), more);
    }
    for (size_t i = 0; i < env->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *pair = env_resolve(env->v[i], compose_getenv, x);

        if (strchr(pair, '=') != NULL)
            js_map_set(js_obj(service, "environment"), pair);
    }
    for (size_t i = 0; i < volumes->n; i++) {
        if (add_volume(x, service, volumes->v[i], binds, err) < 0)
            return err->code;
    }
    return cmd_label_options(x->cli, x->args, js_obj(service, "labels"), err);
}

static int make(struct composing *x, const struct foreground *f, json_t *binds, char **id,
                struct sw_err *err)
{
    const struct strv *ports = args_list(x->args, "publish");
    struct compose_replica r = { .service = x->named.v[0] };
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    json_auto_t *body = NULL;
    uint8_t random[32];
    char slug[2 * sizeof(random) + 1];

    sw_random(random, sizeof(random));
    sw_hex(random, sizeof(random), slug);
    name = cli_printf("%s-%s-run-%.12s", x->name, r.service, slug);
    r.name = args_set(x->args, "name") ? args_str(x->args, "name") : name;
    if (compose_body(x, &r, &body, err) < 0)
        return err->code;
    for (size_t i = 0; i < ports->n; i++) {
        if (ports_publish(ports->v[i], js_obj(body, "ExposedPorts"),
                          js_obj(body, "HostConfig.PortBindings"), err) < 0)
            return err->code;
    }
    json_array_extend(js_arr(body, "HostConfig.Binds"), binds);
    js_put(js_obj(body, "Labels"), COMPOSE_LABEL "slug", slug);
    js_set_bool(body, "Tty", f->tty);
    js_set_bool(body, "OpenStdin", f->in);
    js_set_bool(body, "AttachStdin", f->in && f->out);
    js_set_bool(body, "StdinOnce", f->in && f->out);
    js_set_bool(body, "HostConfig.AutoRemove", f->auto_remove);
    return compose_make(x, &r, body, id, err);
}

static int start_dependencies(struct composing *x, struct sw_err *err)
{
    x->no_recreate = x->keep_surplus = true;
    if (compose_ensure_images(x, err) < 0 || compose_handle_orphans(x, err) < 0 ||
        compose_ensure_objects(x, err) < 0)
        return err->code;
    strv_remove(&x->chosen, x->chosen.n - 1); /* the service itself comes last */
    if (compose_ensure_replicas(x, err) < 0 || compose_start_chosen(x, err) < 0)
        return err->code;
    return compose_await_dependencies(x, x->named.v[0], err);
}

int compose_run(struct composing *x, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *keys = terminal_keys(x->args);
    SW_CLEANUP(sw_free_ptr) char *id = NULL;
    json_auto_t *binds = json_array();
    bool detach = args_bool(x->args, "detach");
    struct foreground f = {
        .in = !args_set(x->args, "interactive") || args_bool(x->args, "interactive"),
        .out = !detach,
        .err = !detach,
        .tty = compose_wants_tty(x->args),
        .signals = true,
        .auto_remove = args_bool(x->args, "rm"),
        .keys = keys,
    };
    int status = 0;

    if (terminal_check(f.in && !detach, f.tty, err) < 0 ||
        change_service(x, compose_service(x, x->named.v[0]), binds, err) < 0 ||
        start_dependencies(x, err) < 0 || make(x, &f, binds, &id, err) < 0)
        return err->code;
    f.id = id;
    if (!detach)
        return foreground(x->cli, &f, &status, err) < 0 ? err->code : status;
    puts(id);
    return cmd_call(x->cli, "POST /containers/{}/start", id, NULL, NULL, err);
}

/* SPDX-License-Identifier: Apache-2.0
 * compose_state.c - list a project's containers, and apply an action to many of them
 * concurrently. */
#include <stdio.h>
#include <string.h>

#include "cli/client/digest.h"
#include "cli/cmd/compose/compose.h"
#include "cli/cmd/container/container.h"
#include "cli/cmd/natural.h"
#include "cli/render/escape.h"
#include "cli/render/gojson.h"
#include "common/base/parse.h"
#include "common/base/version.h"

#define MAX_CONCURRENT 64

json_t *compose_service(const struct composing *x, const char *name)
{
    return project_get(x->model, "services", name);
}

const char *compose_label(const json_t *object, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *key = cli_printf(COMPOSE_LABEL "%s", name);

    return cmd_label(object, key);
}

char *compose_hash(const json_t *hashed)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    gojson_compact(&text, hashed, false);
    return digest_hex(sw_buf_str(&text));
}

void compose_set_labels(const struct composing *x, json_t *body, const char *kind, const char *key,
                        const json_t *hashed)
{
    SW_CLEANUP(sw_free_ptr) char *own = cli_printf(COMPOSE_LABEL "%s", kind);
    SW_CLEANUP(sw_free_ptr) char *hash = compose_hash(hashed);
    json_t *labels = js_obj(body, "Labels");

    js_put(labels, own, key);
    js_put(labels, COMPOSE_LABEL "project", x->name);
    js_put(labels, COMPOSE_LABEL "config-hash", hash);
    js_put(labels, COMPOSE_LABEL "version", sw_version);
}

void compose_report(struct composing *x, const char *kind, const char *name, const char *what)
{
    if (strcmp(compose_progress(x), "quiet") != 0)
        fprintf(stderr, " %s %s  %s\n", kind, name, what);
}

void compose_report_begin(struct composing *x, const char *kind, const char *name, const char *what)
{
    if (what != NULL && strcmp(compose_progress(x), "plain") == 0)
        compose_report(x, kind, name, what);
}

/* ---- queries --------------------------------------------------------------------------------- */

int compose_list(struct composing *x, const char *path, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *label = cli_printf(COMPOSE_LABEL "project=%s", x->name);
    json_auto_t *filters = json_object();

    filters_set(filters, "label", label);
    return cmd_list(x->cli, path, filters, out, err);
}

int compose_refresh(struct composing *x, struct sw_err *err)
{
    json_auto_t *list = NULL;
    json_t *c;
    size_t i;

    if (compose_list(x, "/containers/json?all=1", &list, err) < 0)
        return err->code;
    json_decref(x->containers);
    x->containers = json_array();
    json_array_foreach(list, i, c)
    {
        json_auto_t *row = container_row(c, false);

        if (*compose_label(c, "config-hash") == '\0')
            continue; /* not ours: it inherited the project label from its image */
        js_set_str(c, "Name", js_str(row, "Names"));
        js_set_str(c, "Service", compose_label(c, "service"));
        js_set_int(c, "Number", sw_int_or(compose_label(c, "container-number"), 0));
        js_set_bool(c, "OneOff", strcmp(compose_label(c, "oneoff"), "True") == 0);
        json_array_append(x->containers, c);
    }
    natural_sort(x->containers, "Name");
    return 0;
}

json_t *compose_replicas(const struct composing *x, const char *service, const char *states)
{
    json_t *found = json_array(), *c;
    size_t i;

    json_array_foreach(x->containers, i, c)
    {
        const char *of = js_str(c, "Service");

        if (!js_bool(c, "OneOff") &&
            (service != NULL ? strcmp(of, service) == 0 : strv_has(&x->chosen, of)) &&
            (states == NULL || strstr(states, js_str(c, "State")) != NULL))
            json_array_append(found, c);
    }
    return found;
}

json_t *compose_orphans(const struct composing *x)
{
    json_t *found = json_array(), *c;
    size_t i;

    json_array_foreach(x->containers, i, c)
    {
        const char *of = js_str(c, "Service");

        if (compose_service(x, of) == NULL && json_object_get(x->dormant, of) == NULL)
            json_array_append(found, c);
    }
    return found;
}

int compose_pick(const struct composing *x, const char *service, const char *states,
                 const char **id, struct sw_err *err)
{
    json_auto_t *replicas = compose_replicas(x, service, states);
    int64_t index = args_int(x->args, "index");
    const json_t *c;
    size_t i;

    json_array_foreach(replicas, i, c)
    {
        if (index == 0 || js_int(c, "Number") == index) {
            *id = js_str(c, "Id");
            return 0;
        }
    }
    if (index != 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "service \"%s\" is not running container #%lld",
                          service, (long long)index);
    return sw_err_set(err, SW_E_NOT_FOUND, "service \"%s\" is not running", service);
}

/* ---- actions --------------------------------------------------------------------------------- */

static const struct action {
    const char *method, *path, *begun, *done;
    const char *option, *parameter; /* a command option and its query parameter */
    const char *before, *after;     /* hooks */
    int harmless;                   /* the error that means there was nothing to do */
} actions[] = {
    [ACT_START] = { "POST", "/start", "Starting", "Started", "", "", NULL, "post_start", 0 },
    [ACT_STOP] = { "POST", "/stop", "Stopping", "Stopped", "timeout", "t", "pre_stop", NULL,
                   SW_E_NOT_FOUND },
    [ACT_RESTART] = { "POST", "/restart", "Restarting", "Started", "timeout", "t", "pre_stop",
                      "post_start", 0 },
    [ACT_KILL] = { "POST", "/kill", "Killing", "Killed", "signal", "signal", NULL, NULL,
                   SW_E_CONFLICT },
    [ACT_PAUSE] = { "POST", "/pause", NULL, "Paused", "", "", NULL, NULL, 0 },
    [ACT_UNPAUSE] = { "POST", "/unpause", NULL, "Unpaused", "", "", NULL, NULL, 0 },
    [ACT_REMOVE] = { "DELETE", "?force=1", "Removing", "Removed", "volumes", "v", NULL, NULL,
                     SW_E_NOT_FOUND },
};

static void begin(struct composing *x, const struct action *a, const json_t *c,
                  struct sw_err *outcome)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    struct client_stream s = { .method = a->method, .upload_fd = -1 };

    compose_report_begin(x, "Container", js_str(c, "Name"), a->begun);
    if (a->before != NULL && js_is(c, "State", "running") &&
        compose_hooks(x, c, a->before, outcome) < 0)
        /* a failing hook must not prevent the stop */
        escape_printf(stderr, "WARNING: %s\n", outcome->msg);
    url_path(&url, "/containers/", js_str(c, "Id"), a->path);
    cmd_query_value(&url, a->parameter, x->args, a->option);
    s.path = sw_buf_str(&url);
    (void)streams_add(x->streams, x->client, &s, outcome, outcome);
}

static int finish(struct composing *x, const struct action *a, const json_t *c,
                  struct sw_err *outcome)
{
    SW_CLEANUP(sw_free_ptr) char *kill = cli_printf("/containers/%s/kill", js_str(c, "Id"));
    struct sw_err ignored;

    while (outcome->code == STREAMS_OPEN) {
        if (a == &actions[ACT_STOP] && compose_interrupts() > 1)
            (void)cmd_post(x->cli, kill, NULL, &ignored);
        streams_turn(x->streams, 200);
        (void)fflush(stdout); /* logs received in the meantime */
    }
    if (outcome->code < 0 && outcome->code != a->harmless)
        return sw_err_wrap(outcome, "container %s", js_str(c, "Name"));
    compose_report(x, "Container", js_str(c, "Name"), a->done);
    return a->after != NULL ? compose_hooks(x, c, a->after, outcome) : 0;
}

int compose_act(struct composing *x, enum compose_action action, const json_t *containers,
                struct sw_err *err)
{
    size_t n = json_array_size(containers), begun = 0;
    struct sw_err *outcomes = cli_alloc((n + 1) * sizeof(*outcomes));
    int r = 0;

    for (size_t i = 0; i < n; i++) {
        for (; begun < n && begun < i + MAX_CONCURRENT; begun++)
            begin(x, &actions[action], json_array_get(containers, begun), &outcomes[begun]);
        if (finish(x, &actions[action], json_array_get(containers, i), &outcomes[i]) < 0 &&
            r == 0) {
            *err = outcomes[i];
            r = err->code;
        }
    }
    sw_free(outcomes);
    return r;
}

int compose_discard(struct composing *x, const json_t *containers, struct sw_err *err)
{
    if (compose_act(x, ACT_STOP, containers, err) < 0)
        return err->code;
    return compose_act(x, ACT_REMOVE, containers, err);
}

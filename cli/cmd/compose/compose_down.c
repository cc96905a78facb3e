/* SPDX-License-Identifier: Apache-2.0
 * compose_down.c - "down", "rm", "kill", "pause" and "unpause".
 *
 * Containers, networks and volumes are removed only if they have the project's label, and never if
 * the compose files declare them external. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "cli/cmd/compose/compose.h"

/* Removes one object. An object that is still in use is reported and kept. */
static int remove_one(struct composing *x, const char *kind, const char *before, const char *name,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    int r;

    /* With this parameter, the node keeps a volume that a service needs. */
    url_path(&url, before, name, strcmp(kind, "Volume") == 0 ? "?compose=1" : "");
    r = client_call(x->client, "DELETE", sw_buf_str(&url), NULL, NULL, err);
    if (r != 0 && r != SW_E_CONFLICT && r != SW_E_FORBIDDEN)
        return r == SW_E_NOT_FOUND ? 0 : r;
    if (r == 0) /* only now is it known to be a change */
        compose_report_begin(x, kind, name, "Removing");
    compose_report(x, kind, name, r == 0 ? "Removed" : "Resource is still in use");
    return 0;
}

static bool is_ours(const struct composing *x, const char *section, const char *name)
{
    const char *key;
    json_t *object;

    if (x->files.n == 0)
        return x->named.n == 0;
    json_object_foreach(js_get(x->model, section), key, object)
    {
        if (js_is(object, "name", name))
            return !js_bool(object, "external") && compose_is_used(x, section, key);
    }
    return false;
}

/* The daemon would remove a network that only stopped containers use, but they could then no longer
 * start. */
static bool has_containers(const struct composing *x, const char *network)
{
    const json_t *c;
    size_t i;

    json_array_foreach(x->containers, i, c)
    {
        if (!js_bool(c, "OneOff") &&
            json_object_get(js_get(c, "NetworkSettings.Networks"), network) != NULL)
            return true;
    }
    return false;
}

static int remove_objects(struct composing *x, const char *kind, const char *section,
                          struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = cli_printf("/%s", section);
    SW_CLEANUP(sw_free_ptr) char *before = cli_printf("/%s/", section);
    json_auto_t *answer = NULL;
    const json_t *list;

    if (compose_list(x, path, &answer, err) < 0)
        return err->code;
    list = json_is_array(answer) ? answer : js_get(answer, "Volumes");
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *name = js_str(json_array_get(list, i), "Name");

        if (!is_ours(x, section, name))
            continue;
        if (list == answer && has_containers(x, name))
            compose_report(x, kind, name, "Resource is still in use");
        else if (remove_one(x, kind, before, name, err) < 0)
            return err->code;
    }
    return 0;
}

static int remove_images(struct composing *x, bool all, struct sw_err *err)
{
    for (size_t i = 0; i < x->chosen.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = compose_image_name(x, x->chosen.v[i]);
        SW_CLEANUP(sw_free_ptr) char *built = cli_printf("%s-%s", x->name, x->chosen.v[i]);

        if ((all || strcasecmp(name, built) == 0) &&
            remove_one(x, "Image", "/images/", name, err) < 0)
            return err->code;
    }
    return 0;
}

static int remove_strays(struct composing *x, struct sw_err *err)
{
    json_auto_t *strays = compose_orphans(x);
    json_t *c;
    size_t i;

    json_array_foreach(x->containers, i, c)
    {
        if (js_bool(c, "OneOff") && (strv_has(&x->chosen, js_str(c, "Service")) ||
                                     json_object_get(x->dormant, js_str(c, "Service")) != NULL))
            json_array_append(strays, c);
    }
    return compose_discard(x, strays, err);
}

int compose_down(struct composing *x, struct sw_err *err)
{
    json_auto_t *all = compose_replicas(x, NULL, NULL);
    const char *images = args_str(x->args, "rmi");

    if (*images != '\0' && strcmp(images, "all") != 0 && strcmp(images, "local") != 0)
        return sw_err_set(err, SW_E_INVALID, "invalid value for --rmi: \"%s\": use all or local",
                          images);
    /* the project name may be mistyped */
    if (x->files.n == 0 && json_array_size(x->containers) == 0)
        fprintf(stderr, "WARNING: project \"%s\" has no containers\n", x->name);
    if (compose_is_on(x, "remove-orphans", "COMPOSE_REMOVE_ORPHANS") && remove_strays(x, err) < 0)
        return err->code;
    if (compose_stop(x, err) < 0 || compose_act(x, ACT_REMOVE, all, err) < 0 ||
        compose_refresh(x, err) < 0 || remove_objects(x, "Network", "networks", err) < 0)
        return err->code;
    if (args_bool(x->args, "volumes") && remove_objects(x, "Volume", "volumes", err) < 0)
        return err->code;
    return *images != '\0' ? remove_images(x, strcmp(images, "all") == 0, err) : 0;
}

int compose_rm(struct composing *x, struct sw_err *err)
{
    bool stop = args_bool(x->args, "stop");
    json_auto_t *stopped = compose_replicas(x, NULL, stop ? NULL : "created exited dead");
    SW_CLEANUP(sw_buf_fini) struct sw_buf question = SW_BUF_INIT;

    for (size_t i = 0; i < json_array_size(stopped); i++)
        sw_buf_printf(&question, "%s %s", i == 0 ? "Going to remove" : ",",
                      js_str(json_array_get(stopped, i), "Name"));
    if (question.len == 0)
        fputs("No stopped containers\n", stderr);
    else if (!args_bool(x->args, "force") && !cmd_confirm(sw_buf_str(&question)))
        return 0;
    if (stop && compose_stop(x, err) < 0)
        return err->code;
    return compose_act(x, ACT_REMOVE, stopped, err);
}

static int act_on(struct composing *x, enum compose_action action, const char *states,
                  struct sw_err *err)
{
    json_auto_t *containers = compose_replicas(x, NULL, states);

    return compose_act(x, action, containers, err);
}

int compose_kill(struct composing *x, struct sw_err *err)
{
    return act_on(x, ACT_KILL, COMPOSE_ALIVE, err);
}

int compose_pause(struct composing *x, struct sw_err *err)
{
    return act_on(x, ACT_PAUSE, "running", err);
}

int compose_unpause(struct composing *x, struct sw_err *err)
{
    return act_on(x, ACT_UNPAUSE, "paused", err);
}

/* SPDX-License-Identifier: Apache-2.0
 * compose_objects.c - create the networks and volumes of a compose project.
 *
 * A network is recreated if its definition has changed. A volume is never recreated, because it
 * holds data. */
#include <stdio.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/compose/compose.h"
#include "common/base/macro.h"

#define OBJECT_ABSENT 1

/* @found: returned. Return: 0; OBJECT_ABSENT if the object has to be created. */
static int find(struct composing *x, const char *kind, const json_t *wanted, json_t **found,
                struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *before = cli_printf("/%ss/", kind);
    const char *name = js_str(wanted, "name");
    bool external = js_bool(wanted, "external");
    int r = cmd_get(x->cli, before, name, found, err);

    if (r < 0 && r != SW_E_NOT_FOUND)
        return r;
    if (r < 0 && external)
        return sw_err_set(err, r, "%s %s declared as external, but could not be found", kind, name);
    if (!external && !js_is(*found, "Name", name)) /* "db" also matches an ID prefix */
        return OBJECT_ABSENT;
    if (!external && strcmp(compose_label(*found, "project"), x->name) != 0)
        fprintf(stderr,
                "WARNING: %s %s exists but was not created for project \"%s\". Set `external: "
                "true` to use it.\n",
                kind, name, x->name);
    return 0;
}

static bool has_changed(const struct composing *x, const json_t *found, const json_t *wanted)
{
    const char *was = compose_label(found, "config-hash");
    SW_CLEANUP(sw_free_ptr) char *is = compose_hash(wanted);

    return !js_bool(wanted, "external") && strcmp(compose_label(found, "project"), x->name) == 0 &&
           *was != '\0' && strcmp(was, is) != 0;
}

static bool has_same_storage(const json_t *found, const json_t *request)
{
    const char *driver = *js_str(request, "Driver") != '\0' ? js_str(request, "Driver") : "local";
    const json_t *has = js_get(found, "Options"), *wants = js_get(request, "DriverOpts");

    /* The name of a managed plugin may have gained a tag. */
    return text_prefix(js_str(found, "Driver"), driver) &&
           (json_object_size(has) + json_object_size(wants) == 0 || json_equal(has, wants));
}

static int ensure_volume(struct composing *x, const char *key, struct sw_err *err)
{
    json_t *wanted = project_get(x->model, "volumes", key);
    const char *name = js_str(wanted, "name");
    json_auto_t *hashed = json_pack("{s:s,s:s}", "name", name, "driver", "local");
    json_auto_t *body = request_volume(wanted);
    json_auto_t *found = NULL;
    int r = find(x, "volume", wanted, &found, err);

    json_object_update(hashed, wanted);
    if (r == 0 && has_changed(x, found, hashed) && !has_same_storage(found, body))
        return sw_err_set(
            err, SW_E_CONFLICT,
            "volume %s has another driver or other options than in the file: undo "
            "that edit, or give the volume a new \"name\", which leaves its data behind",
            name);
    if (r == 0 && has_changed(x, found, hashed))
        fprintf(stderr, "WARNING: volume %s keeps the labels with which it was created\n", name);
    if (r != OBJECT_ABSENT)
        return r;
    compose_set_labels(x, body, "volume", key, hashed);
    compose_report_begin(x, "Volume", name, "Creating");
    if (cmd_post(x->cli, "/volumes/create", body, err) < 0)
        return sw_err_wrap(err, "volume %s", name);
    compose_report(x, "Volume", name, "Created");
    return 0;
}

/* Stops and disconnects the project's containers, then removes the network. The missing network
 * later makes these containers count as outdated, so they are recreated. */
static int remove_network(struct composing *x, const json_t *found, struct sw_err *err)
{
    const char *name = js_str(found, "Name");
    SW_CLEANUP(sw_free_ptr) char *path = cli_printf("/networks/%s", js_str(found, "Id"));
    SW_CLEANUP(sw_free_ptr) char *leave = cli_printf("%s/disconnect", path);
    json_auto_t *ours = compose_replicas(x, NULL, NULL);
    json_auto_t *others = json_copy(js_get(found, "Containers"));

    for (size_t i = json_array_size(ours); i-- > 0;) {
        json_object_del(others, js_str(json_array_get(ours, i), "Id"));
        if (json_object_get(js_get(json_array_get(ours, i), "NetworkSettings.Networks"), name) ==
            NULL)
            json_array_remove(ours, i);
    }
    if (json_object_size(others) > 0)
        return sw_err_set(
            err, SW_E_CONFLICT,
            "network %s has changed and must be recreated, but container %s is using it", name,
            js_str(json_object_iter_value(json_object_iter(others)), "Name"));
    if (compose_act(x, ACT_STOP, ours, err) < 0)
        return err->code;
    for (size_t i = 0; i < json_array_size(ours); i++) {
        json_auto_t *who = json_pack("{s:s}", "Container", js_str(json_array_get(ours, i), "Id"));

        if (cmd_post(x->cli, leave, who, err) < 0)
            return err->code;
    }
    compose_report_begin(x, "Network", name, "Removing");
    if (client_call(x->client, "DELETE", path, NULL, NULL, err) < 0)
        return err->code;
    compose_report(x, "Network", name, "Removed");
    return compose_refresh(x, err);
}

static int ensure_network(struct composing *x, const char *key, struct sw_err *err)
{
    const json_t *wanted = project_get(x->model, "networks", key);
    json_auto_t *body = request_network(wanted);
    json_auto_t *found = NULL;
    int r = find(x, "network", wanted, &found, err);

    if (r < 0 || (r == 0 && (x->no_recreate || !has_changed(x, found, wanted))))
        return r;
    if (r == 0 && remove_network(x, found, err) < 0)
        return err->code;
    compose_set_labels(x, body, "network", key, wanted);
    compose_report_begin(x, "Network", js_str(wanted, "name"), "Creating");
    if (cmd_post(x->cli, "/networks/create", body, err) < 0)
        return sw_err_wrap(err, "network %s", js_str(wanted, "name"));
    compose_report(x, "Network", js_str(wanted, "name"), "Created");
    return 0;
}

bool compose_is_used(const struct composing *x, const char *section, const char *key)
{
    for (size_t i = 0; i < x->chosen.n; i++) {
        const json_t *uses = js_get(compose_service(x, x->chosen.v[i]), section);

        if (json_object_get(uses, key) != NULL)
            return true;
        for (size_t k = 0; k < json_array_size(uses); k++) {
            if (js_is(json_array_get(uses, k), "source", key))
                return true;
        }
    }
    return false;
}

int compose_content(struct composing *x, const char *section, const char *key, const char **out,
                    struct sw_err *err)
{
    const json_t *object = project_get(x->model, section, key);
    const char *variable = js_str(object, "environment");
    const char *text = *variable != '\0' ? compose_getenv(x, variable) : js_str(object, "content");

    if (js_bool(object, "external") || js_get(object, "driver") != NULL ||
        js_get(object, "template_driver") != NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "%s.%s: external, driver and template_driver are only for stacks",
                          section, key);
    if (text == NULL)
        return sw_err_set(err, SW_E_INVALID, "%s.%s: the environment variable %s is not set",
                          section, key, variable);
    *out = text;
    return 0;
}

static int ensure_object(struct composing *x, const char *section, const char *key,
                         struct sw_err *err)
{
    const char *content;

    if (strcmp(section, "networks") == 0)
        return ensure_network(x, key, err);
    return strcmp(section, "volumes") == 0 ? ensure_volume(x, key, err)
                                           : compose_content(x, section, key, &content, err);
}

/* External objects are checked first, so that nothing is created if one is missing. Networks with
 * an explicit subnet come next, before the daemon can allocate that subnet to another network. */
enum phase { PHASE_EXTERNAL, PHASE_SUBNET, PHASE_REST, PHASES };

static enum phase phase_of(const json_t *object)
{
    return js_bool(object, "external")         ? PHASE_EXTERNAL
           : js_len(object, "ipam.config") > 0 ? PHASE_SUBNET
                                               : PHASE_REST;
}

int compose_ensure_objects(struct composing *x, struct sw_err *err)
{
    static const char *const sections[] = { "secrets", "configs", "networks", "volumes" };
    const char *key;
    json_t *object;

    for (enum phase phase = PHASE_EXTERNAL; phase < PHASES; phase++) {
        for (size_t i = 0; i < SW_ARRAY_LEN(sections); i++) {
            json_object_foreach(js_get(x->model, sections[i]), key, object)
            {
                if (phase_of(object) == phase && compose_is_used(x, sections[i], key) &&
                    ensure_object(x, sections[i], key, err) < 0)
                    return err->code;
            }
        }
    }
    return 0;
}

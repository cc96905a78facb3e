/* SPDX-License-Identifier: Apache-2.0
 * compose_replicas.c - reconcile the containers of a service with its scale and configuration.
 *
 * To replace an outdated container, the new one is created first, under a temporary name. A mistake
 * in the compose file therefore leaves the old container running, and its volumes are never
 * unreferenced. An interrupted command can leave a surplus container or one with a temporary name;
 * the next command cleans that up. */
#include <string.h>

#include "cli/cmd/compose/compose.h"
#include "cli/cmd/container/container.h"

#define ID_SHOWN 12

/* Checked separately, because the config hash covers the keys of volumes but not their names. */
static bool lacks_volume(const struct composing *x, const json_t *service, const json_t *c)
{
    SW_CLEANUP(strv_fini) struct strv mounted = { 0 };
    const json_t *v;
    size_t i;

    json_array_foreach(js_get(c, "Mounts"), i, v)
    {
        strv_add(&mounted, js_str(v, "Name"));
    }
    json_array_foreach(js_get(service, "volumes"), i, v)
    {
        const json_t *declared = project_get(x->model, "volumes", js_str(v, "source"));

        if (declared != NULL && !strv_has(&mounted, js_str(declared, "name")))
            return true;
    }
    return false;
}

static bool is_outdated(const struct composing *x, const char *name, const json_t *c)
{
    const json_t *service = compose_service(x, name);
    json_auto_t *hashed = compose_hashed(x, service);
    SW_CLEANUP(sw_free_ptr) char *hash = compose_hash(hashed);
    bool named = x->named.n == 0 || strv_has(&x->named, name);
    const char *key;
    json_t *how;

    if (x->no_recreate)
        return false;
    if (args_bool(x->args, named ? "force-recreate" : "always-recreate-deps") ||
        (named && args_bool(x->args, "renew-anon-volumes")))
        return true;
    json_object_foreach(js_get(service, "networks"), key, how)
    {
        if (json_object_get(js_get(c, "NetworkSettings.Networks"),
                            js_str(project_get(x->model, "networks", key), "name")) == NULL)
            return true;
    }
    return strcmp(compose_label(c, "config-hash"), hash) != 0 ||
           !js_is(c, "ImageID", js_text(json_object_get(x->images, name))) ||
           lacks_volume(x, service, c);
}

static char *name_of(const struct composing *x, const char *service, int64_t number)
{
    const char *own = js_str(compose_service(x, service), "container_name");

    return *own != '\0' ? cli_strdup(own)
                        : cli_printf("%s-%s-%lld", x->name, service, (long long)number);
}

static int rename_container(struct composing *x, const char *id, const char *name,
                            struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    url_path(&url, "/containers/", id, "/rename");
    url_query(&url, "name", name);
    return cmd_post(x->cli, sw_buf_str(&url), NULL, err);
}

static int add(struct composing *x, const char *service, int64_t number, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = name_of(x, service, number);
    const struct compose_replica r = { .service = service, .name = name, .number = number };
    json_auto_t *body = NULL;
    SW_CLEANUP(sw_free_ptr) char *id = NULL;

    compose_report_begin(x, "Container", name, "Creating");
    if (compose_body(x, &r, &body, err) < 0 || compose_make(x, &r, body, &id, err) < 0)
        return err->code;
    compose_report(x, "Container", name, "Created");
    return 0;
}

static int add_successor(struct composing *x, const json_t *old, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = name_of(x, js_str(old, "Service"), js_int(old, "Number"));
    SW_CLEANUP(sw_free_ptr)
    char *interim = cli_printf("%.*s_%s", ID_SHOWN, js_str(old, "Id"), name);
    struct compose_replica r = { js_str(old, "Service"), name, interim, js_int(old, "Number"),
                                 NULL };
    json_auto_t *inspected = NULL;
    json_auto_t *body = NULL;
    SW_CLEANUP(sw_free_ptr) char *id = NULL;

    compose_report_begin(x, "Container", name, "Recreate");
    if (!args_bool(x->args, "renew-anon-volumes") &&
        container_get(x->cli, js_str(old, "Id"), &inspected, err) < 0)
        return err->code;
    r.predecessor = inspected;
    if (compose_body(x, &r, &body, err) < 0)
        return err->code;
    return compose_make(x, &r, body, &id, err);
}

static int name_successors(struct composing *x, const char *service, struct sw_err *err)
{
    json_auto_t *replicas = compose_replicas(x, service, NULL);
    json_t *c;
    size_t i;

    json_array_foreach(replicas, i, c)
    {
        SW_CLEANUP(sw_free_ptr) char *name = name_of(x, service, js_int(c, "Number"));
        const char *has = js_str(c, "Name");

        if (strlen(has) <= ID_SHOWN || has[ID_SHOWN] != '_' ||
            strcmp(has + ID_SHOWN + 1, name) != 0)
            continue;
        if (rename_container(x, js_str(c, "Id"), name, err) < 0)
            return err->code;
        js_set_str(c, "Name", name);
        compose_report(x, "Container", name, "Recreated");
    }
    return 0;
}

/* Stops the services that depend on @service with "restart: true". They are started again with all
 * the others. */
static int stop_dependents(struct composing *x, const char *service, struct sw_err *err)
{
    for (size_t i = 0; i < x->chosen.n; i++) {
        const json_t *needs = js_get(compose_service(x, x->chosen.v[i]), "depends_on");
        json_auto_t *alive = compose_replicas(x, x->chosen.v[i], COMPOSE_ALIVE);

        if (js_bool(json_object_get(needs, service), "restart") &&
            compose_act(x, ACT_STOP, alive, err) < 0)
            return err->code;
    }
    return 0;
}

/* Removes the container with the lowest number above @after from @pool and returns it, or NULL. If
 * two have the same number, one that is up to date is preferred. */
static json_t *take_next(const struct composing *x, json_t *pool, int64_t after)
{
    json_t *best = NULL, *c;
    size_t i, at = 0;

    json_array_foreach(pool, i, c)
    {
        int64_t number = js_int(c, "Number"),
                lowest = best != NULL ? js_int(best, "Number") : INT64_MAX;

        if (number > after &&
            (number < lowest || (number == lowest && !is_outdated(x, js_str(c, "Service"), c)))) {
            best = c;
            at = i;
        }
    }
    if (json_incref(best) != NULL)
        json_array_remove(pool, at);
    return best;
}

static int converge(struct composing *x, const char *service, int64_t wanted, struct sw_err *err)
{
    json_auto_t *surplus = compose_replicas(x, service, NULL);
    json_auto_t *outdated = json_array();
    int64_t number = 0;

    for (; wanted > 0; wanted--) {
        json_auto_t *kept = take_next(x, surplus, number);

        if (kept == NULL)
            break;
        number = js_int(kept, "Number");
        if (is_outdated(x, service, kept))
            json_array_append(outdated, kept);
        else if (js_is(kept, "State", "running"))
            compose_report(x, "Container", js_str(kept, "Name"), "Running");
    }
    if (!x->keep_surplus && compose_discard(x, surplus, err) < 0)
        return err->code;
    for (size_t i = 0; i < json_array_size(outdated); i++) {
        if (add_successor(x, json_array_get(outdated, i), err) < 0)
            return err->code;
    }
    if (json_array_size(outdated) > 0 &&
        (stop_dependents(x, service, err) < 0 || compose_discard(x, outdated, err) < 0))
        return err->code;
    for (; wanted > 0; wanted--) {
        if (add(x, service, ++number, err) < 0)
            return err->code;
    }
    return compose_refresh(x, err) < 0 ? err->code : name_successors(x, service, err);
}

int64_t compose_scale_of(const json_t *service)
{
    const json_t *scale =
        js_get(service, js_get(service, "scale") != NULL ? "scale" : "deploy.replicas");

    return scale != NULL ? json_integer_value(scale) : 1;
}

int compose_ensure_replicas(struct composing *x, struct sw_err *err)
{
    for (size_t i = 0; i < x->chosen.n; i++) {
        if (converge(x, x->chosen.v[i], compose_scale_of(compose_service(x, x->chosen.v[i])), err) <
            0)
            return err->code;
    }
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0
 * stack_plain.c - deploy a stack as Docker's client does, with one request for each object. It is for dockerd,
 * and for the program when it is called as "docker". What has been changed before an error stays. */
#include <string.h>
#include <strings.h>

#include "cli/base/text.h"
#include "cli/cmd/resource/file_update.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/service/wait.h"
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/render/escape.h"

#define SHORT_ID_CHARS 12

/* Node-local predefined networks are accepted unless the daemon says that services cannot use
 * them. */
static void check_builtin(struct deploy *d, const char *name)
{
    json_auto_t *network = NULL;
    struct sw_err why;

    if (cmd_call(d->cli, "GET /networks/{}?scope=swarm", name, NULL, &network, &why) ==
        SW_E_UNSUPPORTED)
        stack_refuse_at(d, "network", name, "%s", why.msg);
}

static int check_network(struct deploy *d, const char *name, struct sw_err *err)
{
    static const char *const builtin[] = { "bridge", "host", "none", "default" };
    json_auto_t *network = NULL;
    int r;

    if (text_prefix(name, "container:"))
        return 0;
    for (size_t k = 0; k < 4; k++) {
        if (strcmp(name, builtin[k]) == 0) {
            check_builtin(d, name);
            return 0;
        }
    }
    r = cmd_get(d->cli, "/networks/", name, &network, err);
    if (r < 0 && r != SW_E_NOT_FOUND)
        return r;
    /* A short name such as "db" can be the beginning of the ID of an unrelated network. */
    if (r < 0 || (strlen(name) < SHORT_ID_CHARS && text_prefix(js_str(network, "Id"), name) &&
                  strcasecmp(js_str(network, "Name"), name) != 0))
        stack_refuse_at(d, "network", name,
                        "network \"%s\" is declared as external, but could not be found. You need "
                        "to create a swarm-scoped network before the stack is deployed",
                        name);
    else if (!js_is(network, "Scope", "swarm"))
        stack_refuse_scope(d, name, js_str(network, "Scope"));
    return 0;
}

int stack_plain_check(struct deploy *d, struct sw_err *err)
{
    const json_t *name;
    size_t i;

    json_array_foreach(js_get(d->wanted, "external"), i, name)
    {
        if (check_network(d, js_text(name), err) < 0)
            return stack_place(d, "network", js_text(name), err);
    }
    return 0;
}

static int prune(struct deploy *d, struct sw_err *err)
{
    const char *name;
    json_t *old;

    json_object_foreach(d->services, name, old)
    {
        if (!stack_is_pruned(d, name))
            continue;
        printf("Removing service %s\n", name);
        if (cmd_call(d->cli, "DELETE /services/{}", js_str(old, "ID"), NULL, NULL, err) < 0)
            return sw_err_wrap(err, "failed to remove service %s", name);
    }
    return 0;
}

static int create_networks(struct deploy *d, struct sw_err *err)
{
    size_t i;
    json_t *body;

    json_array_foreach(js_get(d->wanted, "networks"), i, body)
    {
        const char *name = js_str(body, "Name");
        json_auto_t *answer = NULL;

        if (json_object_get(d->networks, name) != NULL)
            continue;
        printf("Creating network %s\n", name);
        fflush(stdout);
        if (client_call(d->client, "POST", "/networks/create", body, &answer, err) < 0)
            return stack_fail(d, "network", name, "create", err);
        if (*js_str(answer, "Warning") != '\0')
            compose_warn(&stack_world, "network %s: %s", name, js_str(answer, "Warning"));
    }
    return 0;
}

static int put_files(struct deploy *d, const char *section, const char *kind, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *create = cli_printf("/%s/create", section);
    size_t i;
    json_t *spec;

    json_array_foreach(js_get(d->wanted, section), i, spec)
    {
        const char *name = js_str(spec, "Name");
        const struct file_post update = { .kind = kind,
                                          .old = stack_existing(d, section, name),
                                          .spec = spec };

        if (update.old != NULL) {
            if (file_post(d->cli, &update, err) < 0)
                return stack_fail(d, kind, name, "update", err);
            continue;
        }
        printf("Creating %s %s\n", kind, name);
        fflush(stdout);
        if (client_call(d->client, "POST", create, spec, NULL, err) < 0)
            return stack_fail(d, kind, name, "create", err);
    }
    return 0;
}

/* swarmd leaves the services of a file's stack to the deploy, which has only updated those of its files. */
static int update_absent_users(struct deploy *d, const char *section, const char *kind,
                               struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *base = cli_printf("/%s/", section);
    json_auto_t *same = json_object();
    bool has_absent = false;
    const char *name;
    json_t *each;
    size_t i;

    json_object_foreach(d->services, name, each) has_absent |=
        json_object_get(d->specs, name) == NULL;
    json_array_foreach(d->is_swarmd && has_absent ? js_get(d->wanted, section) : NULL, i, each)
    {
        const json_t *old = stack_existing(d, section, js_str(each, "Name"));
        json_auto_t *now = NULL;

        if (old != NULL &&
            (cmd_get(d->cli, base, js_str(old, "ID"), &now, err) < 0 ||
             (js_int(now, "Revision") != js_int(old, "Revision") &&
              file_post(d->cli, &(struct file_post){ kind, now, same, true, NULL }, err) < 0)))
            return stack_fail(d, kind, js_str(each, "Name"), "update", err);
    }
    return 0;
}

/* The whole specification is ours, so after a concurrent change only the version has to be new.
 * @service: replaced by the one that was updated. */
static int update_service(struct deploy *d, json_t *spec, const char *auth, json_t **service,
                          struct sw_err *err)
{
    for (unsigned tries = 0;;) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
        json_auto_t *before = json_incref(*service);
        json_auto_t *answer = NULL;
        int r;

        js_set_int(spec, "TaskTemplate.ForceUpdate",
                   js_int(before, "Spec.TaskTemplate.ForceUpdate"));
        url_path(&url, "/services/", js_str(before, "ID"), "/update");
        sw_buf_printf(&url, "?version=%lld", (long long)js_int(before, "Version.Index"));
        r = service_send(d->cli, sw_buf_str(&url), spec, auth, &answer, err);
        if (!cmd_lost_race(r, err, &tries))
            return r;
        json_decref(sw_steal(*service));
        if (cmd_get(d->cli, "/services/", js_str(before, "ID"), service, err) < 0)
            return err->code;
    }
}

/* The ID of the service is appended to @ids. */
static int put_service(struct deploy *d, json_t *spec, struct verdict *verdict, struct strv *ids,
                       struct sw_err *err)
{
    const char *name = js_str(spec, "Name");
    const json_t *container = js_get(spec, "TaskTemplate.ContainerSpec");
    json_auto_t *old = json_incref(json_object_get(d->services, name));
    SW_CLEANUP(sw_free_ptr)
    char *auth = args_bool(d->args, "with-registry-auth") ? service_auth(spec) : NULL;
    json_auto_t *created = NULL;

    if (service_refs(d->cli, "Secret", js_get(container, "Secrets"), err) < 0 ||
        service_refs(d->cli, "Config", js_get(container, "Configs"), err) < 0)
        return err->code;
    if (old == NULL)
        printf("Creating service %s\n", name);
    else if (!d->as_project) /* its diff has named the services that really change */
        printf("Updating service %s (id: %s)\n", name, js_str(old, "ID"));
    fflush(stdout);
    stack_pin_image(d, spec);
    if (old == NULL) {
        if (service_send(d->cli, "/services/create", spec, auth, &created, err) < 0)
            return stack_fail(d, "service", name, "create", err);
    } else if (update_service(d, spec, auth, &old, err) < 0) {
        return stack_fail(d, "service", name, "update", err);
    }
    strv_add(ids, js_str(old != NULL ? old : created, "ID"));
    verdict_expect(verdict, d->cli, d->args,
                   &(struct verdict_request){ .id = ids->v[ids->n - 1],
                                              .name = name,
                                              .before = old,
                                              .until_complete = stack_is_step(d, name) });
    return 0;
}

/* Return: the exit status. */
static int wait_all(struct deploy *d, const struct strv *ids)
{
    struct sw_err err;
    int status = 0;

    for (size_t i = 0; i < ids->n; i++) {
        const char *name = js_str(json_array_get(js_get(d->wanted, "services"), i), "Name");
        const struct wait_request request = { d->as_docker ? ids->v[i] : name,
                                              json_object_get(d->services, name),
                                              args_bool(d->args, "quiet"), stack_is_step(d, name) };

        if (wait_change(d->cli, &request, &err) < 0) {
            fflush(stdout);
            escape_printf(stderr, "%s: %s\n", request.service, err.msg);
            status = 1;
        }
    }
    return status;
}

int stack_plain_apply(struct deploy *d, struct sw_err *err)
{
    SW_CLEANUP(verdict_fini) struct verdict verdict = { 0 };
    SW_CLEANUP(strv_fini) struct strv ids = { 0 };
    json_t *spec;
    size_t i;

    if (prune(d, err) < 0 || create_networks(d, err) < 0 ||
        put_files(d, "secrets", "secret", err) < 0 || put_files(d, "configs", "config", err) < 0)
        return err->code;
    json_array_foreach(js_get(d->wanted, "services"), i, spec)
    {
        if (put_service(d, spec, &verdict, &ids, err) < 0)
            return err->code;
    }
    if (update_absent_users(d, "secrets", "secret", err) < 0 ||
        update_absent_users(d, "configs", "config", err) < 0)
        return err->code;
    if (verdict_is_requested(d->args))
        return verdict_wait(&verdict, d->cli, d->args);
    return args_set(d->args, "detach") && !args_bool(d->args, "detach") ? wait_all(d, &ids) : 0;
}

/* SPDX-License-Identifier: Apache-2.0
 * stack_deploy.c - "stack deploy".
 *
 * Everything is converted and checked before anything is changed. Then images are built (with
 * --build), obsolete services are removed (with --prune), and networks, secrets, configs and services
 * are created or updated, in that order. If the run fails before its first service, the objects that
 * it created are removed, except for generated secrets. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/resource/file_update.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/service/wait.h"
#include "cli/cmd/stack/project_parts.h"
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/render/escape.h"
#include "cli/spec/imageref.h"
#include "cli/stackfile/dependencies.h"

#define IMAGE     "TaskTemplate.ContainerSpec.Image"
#define PLATFORMS "TaskTemplate.Placement.Platforms"

bool stack_is_wanted(const struct deploy *d, const char *service)
{
    size_t i;
    json_t *s;

    json_array_foreach(js_get(d->wanted, "services"), i, s)
    {
        if (strcmp(js_str(s, "Name"), service) == 0)
            return true;
    }
    return false;
}

static int prune(struct deploy *d, struct sw_err *err)
{
    const char *name;
    json_t *old;
    void *next;

    json_object_foreach_safe(d->services, next, name, old)
    {
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

        if (stack_is_wanted(d, name))
            continue;
        printf("Removing service %s\n", name);
        url_path(&url, "/services/", js_str(old, "ID"), "");
        if (client_call(d->client, "DELETE", sw_buf_str(&url), NULL, NULL, err) < 0)
            return sw_err_wrap(err, "failed to remove service %s", name);
        json_object_del(d->services, name);
    }
    return 0;
}

/* Records a created object, so that it can be removed if the run fails before its first service. */
static void made(struct deploy *d, const char *before, const json_t *answer)
{
    const char *id = *js_str(answer, "ID") != '\0' ? js_str(answer, "ID") : js_str(answer, "Id");
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    url_path(&url, before, id, "");
    strv_add(&d->made, sw_buf_str(&url));
}

static void remove_created(struct deploy *d)
{
    if (d->made.n > 0)
        printf("Removing what was created\n");
    fflush(stdout);
    for (size_t i = d->made.n; i-- > 0;) {
        struct sw_err ignored; /* the original error is the one to report */

        (void)client_call(d->client, "DELETE", d->made.v[i], NULL, NULL, &ignored);
    }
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
        made(d, "/networks/", answer);
    }
    return 0;
}

/* Creates or updates secrets or configs. @renewed receives the names of those whose content
 * changed. */
static int put_file_objects(struct deploy *d, const char *section, const char *kind,
                            struct strv *renewed, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *base = cli_printf("/%s/", section);
    SW_CLEANUP(sw_free_ptr) char *create = cli_printf("/%s/create", section);
    size_t i;
    json_t *spec;

    json_array_foreach(js_get(d->wanted, section), i, spec)
    {
        const char *name = js_str(spec, "Name");
        json_auto_t *answer = NULL;
        json_auto_t *old = NULL;
        int r;

        if (strcmp(kind, "secret") == 0 && stack_is_generated(spec)) {
            if (stack_put_generated(d, spec, err) < 0)
                return err->code;
            continue;
        }
        r = cmd_get(d->cli, base, name, &old, err);
        if (r == SW_E_NOT_FOUND) {
            printf("Creating %s %s\n", kind, name);
            fflush(stdout);
            if (client_call(d->client, "POST", create, spec, &answer, err) < 0)
                return stack_fail(d, kind, name, "create", err);
            made(d, base, answer);
            continue;
        }
        if (r < 0)
            return r;
        r = file_post(d->cli, &(struct file_post){ .kind = kind, .old = old, .spec = spec }, err);
        if (r < 0)
            return stack_fail(d, kind, name, "update", err);
        stack_note_revision(d, section, old, r == FILE_NEW_CONTENT);
        if (r == FILE_NEW_CONTENT) {
            printf("Updating %s %s (id: %s)\n", kind, name, js_str(old, "ID"));
            strv_add(renewed, name);
        }
    }
    return 0;
}

/* Services of the stack that are not in the compose files were not updated above, but they must get
 * the new content too. */
static int update_other_services(struct deploy *d, const char *kind, const struct strv *renewed,
                                 struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *base = cli_printf("/%ss/", kind);
    json_auto_t *same = json_object();
    const char *name;
    bool any = false;
    json_t *service;

    json_object_foreach(d->services, name, service) any |= !stack_is_wanted(d, name);
    for (size_t i = 0; any && i < renewed->n; i++) {
        json_auto_t *old = NULL;

        if (cmd_get(d->cli, base, renewed->v[i], &old, err) < 0 ||
            file_post(d->cli, &(struct file_post){ kind, old, same, true, NULL }, err) < 0)
            return stack_fail(d, kind, renewed->v[i], "update", err);
    }
    return 0;
}

static void tag_image(json_t *spec)
{
    SW_CLEANUP(sw_free_ptr) char *tagged = imageref_tagged(js_str(spec, IMAGE));

    if (tagged != NULL)
        js_set_str(spec, IMAGE, tagged);
}

void stack_pin_image(struct deploy *d, json_t *spec, const json_t *old, const char *auth)
{
    const char *how =
        args_set(d->args, "resolve-image") ? args_str(d->args, "resolve-image") : "always";
    const char *before =
        json_string_value(json_object_get(js_get(old, "Spec.Labels"), IMAGE_LABEL));
    bool same = before != NULL && strcmp(before, js_str(spec, IMAGE)) == 0;
    SW_CLEANUP(sw_free_ptr) char *image = NULL;

    if (strv_has(&d->pinned, js_str(spec, "Name")))
        return;
    strv_add(&d->pinned, js_str(spec, "Name"));
    if (stack_pin_built_image(d, spec, old))
        return;
    if (strcmp(how, "changed") == 0 &&
        js_array_has(js_get(d->wanted, "always_pulled"), js_str(spec, "Name")))
        how = "always";
    if (same && strcmp(how, "always") != 0) { /* the pinned one stays, or tasks would restart */
        js_set_str(spec, IMAGE, js_str(old, "Spec.TaskTemplate.ContainerSpec.Image"));
        if (d->as_project && js_get(old, "Spec." PLATFORMS) != NULL)
            js_set(spec, PLATFORMS, json_deep_copy(js_get(old, "Spec." PLATFORMS)));
        return;
    }
    tag_image(spec);
    image = cli_strdup(js_str(spec, IMAGE));
    if (strcmp(how, "never") != 0 && !service_resolve_image(d->cli, spec, auth))
        service_warn_unresolved(image);
}

static void print_warning(const struct deploy *d, const char *service, const char *text)
{
    if (d->as_docker)
        fprintf(stderr, "%s\n", text);
    else
        compose_warn(&stack_world, "%s: %s", stack_position(d, "service", service, text), text);
}

/* As service_send(). */
static int send_service(const struct deploy *d, const char *path, const json_t *spec,
                        const char *auth, json_t **answer, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    const json_t *warning;
    size_t i;
    int r;

    sw_buf_puts(&url, path);
    stack_name_dropped(d, &url);
    if (d->is_previewed)
        url_query(&url, "previewed", "1");
    r = service_post(d->cli, sw_buf_str(&url), spec, auth, answer, err);
    json_array_foreach(js_get(*answer, "Warnings"), i, warning)
        print_warning(d, js_str(spec, "Name"), js_text(warning));
    return r;
}

/* @before: the service as it was read for the request; NULL if that has created it. */
static void expect(struct deploy *d, struct verdict *v, const char *id, const json_t *spec,
                   const json_t *before)
{
    const char *name = js_str(spec, "Name");

    verdict_expect(v, d->cli, d->args,
                   &(struct verdict_request){ .id = id,
                                              .name = name,
                                              .before = before,
                                              .until_complete = compose_must_complete(
                                                  js_get(d->wanted, "services"), name) });
}

/* The whole spec is ours: when the service changed meanwhile only its version has to be new. */
static int update_service(struct deploy *d, json_t *spec, const json_t *old, const char *auth,
                          struct verdict *verdict, struct sw_err *err)
{
    json_auto_t *now = json_incref((json_t *)(uintptr_t)old);
    bool force = stack_restarts_with(d, js_str(spec, "Name")) != NULL;
    unsigned tries = 0;

    for (;;) {
        SW_CLEANUP(sw_free_ptr)
        char *version = cli_printf("%lld", (long long)js_int(now, "Version.Index"));
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
        json_auto_t *answer = NULL;
        int r;

        js_set_int(spec, "TaskTemplate.ForceUpdate",
                   js_int(now, "Spec.TaskTemplate.ForceUpdate") + force);
        url_path(&url, "/services/", js_str(old, "ID"), "/update");
        url_query(&url, "version", version);
        r = send_service(d, sw_buf_str(&url), spec, auth, &answer, err);
        if (r == 0)
            expect(d, verdict, js_str(old, "ID"), spec, now);
        if (!cmd_lost_race(r, err, &tries))
            return r;
        json_decref(now);
        now = NULL;
        if (cmd_get(d->cli, "/services/", js_str(old, "ID"), &now, err) < 0)
            return err->code;
    }
}

static int put_service(struct deploy *d, json_t *spec, struct verdict *verdict, struct sw_err *err)
{
    const char *name = js_str(spec, "Name");
    const json_t *old = json_object_get(d->services, name);
    SW_CLEANUP(sw_free_ptr) char *auth = NULL;
    json_auto_t *answer = NULL;
    json_auto_t *changes = NULL;

    if (args_bool(d->args, "with-registry-auth"))
        auth = service_auth(spec);
    if (old == NULL) {
        printf("Creating service %s\n", name);
        fflush(stdout);
        stack_pin_image(d, spec, NULL, auth);
        if (send_service(d, "/services/create", spec, auth, &answer, err) < 0)
            return stack_fail(d, "service", name, "create", err);
        strv_add(&d->ids, js_str(answer, "ID"));
        expect(d, verdict, js_str(answer, "ID"), spec, NULL);
        return 0;
    }
    if (!d->as_project) /* its diff has named the services that really change */
        printf("Updating service %s (id: %s)\n", name, js_str(old, "ID"));
    fflush(stdout);
    stack_pin_image(d, spec, old, auth);
    if ((js_len(d->wanted, "restart_with") > 0 &&
         stack_compare_service(d, spec, old, &changes, err) < 0) ||
        update_service(d, spec, old, auth, verdict, err) < 0)
        return stack_fail(d, "service", name, "update", err);
    strv_add(&d->ids, js_str(old, "ID"));
    return 0;
}

static int put_services(struct deploy *d, struct verdict *verdict, struct sw_err *err)
{
    size_t i;
    json_t *spec;

    json_array_foreach(js_get(d->wanted, "services"), i, spec)
    {
        json_t *container = js_get(spec, "TaskTemplate.ContainerSpec");

        if (service_refs(d->cli, "Secret", js_get(container, "Secrets"), err) < 0 ||
            service_refs(d->cli, "Config", js_get(container, "Configs"), err) < 0 ||
            put_service(d, spec, verdict, err) < 0)
            return err->code;
    }
    return 0;
}

static bool is_stopped(const struct deploy *d, const char *service)
{
    return js_get(json_object_get(d->services, service), "StoppedAt") != NULL;
}

/* Return: 0; SW_E_PRECONDITION if @spec requires a service that is in @failed or is stopped, and
 * so could be waited for forever. */
static int check_dependencies(const struct deploy *d, const json_t *spec, const struct strv *failed,
                              struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv required = { 0 };

    compose_dependency_names(spec, true, &required);
    for (size_t i = 0; i < required.n; i++) {
        if (strv_has(failed, required.v[i]))
            return sw_err_set(err, SW_E_PRECONDITION, "service %s depends on %s, which failed",
                              js_str(spec, "Name"), required.v[i]);
        if (is_stopped(d, required.v[i]) && !is_stopped(d, js_str(spec, "Name")))
            return sw_err_set(err, SW_E_PRECONDITION, "service %s depends on %s, which is stopped",
                              js_str(spec, "Name"), required.v[i]);
    }
    return 0;
}

static int wait_all(struct deploy *d, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv failed = { 0 };
    const json_t *services = js_get(d->wanted, "services");
    bool quiet = args_bool(d->args, "quiet");

    for (size_t i = 0; i < d->ids.n; i++) {
        const json_t *spec = json_array_get(services, i);
        const char *name = js_str(spec, "Name");
        const char *service = strcmp(d->cli->program, "swarm") == 0 ? name : d->ids.v[i];
        const struct wait_request request = { service, json_object_get(d->services, name), quiet,
                                              compose_must_complete(services, name) };

        if (check_dependencies(d, spec, &failed, err) < 0 ||
            wait_change(d->cli, &request, err) < 0) {
            fflush(stdout);
            escape_printf(stderr, "%s: %s\n", service, err->msg);
            strv_add(&failed, name);
        }
    }
    return failed.n > 0;
}

int stack_apply(struct deploy *d, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv secrets = { 0 };
    SW_CLEANUP(strv_fini) struct strv configs = { 0 };
    SW_CLEANUP(verdict_fini) struct verdict verdict = { 0 };
    bool wait = args_set(d->args, "detach") && !args_bool(d->args, "detach");

    if (args_bool(d->args, "prune") && prune(d, err) < 0)
        return err->code;
    if (create_networks(d, err) < 0 || parts_upload(d, err) < 0 ||
        put_file_objects(d, "secrets", "secret", &secrets, err) < 0 ||
        put_file_objects(d, "configs", "config", &configs, err) < 0 ||
        put_services(d, &verdict, err) < 0) {
        if (d->ids.n == 0)
            remove_created(d);
        return err->code;
    }
    if (update_other_services(d, "secret", &secrets, err) < 0 ||
        update_other_services(d, "config", &configs, err) < 0)
        return err->code;
    if (d->as_project)
        parts_remove_unused(d);
    if (verdict_is_requested(d->args))
        return verdict_wait(&verdict, d->cli, d->args);
    return wait ? wait_all(d, err) : 0;
}

static int run(struct deploy *d, struct sw_err *err)
{
    return stack_build(d, err) < 0 ? err->code : stack_apply(d, err);
}

int stack_run_deploy(struct cli *cli, const struct args *args, struct sw_err *err)
{
    if (verdict_check_options(args, err) < 0)
        return err->code;
    return stack_with_deploy(cli, args, STACK_FILE, run, err);
}

/* SPDX-License-Identifier: Apache-2.0
 * stack_deploy.c - "stack deploy".
 *
 * Everything is converted and checked before anything is changed. Then obsolete services are
 * removed (with --prune), and networks, secrets, configs and services are created or updated, in
 * that order. If the run fails before its first service, the objects that it created are
 * removed. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/resource/file_update.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/service/wait.h"
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/spec/imageref.h"
#include "cli/spec/ports.h"

#define IMAGE "TaskTemplate.ContainerSpec.Image"

static int check_manager(struct deploy *d, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *init = command_say(d->cli, "swarm init");
    SW_CLEANUP(sw_free_ptr) char *join = command_say(d->cli, "swarm join");
    json_auto_t *info = NULL;

    if (cli_get(d->cli, "/info", &info, err) < 0)
        return err->code;
    if (js_bool(info, "Swarm.ControlAvailable"))
        return 0;
    return sw_err_set(
        err, SW_E_UNAVAILABLE,
        "this node is not a swarm manager. Use \"%s\" or \"%s\" to connect this node to swarm and "
        "try again",
        init, join);
}

/* Objects of the stack by name. @name_path: where the name is. */
static int existing(struct deploy *d, const char *path, const char *name_path, json_t **out,
                    struct sw_err *err)
{
    json_auto_t *filters = NULL;
    json_auto_t *list = NULL;
    json_t *by_name;
    size_t i;
    json_t *o;

    if (stack_filter(NULL, d->stack, &filters, err) < 0 ||
        cmd_list(d->cli, path, filters, &list, err) < 0)
        return err->code;
    by_name = json_object();
    json_array_foreach(list, i, o)
    {
        json_object_set(by_name, js_str(o, name_path), o);
    }
    *out = by_name;
    return 0;
}

static bool is_wanted(const struct deploy *d, const char *service)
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

        if (is_wanted(d, name))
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

/* Networks that exist are left as they are. */
static int create_networks(struct deploy *d, struct sw_err *err)
{
    json_auto_t *have = NULL;
    size_t i;
    json_t *body;

    if (existing(d, "/networks", "Name", &have, err) < 0)
        return err->code;
    json_array_foreach(js_get(d->wanted, "networks"), i, body)
    {
        const char *name = js_str(body, "Name");
        json_auto_t *answer = NULL;

        if (json_object_get(have, name) != NULL)
            continue;
        printf("Creating network %s\n", name);
        fflush(stdout);
        if (client_call(d->client, "POST", "/networks/create", body, &answer, err) < 0)
            return stack_fail(d, "network", name, "create", err);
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
        int r = cmd_get(d->cli, base, name, &old, err);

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

    json_object_foreach(d->services, name, service) any |= !is_wanted(d, name);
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

/* Pin the image as --resolve-image says. @old: the running service or NULL. */
static void pin_image(struct deploy *d, json_t *spec, const json_t *old, const char *auth)
{
    const char *how =
        args_set(d->args, "resolve-image") ? args_str(d->args, "resolve-image") : "always";
    const char *before =
        json_string_value(json_object_get(js_get(old, "Spec.Labels"), IMAGE_LABEL));
    bool same = before != NULL && strcmp(before, js_str(spec, IMAGE)) == 0;
    SW_CLEANUP(sw_free_ptr) char *image = NULL;

    if (same && strcmp(how, "always") != 0) { /* the pinned one stays, or tasks would restart */
        js_set_str(spec, IMAGE, js_str(old, "Spec.TaskTemplate.ContainerSpec.Image"));
        return;
    }
    tag_image(spec);
    image = cli_strdup(js_str(spec, IMAGE));
    if (strcmp(how, "never") != 0 && !service_resolve_image(d->cli, spec, auth))
        service_warn_unresolved(image);
}

/* The whole spec is ours: when the service changed meanwhile only its version has to be new. */
static int update_service(struct deploy *d, json_t *spec, const json_t *old, const char *auth,
                          struct sw_err *err)
{
    json_auto_t *now = json_incref((json_t *)(uintptr_t)old);
    unsigned tries = 0;

    for (;;) {
        SW_CLEANUP(sw_free_ptr)
        char *version = cli_printf("%lld", (long long)js_int(now, "Version.Index"));
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
        int r;

        js_set_int(spec, "TaskTemplate.ForceUpdate", js_int(now, "Spec.TaskTemplate.ForceUpdate"));
        if (ports_have_host_ip(js_get(now, "Spec")))
            ports_mark_open(spec);
        url_path(&url, "/services/", js_str(old, "ID"), "/update");
        url_query(&url, "version", version);
        r = service_send(d->cli, sw_buf_str(&url), spec, auth, NULL, err);
        if (!cmd_lost_race(r, err, &tries))
            return r;
        json_decref(now);
        now = NULL;
        if (cmd_get(d->cli, "/services/", js_str(old, "ID"), &now, err) < 0)
            return err->code;
    }
}

static int put_service(struct deploy *d, json_t *spec, struct sw_err *err)
{
    const char *name = js_str(spec, "Name");
    const json_t *old = json_object_get(d->services, name);
    SW_CLEANUP(sw_free_ptr) char *auth = NULL;
    SW_CLEANUP(sw_free_ptr) char *id = NULL;

    if (args_bool(d->args, "with-registry-auth"))
        auth = service_auth(spec);
    if (old == NULL) {
        printf("Creating service %s\n", name);
        fflush(stdout);
        pin_image(d, spec, NULL, auth);
        if (service_send(d->cli, "/services/create", spec, auth, &id, err) < 0)
            return stack_fail(d, "service", name, "create", err);
        strv_add(&d->ids, id);
        return 0;
    }
    printf("Updating service %s (id: %s)\n", name, js_str(old, "ID"));
    fflush(stdout);
    pin_image(d, spec, old, auth);
    if (update_service(d, spec, old, auth, err) < 0)
        return stack_fail(d, "service", name, "update", err);
    strv_add(&d->ids, js_str(old, "ID"));
    return 0;
}

static int put_services(struct deploy *d, struct sw_err *err)
{
    size_t i;
    json_t *spec;

    json_array_foreach(js_get(d->wanted, "services"), i, spec)
    {
        json_t *container = js_get(spec, "TaskTemplate.ContainerSpec");

        if (service_refs(d->cli, "Secret", js_get(container, "Secrets"), err) < 0 ||
            service_refs(d->cli, "Config", js_get(container, "Configs"), err) < 0 ||
            put_service(d, spec, err) < 0)
            return err->code;
    }
    return 0;
}

static int wait_all(struct deploy *d, struct sw_err *err)
{
    int status = 0;

    for (size_t i = 0; i < d->ids.n; i++) {
        if (wait_service(d->cli, d->ids.v[i], args_bool(d->args, "quiet"), err) < 0) {
            fflush(stdout);
            fprintf(stderr, "%s: %s\n", d->ids.v[i], err->msg);
            status = 1;
        }
    }
    return status;
}

static int run(struct deploy *d, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv secrets = { 0 };
    SW_CLEANUP(strv_fini) struct strv configs = { 0 };
    bool wait = args_set(d->args, "detach") && !args_bool(d->args, "detach");

    if (check_manager(d, err) < 0 || existing(d, "/services", "Spec.Name", &d->services, err) < 0 ||
        stack_check(d, err) < 0 || (args_bool(d->args, "prune") && prune(d, err) < 0))
        return err->code;
    if (create_networks(d, err) < 0 ||
        put_file_objects(d, "secrets", "secret", &secrets, err) < 0 ||
        put_file_objects(d, "configs", "config", &configs, err) < 0 || put_services(d, err) < 0) {
        if (d->ids.n == 0)
            remove_created(d);
        return err->code;
    }
    if (update_other_services(d, "secret", &secrets, err) < 0 ||
        update_other_services(d, "config", &configs, err) < 0)
        return err->code;
    return wait ? wait_all(d, err) : 0;
}

static void say_ignored(const struct compose *c)
{
    for (size_t i = 0; i < c->unsupported.n; i++)
        fprintf(stderr, "%s%s%s", i == 0 ? "Ignoring unsupported options: " : ", ",
                c->unsupported.v[i], i + 1 == c->unsupported.n ? "\n\n" : "");
    if (c->deprecated.n > 0)
        fprintf(stderr, "Ignoring deprecated options:\n\n");
    for (size_t i = 0; i < c->deprecated.n; i++)
        fprintf(stderr, "%s\n\n", c->deprecated.v[i]);
}

/* Docker's own notice; the swarm program has always deployed in the background. */
static void say_detached(const struct cli *cli, const struct args *args)
{
    if (!args_set(args, "detach") && strcmp(cli->program, "docker") == 0)
        fprintf(stderr,
                "Since --detach=false was not specified, tasks will be created in the background.\n"
                "In a future release, --detach=false will become the default.\n");
}

int stack_run_deploy(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const char *const modes[] = { "always", "changed", "never" };
    const char *resolve =
        args_set(args, "resolve-image") ? args_str(args, "resolve-image") : "always";
    struct deploy d = { .cli = cli, .args = args, .stack = args->pos.v[0] };
    struct stack_files files;
    struct compose c;
    bool known = false;
    int r;

    for (size_t i = 0; i < 3; i++)
        known |= strcmp(resolve, modes[i]) == 0;
    if (!known)
        return sw_err_set(err, SW_E_INVALID, "Invalid option %s for flag --resolve-image", resolve);
    if (compose_stack_name(d.stack, err) < 0)
        return err->code;
    r = stack_load(cli, args, &files, &c, err);
    if (r == 0) {
        say_ignored(&c);
        say_detached(cli, args);
        r = compose_convert(&c, d.stack, &stack_world, &d.wanted, err);
    }
    if (r == 0)
        r = cli_client(cli, &d.client, err);
    if (r == 0)
        r = run(&d, err);
    json_decref(d.wanted);
    json_decref(d.services);
    strv_fini(&d.ids);
    strv_fini(&d.made);
    stack_unload(&files, &c);
    return r;
}

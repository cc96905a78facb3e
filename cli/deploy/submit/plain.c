/* SPDX-License-Identifier: Apache-2.0
 * plain.c - deploy a stack as Docker's client does, with one request for each object. It is for dockerd,
 * and for the program when it is called as "docker". What has been changed before an error stays. */
#include <string.h>

#include "cli/cmd/resource/file_update.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/service/wait.h"
#include "cli/deploy/submit/submit.h"
#include "cli/render/escape.h"

static int prune(const struct deploy_plan *p, struct sw_err *err)
{
    const char *name;
    json_t *old;

    json_object_foreach(p->cluster->services, name, old)
    {
        if (!plan_prunes(p, name))
            continue;
        printf("Removing service %s\n", name);
        if (cmd_call(p->command->cli, "DELETE /services/{}", js_str(old, "ID"), NULL, NULL, err) <
            0)
            return sw_err_wrap(err, "failed to remove service %s", name);
    }
    return 0;
}

static int create_networks(const struct deploy_plan *p, struct sw_err *err)
{
    size_t i;
    json_t *body;

    json_array_foreach(p->networks, i, body)
    {
        const char *name = js_str(body, "Name");
        json_auto_t *answer = NULL;

        if (json_object_get(p->cluster->networks, name) != NULL)
            continue;
        printf("Creating network %s\n", name);
        fflush(stdout);
        if (client_call(p->cluster->client, "POST", "/networks/create", body, &answer, err) < 0)
            return deploy_fail(p->command, "network", name, "create", err);
        if (*js_str(answer, "Warning") != '\0')
            compose_warn(&stack_world, "network %s: %s", name, js_str(answer, "Warning"));
    }
    return 0;
}

static int put_files(const struct deploy_plan *p, const char *section, const char *kind,
                     struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *create = cli_printf("/%s/create", section);
    size_t i;
    json_t *spec;

    json_array_foreach(source_files(p->source, section), i, spec)
    {
        const char *name = js_str(spec, "Name");
        const struct file_post update = { .kind = kind,
                                          .old = cluster_object(p->cluster, section, name),
                                          .spec = spec };

        if (update.old != NULL) {
            if (file_post(p->command->cli, &update, err) < 0)
                return deploy_fail(p->command, kind, name, "update", err);
            continue;
        }
        printf("Creating %s %s\n", kind, name);
        fflush(stdout);
        if (client_call(p->cluster->client, "POST", create, spec, NULL, err) < 0)
            return deploy_fail(p->command, kind, name, "create", err);
    }
    return 0;
}

/* swarmd leaves the services of a file's stack to the deploy, which has only updated those of its files. */
static int update_absent_users(const struct deploy_plan *p, const char *section, const char *kind,
                               struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *base = cli_printf("/%s/", section);
    json_auto_t *same = json_object();
    bool has_absent = false;
    const char *name;
    json_t *each;
    size_t i;

    json_object_foreach(p->cluster->services, name, each) has_absent |=
        !source_has_service(p->source, name);
    json_array_foreach(
        p->cluster->is_swarmd && has_absent ? source_files(p->source, section) : NULL, i, each)
    {
        const json_t *old = cluster_object(p->cluster, section, js_str(each, "Name"));
        json_auto_t *now = NULL;

        if (old != NULL &&
            (cmd_get(p->command->cli, base, js_str(old, "ID"), &now, err) < 0 ||
             (js_int(now, "Revision") != js_int(old, "Revision") &&
              file_post(p->command->cli, &(struct file_post){ kind, now, same, true, NULL }, err) <
                  0)))
            return deploy_fail(p->command, kind, js_str(each, "Name"), "update", err);
    }
    return 0;
}

/* The whole specification is ours, so after a concurrent change only the version has to be new.
 * @service: replaced by the one that was updated. */
static int update_service(const struct deploy_plan *p, json_t *spec, const char *auth,
                          json_t **service, struct sw_err *err)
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
        r = service_send(p->command->cli, sw_buf_str(&url), spec, auth, &answer, err);
        if (!cmd_lost_race(r, err, &tries))
            return r;
        json_decref(sw_steal(*service));
        if (cmd_get(p->command->cli, "/services/", js_str(before, "ID"), service, err) < 0)
            return err->code;
    }
}

/* The ID of the service is appended to @ids. */
static int put_service(const struct deploy_plan *p, struct deploy_images *images,
                       const json_t *planned, struct verdict *verdict, struct strv *ids,
                       struct sw_err *err)
{
    const char *name = js_str(planned, "Name");
    json_auto_t *referring = json_deep_copy(planned);
    const json_t *container = js_get(referring, "TaskTemplate.ContainerSpec");
    json_auto_t *spec = NULL;
    json_auto_t *old = json_incref(json_object_get(p->cluster->services, name));
    SW_CLEANUP(sw_free_ptr)
    char *auth = args_bool(p->command->args, "with-registry-auth") ? service_auth(planned) : NULL;
    json_auto_t *created = NULL;

    if (service_refs(p->command->cli, "Secret", js_get(container, "Secrets"), err) < 0 ||
        service_refs(p->command->cli, "Config", js_get(container, "Configs"), err) < 0)
        return err->code;
    if (old == NULL)
        printf("Creating service %s\n", name);
    else if (!p->command->mode->prints_differences)
        printf("Updating service %s (id: %s)\n", name, js_str(old, "ID"));
    fflush(stdout);
    spec = images_pin(images, referring);
    if (old == NULL) {
        if (service_send(p->command->cli, "/services/create", spec, auth, &created, err) < 0)
            return deploy_fail(p->command, "service", name, "create", err);
    } else if (update_service(p, spec, auth, &old, err) < 0) {
        return deploy_fail(p->command, "service", name, "update", err);
    }
    strv_add(ids, js_str(old != NULL ? old : created, "ID"));
    verdict_expect(verdict, p->command->cli, p->command->args,
                   &(struct verdict_request){ .id = ids->v[ids->n - 1],
                                              .name = name,
                                              .before = old,
                                              .until_complete = source_has_step(p->source, name) });
    return 0;
}

/* Return: the exit status. */
static int wait_all(const struct deploy_plan *p, const struct strv *ids)
{
    struct sw_err err;
    int status = 0;

    for (size_t i = 0; i < ids->n; i++) {
        const char *name = js_str(json_array_get(p->services, i), "Name");
        const struct wait_request request = { p->command->mode->speaks_as_docker ? ids->v[i] : name,
                                              json_object_get(p->cluster->services, name),
                                              args_bool(p->command->args, "quiet"),
                                              source_has_step(p->source, name) };

        if (wait_change(p->command->cli, &request, &err) < 0) {
            fflush(stdout);
            escape_printf(stderr, "%s: %s\n", request.service, err.msg);
            status = 1;
        }
    }
    return status;
}

int submit_each_object(const struct deploy_plan *p, struct deploy_images *images,
                       struct sw_err *err)
{
    SW_CLEANUP(verdict_fini) struct verdict verdict = { 0 };
    SW_CLEANUP(strv_fini) struct strv ids = { 0 };
    json_t *spec;
    size_t i;

    if (prune(p, err) < 0 || create_networks(p, err) < 0 ||
        put_files(p, "secrets", "secret", err) < 0 || put_files(p, "configs", "config", err) < 0)
        return err->code;
    json_array_foreach(p->services, i, spec)
    {
        if (put_service(p, images, spec, &verdict, &ids, err) < 0)
            return err->code;
    }
    if (update_absent_users(p, "secrets", "secret", err) < 0 ||
        update_absent_users(p, "configs", "config", err) < 0)
        return err->code;
    if (verdict_is_requested(p->command->args))
        return verdict_wait(&verdict, p->command->cli, p->command->args);
    return args_set(p->command->args, "detach") && !args_bool(p->command->args, "detach")
               ? wait_all(p, &ids)
               : 0;
}

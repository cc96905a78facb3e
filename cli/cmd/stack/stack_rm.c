/* SPDX-License-Identifier: Apache-2.0
 *
 * stack rm. The leader removes the services, each after those that depend on it. A network cannot go while tasks of the stack still run on it, hence its removal is
 * tried again until they are gone. */
#include <string.h>

#include "cli/client/poll.h"
#include "cli/cmd/natural.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/stack/stack.h"
#include "cli/cmd/stack/stack_volumes.h"
#include "cli/cmd/system/all_nodes.h"
#include "cli/deploy/generated.h"
#include "cli/deploy/watch/watch.h"
#include "cli/render/escape.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/service/project_files.h"

#define TOGETHER_MAX 100 /* each takes a connection */
#define RETRY_MS     250
#define RETRY_MAX_NS (60 * SW_NS_PER_S)

struct removal {
    struct cli *cli;
    struct client *client;
    const char *stack;
    bool failed;
    bool unavailable;
    bool with_volumes;
    bool is_confirmed; /* the user has agreed to the deletion of its volumes */
};

static bool is_busy(const char *message)
{
    return strstr(message, "active endpoints") != NULL || strstr(message, "in use") != NULL;
}

struct deletion {
    struct client *client;
    const char *path;
};

/* Objects that are gone already are gone, so the request can be repeated. */
static int try_delete(void *arg, struct sw_err *err)
{
    const struct deletion *d = arg;
    json_auto_t *answer = NULL;
    int r = client_call(d->client, "DELETE", d->path, NULL, &answer, err);

    cmd_warnings(answer);
    if (r == 0 || r == SW_E_NOT_FOUND)
        return 0;
    if (is_busy(err->msg))
        return POLL_PENDING;
    return r == SW_E_UNAVAILABLE ? POLL_NO_ANSWER : r; /* Docker refuses with status 500 too */
}

/* DELETE until it works or the time is up. */
static int delete_path(struct removal *x, const char *path, struct sw_err *err)
{
    const struct poll_options poll = { .client = x->client,
                                       .check = try_delete,
                                       .arg = &(struct deletion){ x->client, path },
                                       .interval_ms = RETRY_MS,
                                       .deadline_ns = poll_deadline(RETRY_MAX_NS) };
    int r;

    /* One outage must not be waited out again for each of the remaining objects. */
    if (x->unavailable)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the daemon does not answer");
    r = poll_until(&poll, err);
    x->unavailable = r == SW_E_UNAVAILABLE;
    return r;
}

static const char *id_of(const json_t *o)
{
    return *js_str(o, "ID") != '\0' ? js_str(o, "ID") : js_str(o, "Id");
}

/* Sets "Removed" in the objects that are gone. remove_list() tries the others again, and reports their errors. */
static void delete_together(struct removal *x, json_t *secrets, json_t *configs, json_t *networks)
{
    static const char *const prefixes[] = { "/secrets/", "/configs/", "/networks/" };
    json_t *const lists[] = { secrets, configs, networks };
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    json_auto_t *objects = json_array();
    bool has_answer = true;

    for (size_t k = 0; k < SW_ARRAY_LEN(lists); k++) {
        for (size_t i = 0; i < json_array_size(lists[k]); i++) {
            SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

            url_path(&url, prefixes[k], id_of(json_array_get(lists[k], i)), "");
            strv_add(&paths, sw_buf_str(&url));
        }
        json_array_extend(objects, lists[k]);
    }
    client_set_timeout(x->client, stack_send_ms(0));
    for (size_t at = 0; has_answer && at < paths.n; at += TOGETHER_MAX) {
        const struct strv some = { .v = paths.v + at, .n = SW_MIN(paths.n - at, TOGETHER_MAX) };
        struct sw_err errs[TOGETHER_MAX], ignored;
        json_t *answers[TOGETHER_MAX] = {};
        const int r = client_together(x->client, "DELETE", &some, errs, answers, &ignored);

        for (size_t i = 0; i < some.n; i++) {
            cmd_warnings(answers[i]);
            json_decref(answers[i]);
            js_set_bool(json_array_get(objects, at + i), "Removed", r == 0 && errs[i].code == 0);
            has_answer &= r == 0 && errs[i].code != SW_E_UNAVAILABLE;
        }
    }
    client_set_timeout(x->client, 0);
}

static void remove_list(struct removal *x, json_t *list, const char *before, const char *kind,
                        const char *name_path)
{
    size_t i;
    json_t *o;

    natural_sort(list, name_path);
    json_array_foreach(list, i, o)
    {
        const char *id = id_of(o);
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
        struct sw_err err;

        /* The secrets that hold a project's files are none of the user's. */
        if (*cmd_label(o, SW_LABEL_PROJECT_PATH) == '\0')
            printf("Removing %s %s\n", kind, js_str(o, name_path));
        fflush(stdout);
        url_path(&url, before, id, "");
        if (!js_bool(o, "Removed") && delete_path(x, sw_buf_str(&url), &err) < 0) {
            escape_printf(stderr, "failed to remove %s %s: %s\n", kind, id, err.msg);
            x->failed = true;
        }
    }
}

/* Pending while a task of the stack runs. Only if the leader has no part in the removal. */
static int check_tasks(void *arg, struct sw_err *err)
{
    const struct removal *x = arg;
    json_auto_t *tasks = NULL;
    bool running = false;
    size_t i;
    json_t *t;

    if (stack_list(x->cli, "/tasks", x->stack, &tasks, err) < 0)
        return poll_request_failed(err);
    json_array_foreach(tasks, i, t)
    {
        running |= !task_has_ended(t) && !js_is(t, "Status.State", "remove");
    }
    return running ? POLL_PENDING : 0;
}

/* Generated secrets do not have the stack's label, so they are found through its services. */
static void print_kept_secrets(struct removal *x, const json_t *services)
{
    SW_CLEANUP(strv_fini) struct strv used = { 0 };
    json_auto_t *secrets = NULL;
    json_auto_t *record = NULL;
    const json_t *each, *ref;
    size_t n_kept = 0;
    struct sw_err ignored;
    size_t i, k;

    json_array_foreach(services, i, each)
    {
        json_array_foreach(js_get(each, "Spec.TaskTemplate.ContainerSpec.Secrets"), k, ref)
            strv_add(&used, js_str(ref, "SecretID"));
    }
    if (used.n == 0 || cli_get(x->cli, "/secrets", &secrets, &ignored) < 0)
        return;
    natural_sort(secrets, "Spec.Name");
    json_array_foreach(secrets, i, each)
    {
        if (!stack_is_generated(js_get(each, "Spec")) || !strv_has(&used, js_str(each, "ID")))
            continue;
        printf("Keeping generated secret %s\n", js_str(each, "Spec.Name"));
        n_kept++;
    }
    if (n_kept > 0 && cmd_get(x->cli, "/stacks/", x->stack, &record, &ignored) == 0 &&
        *js_str(record, "DataFrom") != '\0')
        escape_print_line(stdout,
                          "Those that --data-from has copied are the secrets of stack %s, and a "
                          "new stack %s would use them. To delete one, run: swarm secret rm NAME",
                          js_str(record, "DataFrom"), x->stack);
}

/* The Compose file does not name the volumes of its relative mounts, so they are easily forgotten. */
static void print_kept_volumes(const json_t *services)
{
    SW_CLEANUP(strv_fini) struct strv printed = { 0 };
    const json_t *service, *mount;
    size_t i, k;

    json_array_foreach(services, i, service)
    {
        json_array_foreach(js_get(service, "Spec.TaskTemplate.ContainerSpec.Mounts"), k, mount)
        {
            const json_t *path =
                json_object_get(js_get(mount, "VolumeOptions.Labels"), SW_LABEL_PROJECT_PATH);
            const char *name = js_str(mount, "Source");

            if (path == NULL || *name == '\0' || strv_has(&printed, name))
                continue;
            strv_add(&printed, name);
            escape_printf(stdout, "Keeping any data of %s in volume %s\n", js_text(path), name);
        }
    }
}

static int follow_leader(struct removal *x, const json_t *plan, bool awaits_tasks,
                         struct sw_err *err)
{
    if (stack_watch(x->cli, &(struct stack_watch){ .stack = x->stack,
                                                   .plan = plan,
                                                   .request = STACK_REMOVAL,
                                                   .awaits_tasks = awaits_tasks,
                                                   .waits = true,
                                                   .is_quiet = true }) != 0)
        return sw_err_set(err, SW_E_INTERNAL, "failed to remove some resources from stack: %s",
                          x->stack);
    return 0;
}

/* @plan: returned. Return: 0; 1 if the leader has no part in it, so the services are still there; < 0. */
static int ask_leader(struct removal *x, json_t *services, json_t **plan, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    const json_t *each;
    size_t i;
    int r;

    if (strcmp(x->cli->program, "docker") == 0)
        return 1;
    url_path(&url, "/stacks/", x->stack, "");
    r = stack_send(x->cli, "DELETE", sw_buf_str(&url), NULL, plan, err);
    /* There is no record or no such route, the cluster is mixed, or a proxy allows only Docker's routes. */
    if (r == SW_E_NOT_FOUND || r == SW_E_INVALID || r == SW_E_FORBIDDEN)
        return 1;
    if (r < 0)
        return r;
    natural_sort(services, "Spec.Name");
    json_array_foreach(services, i, each)
        printf("Removing service %s\n", js_str(each, "Spec.Name"));
    fflush(stdout);
    json_array_foreach(js_get(*plan, "Objects"), i, each) cmd_warnings(each);
    return follow_leader(x, *plan, false, err);
}

static int remove_stack(struct removal *x, bool wait, struct sw_err *err)
{
    const struct poll_options poll = {
        .client = x->client, .check = check_tasks, .arg = x, .interval_ms = RETRY_MS
    };
    json_auto_t *services = NULL;
    json_auto_t *networks = NULL;
    json_auto_t *secrets = NULL;
    json_auto_t *configs = NULL;
    json_auto_t *plan = NULL;
    int r;

    if (stack_list(x->cli, "/services", x->stack, &services, err) < 0 ||
        stack_list(x->cli, "/networks", x->stack, &networks, err) < 0 ||
        stack_list(x->cli, "/secrets", x->stack, &secrets, err) < 0 ||
        stack_list(x->cli, "/configs", x->stack, &configs, err) < 0)
        return err->code;
    x->failed = x->unavailable = false;
    print_kept_secrets(x, services);
    if (!x->with_volumes)
        print_kept_volumes(services);
    r = ask_leader(x, services, &plan, err);
    if (r < 0)
        return r;
    if (r > 0 && !x->is_confirmed &&
        json_array_size(services) + json_array_size(networks) + json_array_size(secrets) +
                json_array_size(configs) ==
            0) {
        if (x->with_volumes)
            return sw_err_set(err, SW_E_NOT_FOUND, "nothing found in stack: %s", x->stack);
        fprintf(stderr, "Nothing found in stack: %s\n", x->stack);
        return 0;
    }
    if (r > 0)
        remove_list(x, services, "/services/", "service", "Spec.Name");
    else
        delete_together(x, secrets, configs, networks);
    remove_list(x, secrets, "/secrets/", "secret", "Spec.Name");
    remove_list(x, configs, "/configs/", "config", "Spec.Name");
    remove_list(x, networks, "/networks/", "network", "Name");
    if (x->failed)
        return sw_err_set(err, SW_E_INTERNAL, "failed to remove some resources from stack: %s",
                          x->stack);
    if (!wait)
        return 0;
    return r == 0 ? follow_leader(x, plan, true, err) : poll_until(&poll, err);
}

static void print_volume(const char *verb, const json_t *copy)
{
    escape_print_line(stdout, "%s volume %s on %s", verb, js_str(copy, "Name"),
                      js_str(copy, "Node"));
    fflush(stdout);
}

static void remove_volume(struct removal *x, const json_t *copy)
{
    struct sw_err err;

    print_volume("Removing", copy);
    if (delete_path(x, js_str(copy, "Path"), &err) == 0)
        return;
    escape_printf(stderr, "failed to remove volume %s: %s\n", js_str(copy, "Name"), err.msg);
    x->failed = true;
}

/* The volumes are listed again, because another service may have begun to use one while the user was reading. */
static int remove_with_volumes(struct removal *x, bool force, struct sw_err *err)
{
    SW_CLEANUP(stack_volumes_fini) struct stack_volumes confirmed = { 0 };
    SW_CLEANUP(stack_volumes_fini) struct stack_volumes now = { 0 };
    json_auto_t *services = NULL;
    const json_t *copy;
    size_t i;

    if (stack_list(x->cli, "/services", x->stack, &services, err) < 0 ||
        stack_volumes_find(x->cli, x->stack, services, NULL, &confirmed, err) < 0)
        return err->code;
    /* A second attempt would lack the services, which show what is external. */
    if (all_nodes_report(confirmed.nodes) != 0)
        return sw_err_set(err, SW_E_CONFLICT,
                          "nothing was removed, because not every node has listed its volumes: "
                          "repeat the command later, or omit --volumes");
    x->is_confirmed = json_array_size(services) + json_array_size(confirmed.copies) > 0;
    if (x->is_confirmed && !stack_volumes_confirm(x->stack, &confirmed, force))
        return sw_err_set(err, SW_E_CANCELED, "nothing was removed");
    if (remove_stack(x, true, err) < 0 ||
        stack_volumes_find(x->cli, x->stack, services, &confirmed, &now, err) < 0)
        return err->code;
    json_array_foreach(now.copies, i, copy)
    {
        if (x->is_confirmed && stack_volumes_is_confirmed(&confirmed, x->stack, services, copy))
            remove_volume(x, copy);
        else
            print_volume("Keeping", copy);
    }
    if (all_nodes_report(now.nodes) != 0 || x->failed)
        return sw_err_set(err, SW_E_INTERNAL,
                          "stack %s may have volumes left: repeat the command later", x->stack);
    /* A node deletes the volume of a relative mount by itself if no task has written to it. */
    json_array_foreach(confirmed.copies, i, copy)
    {
        if (js_get(copy, "Kept") == NULL && stack_volumes_get(&now, copy) == NULL)
            print_volume("Removing", copy);
    }
    return 0;
}

int stack_run_rm(struct cli *cli, const struct args *args, struct sw_err *err)
{
    struct removal x = { .cli = cli, .with_volumes = args_bool(args, "volumes") };
    bool wait = args_set(args, "detach") && !args_bool(args, "detach");
    int status = 0;

    if (cli_client(cli, &x.client, err) < 0)
        return err->code;
    for (size_t i = 0; i < args->pos.n; i++) {
        x.stack = args->pos.v[i];
        if ((x.with_volumes ? remove_with_volumes(&x, args_bool(args, "force"), err)
                            : remove_stack(&x, wait, err)) < 0) {
            fflush(stdout);
            cli_report(cli, err);
            status = 1;
        }
    }
    return status;
}

/* SPDX-License-Identifier: Apache-2.0
 * forward.c - on a manager, passes a client's request for a task on another node to the manager
 * process. Local containers take precedence. If the manager knows no such task or cannot be asked,
 * the ordinary handler runs and replies that there is no such container. */
#include <string.h>

#include "agent/api/task/access.h"
#include "common/base/alloc.h"

#define SHORT_ID_CHARS    12
#define LOOKUP_MAX_BYTES  4096
#define TASK_NAME_CHARSET "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

struct lookup {
    struct http_request *req;
    const struct task_route *route;
};

static void forward(struct http_request *req, const struct agent_api *a, const char *task_id)
{
    const struct http_header task = { DOCKER_TASK_HEADER, task_id };
    struct http_proxy_options o = {
        .add = &task, .n_add = 1, .upgrade = strcmp(strrchr(http_path(req), '/'), "/start") == 0
    };
    struct sw_err err;

    if (api_manager(a, &o.to, &err))
        http_proxy(req, a->loop, &o);
    else
        http_reply_err(req, &err);
}

static void on_lookup_done(int status, const char *body, size_t len, const struct sw_err *err,
                           void *arg)
{
    SW_CLEANUP(sw_free_ptr) struct lookup *l = arg;
    json_auto_t *tasks = status == 200 ? json_loadb(body, len, 0, NULL) : NULL;
    const char *task_id = json_string_value(json_array_get(tasks, 0));

    (void)err;
    if (http_is_gone(l->req))
        http_abort(l->req);
    else if (task_id == NULL)
        l->route->local->handler(l->req, l->route->a);
    else if (json_array_size(tasks) > 1)
        http_reply_error(l->req, 400, "Multiple IDs found with provided prefix: %s",
                         http_arg(l->req, "id"));
    else
        forward(l->req, l->route->a, task_id);
}

/* Return: false if the lookup could not be started. */
static bool start_lookup(struct http_request *req, const struct task_route *route, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *target = sw_asprintf("/containers/%s/tasks", name);
    struct lookup *l = sw_calloc(1, sizeof(*l));
    struct http_daemon manager;
    struct sw_err ignored;

    if (api_manager(route->a, &manager, &ignored)) {
        *l = (struct lookup){ req, route };
        manager.is_coming = NULL; /* "No such container" must not wait for a manager to start */
        if (http_fetch(route->a->loop, &manager, target, LOOKUP_MAX_BYTES, on_lookup_done, l,
                       &ignored) == 0)
            return true;
    }
    sw_free(l);
    return false;
}

/* A shorter ID prefix is not looked up, so that a mistyped name such as "db" or "cafe" never selects
 * a container on another node. */
static bool may_name_task_container(const char *name)
{
    const size_t len = strlen(name);
    struct sw_id task;

    if (strspn(name, "0123456789abcdef") == len)
        return len >= SHORT_ID_CHARS && len <= CONTAINER_ID_CHARS;
    return strspn(name, TASK_NAME_CHARSET) == len && api_task_of_name(name, &task);
}

static bool is_local_container(const struct agent_api *a, const char *name)
{
    struct container_ref c;
    struct sw_err err;

    return api_container_find(a, name, &c, &err) != SW_E_NOT_FOUND;
}

static bool take_container_request(struct http_request *req, const struct task_route *route)
{
    const char *name = http_arg(req, "id");

    return may_name_task_container(name) && api_has_manager(route->a) &&
           !is_local_container(route->a, name) && start_lookup(req, route, name);
}

static bool take_exec_request(struct http_request *req, const struct agent_api *a)
{
    const char *id = http_arg(req, "id");
    char task_id[SW_ID_CHARS + 1];

    if (execs_container(a->execs, id) != NULL || !execs_task_of_id(id, task_id) ||
        !api_has_manager(a))
        return false;
    forward(req, a, task_id);
    return true;
}

void task_on_client_request(struct http_request *req, void *arg)
{
    const struct task_route *route = arg;

    if (route->for_exec ? !take_exec_request(req, route->a) : !take_container_request(req, route))
        route->local->handler(req, route->a);
}

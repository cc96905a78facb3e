/* SPDX-License-Identifier: Apache-2.0
 * forward.c - on a manager, passes a client's request for a task on another node to the manager
 * process. Local containers take precedence. If the manager knows no such task or cannot be asked,
 * the ordinary handler runs and replies that there is no such container. */
#include <stdio.h>
#include <string.h>

#include "agent/api/task/access.h"
#include "agent/cluster/member/member.h"
#include "common/base/alloc.h"

#define SHORT_ID_CHARS    12
#define LOOKUP_MAX_BYTES  4096
#define TASK_NAME_CHARSET "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define MANAGER_LOST_TEXT                                                                          \
    "lost the connection to this node's manager: the output may be incomplete, and the command "   \
    "may still be running"

struct lookup {
    struct http_request *req;
    const struct task_route *route;
};

/* ---- execs that lost their manager ----------------------------------------------------------- */

/* A client takes the end of an exec's stream for the end of its process, and asks for the exit code.
 * The manager refuses that inspect if the stream broke (manager/api/service/task_access.c), but only
 * the process that carried the stream knows that. So no later process may answer the first inspect. */
static void on_exec_closed(void *arg, const struct http_request *req, int64_t since_ns)
{
    struct closed_execs *all = arg;
    struct closed_exec *x = &all->v[all->next];

    (void)snprintf(x->id, sizeof(x->id), "%s", http_arg(req, "id"));
    x->started_ns = since_ns;
    all->next = (all->next + 1) % CLOSED_EXECS_MAX;
}

/* Return: when the stream began, if @req is the first inspect after its end; otherwise 0. */
static int64_t take_closed_exec(struct closed_execs *all, const struct http_request *req)
{
    const char *id = http_arg(req, "id");

    if (strcmp(http_method(req), "GET") != 0)
        return 0;
    for (size_t i = 0; i < CLOSED_EXECS_MAX; i++) {
        if (strcmp(all->v[i].id, id) == 0) {
            all->v[i].id[0] = '\0';
            return all->v[i].started_ns;
        }
    }
    return 0;
}

static bool refuse_next_manager(void *arg, struct sw_err *err)
{
    (void)arg;
    (void)sw_err_set(err, SW_E_UNAVAILABLE, MANAGER_LOST_TEXT);
    return false;
}

static bool has_manager_restarted(const struct agent_api *a, int64_t since_ns)
{
    struct member_facts f;

    member_facts(a->member, &f);
    return f.manager_spawned_ns > since_ns;
}

/* ---- passing a request on -------------------------------------------------------------------- */

static void forward(struct http_request *req, const struct agent_api *a, const char *task_id)
{
    const struct http_header task = { DOCKER_TASK_HEADER, task_id };
    const bool starts_exec = strcmp(strrchr(http_path(req), '/'), "/start") == 0;
    const int64_t stream_ns = take_closed_exec(a->closed_execs, req);
    struct http_proxy_options o = { .add = &task,
                                    .n_add = 1,
                                    .upgrade = starts_exec,
                                    .on_hijack_end = starts_exec ? on_exec_closed : NULL,
                                    .arg = a->closed_execs };
    struct sw_err err;

    if (!api_manager(a, &o.to, &err)) {
        http_reply_err(req, &err);
    } else if (stream_ns != 0 && has_manager_restarted(a, stream_ns)) {
        http_reply_error(req, 503, MANAGER_LOST_TEXT);
    } else {
        if (stream_ns != 0)
            o.to.is_coming = refuse_next_manager;
        http_proxy(req, a->loop, &o);
    }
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

/* SPDX-License-Identifier: Apache-2.0
 * serve.c - checks the requests that the leader sends for the containers of this node's tasks.
 *
 * The RPC layer has verified that the peer is a manager. Standalone containers belong to the node's
 * own users, so a manager is told that they do not exist. */
#include "agent/api/task/access.h"
#include "agent/container/policy.h"
#include "common/tunnel/tunnel.h"

static void note_one_off(void *arg, const struct worker_task *t)
{
    *(bool *)arg = t->assigned->one_off;
}

static bool is_for_task(const struct task_route *route, const char *id)
{
    const char *name = route->for_exec ? execs_container(route->a->execs, id) : id;
    struct container_ref c;
    struct sw_err ignored;
    bool is_allowed = !route->only_one_off;

    if (name == NULL || api_container_find(route->a, name, &c, &ignored) < 0 || c.standalone)
        return false;
    if (!is_allowed && route->a->worker != NULL)
        worker_visit_container(route->a->worker, c.id, note_one_off, &is_allowed);
    return is_allowed;
}

/* Only the creation of an exec has such a field. It is read exactly as that handler reads it. */
static bool asks_for_privileges(struct http_request *req, const struct task_route *route)
{
    json_auto_t *body = NULL;
    struct sw_err ignored;

    return route->local->body == HTTP_BODY_WHOLE &&
           http_body_json(req, true, &body, &ignored) == 0 &&
           docker_json_bool(body, "Privileged", false);
}

void task_on_manager_request(struct http_request *req, void *arg)
{
    const struct task_route *route = arg;
    const char *id = http_arg(req, "id");
    struct sw_err err;

    if (!is_for_task(route, id))
        http_reply_error(req, 404, "No such %s: %s",
                         route->for_exec ? "exec instance" : "container", id);
    else if (route->enters &&
             policy_check_exec(route->a->policy, asks_for_privileges(req, route), &err) < 0)
        http_reply_error(req, 403, "node %s: %s", route->a->hostname, err.msg);
    else
        route->local->handler(req, route->a);
}

void agent_api_on_task_stream(struct sw_rpc_stream *stream, void *arg)
{
    const struct agent_api *a = arg;

    tunnel_serve(stream, a->loop, a->task_router);
}

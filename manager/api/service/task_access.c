/* SPDX-License-Identifier: Apache-2.0
 * task_access.c - requests for the container of a task on another node: exec, cp, logs and others.
 *
 * swarmd first asks its manager which task a container name or ID refers to. That is answered from
 * the local view, so that "No such container" never depends on a quorum. It then sends the client's
 * request unchanged, with the task's ID in a header. A follower tunnels it to the leader, and the
 * leader to the task's node over that node's session. The node decides what it serves. */
#include "manager/api/service/task_access.h"

#include <stdio.h>
#include <string.h>

#include "common/tunnel/tunnel.h"
#include "manager/api/api_priv.h"
#include "manager/view/names.h"
#include "manager/view/predicates.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define ACCEPT_MS 10000

/* ---- finding the task of a container --------------------------------------------------------- */

/* swarmd has already looked among the containers of this node. */
static void add_if_remote(struct api_list *l, const struct view_task *t)
{
    const struct sw_id self = l->a->o.self(l->a->o.arg);

    if (t->node != NULL && t->node != view_node_by_id(l->a->view, self.b))
        api_list_add(l, json_string(t->o->id));
}

/* The name of a task's container ends with the task's ID. */
static int step_by_name(struct api_list *l, struct sw_err *err)
{
    const char *wanted = http_arg(l->req, "id");
    const struct view_task *t =
        view_as_task(view_by_id(l->a->view, VIEW_TASK, strrchr(wanted, '.') + 1));
    char name[API_TASK_NAME_MAX];

    (void)err;
    if (t == NULL)
        return API_LIST_END;
    task_name(t, name, sizeof(name));
    if (strcmp(name, wanted) == 0)
        add_if_remote(l, t);
    return API_LIST_END;
}

/* An index of container IDs would cost memory for every task, for a request that is rare. The search
 * goes on after the first match, because a compromised worker could report another node's container
 * ID as its own to receive the input that is meant for that container. */
static int step_by_id(struct api_list *l, struct sw_err *err)
{
    const char *prefix = http_arg(l->req, "id");
    const struct view_task *t = view_as_task(api_list_next(l, VIEW_TASK));

    (void)err;
    if (t == NULL || l->n_items == 2)
        return API_LIST_END;
    if (t->t->status != NULL && strncmp(t->t->status->container_id, prefix, strlen(prefix)) == 0)
        add_if_remote(l, t);
    return API_LIST_MORE;
}

/* Responds with an array of task IDs. It has two if the container ID is ambiguous. */
static void on_lookup(struct http_request *req, void *arg)
{
    static const struct api_list_ops by_name = { sizeof(struct api_list), NULL, step_by_name,
                                                 NULL };
    static const struct api_list_ops by_id = { sizeof(struct api_list), NULL, step_by_id, NULL };
    struct api *a = arg;
    const bool is_name = strchr(http_arg(req, "id"), '.') != NULL;
    struct api_list *l =
        api_await_state(a, req) ? api_list_new(a, req, is_name ? &by_name : &by_id) : NULL;

    if (l != NULL)
        api_list_start(l, is_name ? 1 : view_count(a->view, VIEW_TASK));
}

/* ---- execs that lost their connection -------------------------------------------------------- */

static bool is_for_exec(const struct http_request *req)
{
    return strncmp(http_path(req), "/exec/", 6) == 0;
}

/* A hijacked connection has no way to report an error, so the client takes its end for the end of
 * the process and asks for the exit code. The stock client would then exit with 0, for a process
 * that is still running or whose output it did not receive. That inspect is therefore refused. */
static void note_interrupted(struct api *a, const char *exec_id)
{
    struct interrupted_execs *x = &a->interrupted_execs;

    (void)snprintf(x->ids[x->next], sizeof(x->ids[0]), "%s", exec_id);
    x->next = (x->next + 1) % INTERRUPTED_EXECS_MAX;
}

static bool was_interrupted(const struct api *a, const char *exec_id)
{
    for (size_t i = 0; i < INTERRUPTED_EXECS_MAX; i++) {
        if (strcmp(a->interrupted_execs.ids[i], exec_id) == 0)
            return true;
    }
    return false;
}

/* ---- passing a request on -------------------------------------------------------------------- */

/* Return: NULL if the task does not exist or has no node. */
static const struct view_task *task_of(const struct api *a, const struct http_request *req)
{
    const char *id = http_header(req, DOCKER_TASK_HEADER);
    const struct view_task *t =
        id != NULL ? view_as_task(view_by_id(a->view, VIEW_TASK, id)) : NULL;

    return t != NULL && t->node != NULL ? t : NULL;
}

/* Return: the node that @req is for; NULL if it has been removed. */
static const struct view_node *node_of(const struct api *a, const struct http_request *req)
{
    const struct view_task *t = task_of(a, req);
    struct view_object *o = NULL;
    struct sw_err ignored;

    if (strncmp(http_path(req), "/nodes/", 7) != 0)
        return t != NULL ? t->node : NULL;
    return api_find_node(a->view, http_arg(req, "id"), false, &o, &ignored) == 0 ? view_as_node(o)
                                                                                 : NULL;
}

/* @peer: "the leader" or "node NAME". */
static void report_failure(struct api *a, struct http_request *req, enum tunnel_progress progress,
                           const char *peer, const struct sw_err *err)
{
    if (progress == TUNNEL_RESPONDING) {
        if (is_for_exec(req))
            note_interrupted(a, http_arg(req, "id"));
        http_abort(req);
    } else if (progress == TUNNEL_NO_RESPONSE) {
        http_reply_error(req, 503,
                         "lost the connection to %s; the request may have been carried out: %s",
                         peer, err->msg);
    } else if (err->code == SW_E_NO_LEADER) {
        api_put_off(a, req, err);
    } else {
        http_reply_error(req, 503, "cannot reach %s: %s", peer, err->msg);
    }
}

static void on_leader_failed(void *arg, struct http_request *req, enum tunnel_progress progress,
                             const struct sw_err *err)
{
    report_failure(arg, req, progress, "the leader", err);
}

static void on_node_failed(void *arg, struct http_request *req, enum tunnel_progress progress,
                           const struct sw_err *err)
{
    const struct view_node *n = node_of(arg, req);
    char peer[128] = "the node";
    struct sw_err cause = *err;

    if (n != NULL)
        (void)snprintf(peer, sizeof(peer), "node %s", api_node_name(n));
    if (cause.code == SW_E_NO_LEADER) /* a node cannot make the leader repeat a request */
        cause.code = SW_E_UNAVAILABLE;
    report_failure(arg, req, progress, peer, &cause);
}

static void send_on(struct api *a, struct http_request *req, struct sw_rpc_conn *conn,
                    bool to_leader)
{
    /* Credentials in other headers must not reach a worker. */
    static const char *const headers[] = { DOCKER_TASK_HEADER, DOCKER_AUTHOR_HEADER,
                                           "Connection",       "Content-Type",
                                           "Upgrade",          NULL };
    const struct tunnel_options o = { .loop = a->o.loop,
                                      .conn = conn,
                                      .method = SWARM__V1__METHOD__METHOD_TASK_API,
                                      .headers = headers,
                                      .accept_ms = ACCEPT_MS,
                                      .failed = to_leader ? on_leader_failed : on_node_failed,
                                      .arg = a };

    tunnel_request(req, &o);
}

static void send_to_leader(struct api *a, struct http_request *req)
{
    struct sw_rpc_conn *conn = NULL;
    struct sw_err err;

    if (a->o.has_leader(a->o.arg))
        conn = a->o.leader_conn(a->o.arg, &err);
    else
        (void)sw_err_set(&err, SW_E_NO_LEADER, "%s", API_NO_LEADER_TEXT);
    if (conn != NULL)
        send_on(a, req, conn, true);
    else
        api_put_off(a, req, &err);
}

static void send_to_node(struct api *a, struct http_request *req, const struct view_node *n)
{
    struct sw_rpc_conn *conn = node_conn(a->o.conns, n->o->key);
    struct sw_err err;

    if (conn != NULL) {
        send_on(a, req, conn, false);
    } else if (node_is_down(n->n)) {
        http_reply_error(req, 503, "cannot reach node %s: it is down", api_node_name(n));
    } else if (node_is_disconnected(n->n)) {
        http_reply_error(req, 503, "cannot reach node %s: it is disconnected", api_node_name(n));
    } else { /* after an election, the nodes need a moment to reconnect */
        (void)sw_err_set(&err, SW_E_UNAVAILABLE,
                         "cannot reach node %s: it is not connected to the leader",
                         api_node_name(n));
        api_put_off(a, req, &err);
    }
}

void api_tunnel_to_node(struct api *a, struct http_request *req, const struct view_node *n)
{
    if (a->o.is_leader(a->o.arg))
        send_to_node(a, req, n);
    else
        send_to_leader(a, req);
}

/* No read barrier is needed: a task never moves to another node. */
static void on_request(struct http_request *req, void *arg)
{
    struct api *a = arg;
    const struct view_task *t = task_of(a, req);

    if (!api_await_state(a, req))
        return;
    if (t == NULL)
        http_reply_error(req, 404, "No such %s: %s",
                         is_for_exec(req) ? "exec instance" : "container", http_arg(req, "id"));
    else
        api_tunnel_to_node(a, req, t->node);
}

static void on_exec_inspect(struct http_request *req, void *arg)
{
    if (was_interrupted(arg, http_arg(req, "id")))
        http_reply_error(req, 502,
                         "lost the connection to the task's node: the output is incomplete, and "
                         "the command may still be running");
    else
        on_request(req, arg);
}

const struct http_route api_task_access_routes[] = {
    { "GET", "/containers/{id}/tasks", on_lookup, HTTP_BODY_WHOLE, 0 },
    { "PUT", "/containers/{id}/archive", on_request, HTTP_BODY_STREAM, 0 },
    { "*", "/containers/{id}/{action}", on_request, HTTP_BODY_WHOLE, 0 },
    { "GET", "/exec/{id}/json", on_exec_inspect, HTTP_BODY_WHOLE, 0 },
    { "*", "/exec/{id}/{action}", on_request, HTTP_BODY_WHOLE, 0 },
    {},
};

/* SPDX-License-Identifier: Apache-2.0
 * audit.c - GET /audit: the newest lines of this node's audit log. Docker has no such route. */

#include <stdio.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/audit/audit.h"
#include "common/http/logs.h"

#define TAIL_DEFAULT 100
#define TAIL_MAX     10000

static void on_read(void *arg, struct sw_buf *json, const struct sw_err *err)
{
    size_t len = json->len;

    if (err != NULL)
        http_reply_err(arg, err);
    else
        http_reply_owned(arg, 200, "application/json", sw_buf_steal(json), len);
}

static int read_query(const struct http_request *req, struct audit_query *q, struct sw_err *err)
{
    int64_t tail;

    if (docker_query_time(req, "since", &q->since_ns, err) < 0 ||
        docker_query_time(req, "until", &q->until_ns, err) < 0)
        return err->code;
    if (http_query_int(req, "tail", TAIL_DEFAULT, &tail, err) < 0 || tail < 1 || tail > TAIL_MAX)
        return sw_err_set(err, SW_E_INVALID, "tail must be a number between 1 and %d", TAIL_MAX);
    q->max_lines = (size_t)tail;
    return 0;
}

static void on_audit(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct audit_query q;
    struct sw_err err;

    if (read_query(req, &q, &err) < 0 || audit_read(a->audit, &q, on_read, req, &err) < 0)
        http_reply_err(req, &err);
}

static const struct http_route routes[] = {
    { "GET", "/audit", on_audit, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_audit = { routes, SW_ARRAY_LEN(routes) };

/* The name is looked up before the handler runs, which may remove or rename the container. */
static bool find_container_name(void *arg, const struct http_request *req, char *out, size_t size)
{
    const struct agent_api *a = arg;
    const char *id = http_arg(req, "id");
    struct container_ref c;
    struct sw_err ignored;

    if (id != NULL && strncmp(http_path(req), "/exec/", strlen("/exec/")) == 0)
        id = execs_container(a->execs, id);
    else if (strncmp(http_path(req), "/containers/", strlen("/containers/")) != 0)
        return false;
    if (id == NULL || api_container_find(a, id, &c, &ignored) < 0)
        return false;
    return (size_t)snprintf(out, size, "%s", c.name + 1) < size;
}

void api_audit_watch(struct agent_api *a)
{
    if (a->audit == NULL)
        return;
    audit_resolve_names(a->audit, find_container_name, a);
    audit_watch_clients(a->audit, a->router);
    audit_watch_managers(a->audit, a->task_router);
}

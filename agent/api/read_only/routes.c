/* SPDX-License-Identifier: Apache-2.0
 * routes.c - the routes of the read-only API. */
#include "agent/api/read_only/read_only.h"
#include "agent/cluster/member/member.h"

#define BODY_MAX_BYTES 1024 /* no route uses a body */

static void on_ordinary(struct http_request *req, void *arg)
{
    api_table_find(&api_system, "GET", http_path(req))->handler(req, arg);
}

/* Clients use it to find the ID of their own node. */
static void on_info(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct member_facts f;
    const char *state;

    member_facts(a->member, &f);
    state = f.belongs ? "active" : "inactive";
    http_reply_json(req, 200,
                    json_pack("{s:s, s:s, s:s, s:s, s:{s:s, s:s, s:s, s:b}}", "ID", a->id, "Name",
                              a->hostname, "ServerVersion", api_engine_version(a, req), "OSType",
                              "linux", "Swarm", "NodeID", f.id, "NodeAddr", f.host,
                              "LocalNodeState", f.locked ? "locked" : state, "ControlAvailable",
                              f.manager));
}

static void on_other(struct http_request *req, void *arg)
{
    (void)arg;
    http_reply_error(req, 403,
                     "this connection is read-only: it serves only lists, inspects and events of "
                     "stacks, services, tasks, nodes and networks, and the list of problems");
}

static const struct http_route routes[] = {
    { "GET", "/_ping", on_ordinary, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/version", on_ordinary, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/info", on_info, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/events", read_only_on_events, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/services", read_only_forward, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/services/{id}", read_only_forward, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/tasks", read_only_forward, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/tasks/{id}", read_only_forward, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/status", read_only_forward, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/nodes", read_only_forward, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/nodes/{id}", read_only_forward, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/networks", read_only_forward, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/networks/{id}", read_only_forward, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/stacks", read_only_forward, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/stacks/{name}", read_only_forward, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/stacks/folders/{digest}", read_only_forward, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "GET", "/problems", read_only_forward, HTTP_BODY_WHOLE, BODY_MAX_BYTES },
    { "*", "/{rest:.*}", on_other, HTTP_BODY_STREAM, 0 },
};

int read_only_init(struct agent_api *a, const struct http_router_options *o, struct sw_err *err)
{
    static const struct http_route events = { "GET", "/events", read_only_forward, HTTP_BODY_WHOLE,
                                              0 };

    if (http_router_new(&a->read_only_router, o, err) < 0 ||
        http_router_add(a->read_only_router, routes, SW_ARRAY_LEN(routes), a, err) < 0 ||
        http_router_new(&a->leader_events_router, o, err) < 0)
        return err->code;
    return http_router_add(a->leader_events_router, &events, 1, a, err);
}

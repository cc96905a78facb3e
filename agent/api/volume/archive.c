/* SPDX-License-Identifier: Apache-2.0
 * archive.c - the routes of export and import, for this node's clients and for the leader,
 * and the leader's routes to inspect and remove a volume. */
#include "agent/api/volume/archive.h"

#include "agent/api/volume/volumes.h"
#include "agent/container/policy.h"
#include "common/rules/service/project_files.h"

static void run_if_allowed(struct http_request *req, struct agent_api *a, http_handler *handler)
{
    struct sw_err err;

    if (policy_check_volume_transfer(a->policy, &err) < 0)
        http_reply_error(req, 403, "node %s: %s", a->hostname, err.msg);
    else
        handler(req, a);
}

static void on_leader_export(struct http_request *req, void *arg)
{
    run_if_allowed(req, arg, volume_on_export);
}

static void on_leader_import(struct http_request *req, void *arg)
{
    run_if_allowed(req, arg, volume_on_import);
}

/* The driver options may contain a password. */
static void on_leader_inspect(struct http_request *req, void *arg)
{
    run_if_allowed(req, arg, volume_on_inspect);
}

static void on_leader_delete(struct http_request *req, void *arg)
{
    run_if_allowed(req, arg, volume_on_delete);
}

static void on_leader_check_project(struct http_request *req, void *arg)
{
    run_if_allowed(req, arg, volume_on_check_project);
}

static void on_leader_permit_replacing(struct http_request *req, void *arg)
{
    run_if_allowed(req, arg, volume_on_permit_replacing);
}

int volume_archive_add_routes(struct agent_api *a, struct sw_err *err)
{
    static const struct http_route from_clients[] = {
        { "POST", "/volumes/{name}/export", volume_on_export, HTTP_BODY_WHOLE, 0 },
        { "POST", "/volumes/{name}/import", volume_on_import, HTTP_BODY_STREAM, 0 },
    };
    static const struct http_route from_leader[] = {
        { "GET", "/nodes/{id}/volumes/{name}", on_leader_inspect, HTTP_BODY_WHOLE, 0 },
        { "DELETE", "/nodes/{id}/volumes/{name}", on_leader_delete, HTTP_BODY_WHOLE, 0 },
        { "POST", "/nodes/{id}/volumes/{name}/export", on_leader_export, HTTP_BODY_WHOLE, 0 },
        { "POST", "/nodes/{id}/volumes/{name}/import", on_leader_import, HTTP_BODY_STREAM, 0 },
        { "POST", "/nodes/{id}/volumes/{name}/check-project", on_leader_check_project,
          HTTP_BODY_WHOLE, SW_PROJECT_BYTES_MAX },
        { "POST", "/nodes/{id}/volumes/{name}/permit-replacing", on_leader_permit_replacing,
          HTTP_BODY_WHOLE, 0 },
    };

    if (http_router_add(a->router, from_clients, SW_ARRAY_LEN(from_clients), a, err) < 0)
        return err->code;
    return http_router_add(a->task_router, from_leader, SW_ARRAY_LEN(from_leader), a, err);
}

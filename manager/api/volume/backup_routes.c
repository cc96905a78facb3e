/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/volume/backup_routes.h"

#include "common/base/macro.h"
#include "manager/api/api_priv.h"
#include "manager/view/level.h"

static void on_node_request(struct http_request *req, void *arg)
{
    struct api *a = arg;
    struct view_object *o;
    struct sw_err err;

    /* A follower that has just restarted knows no nodes yet, and a 404 would end a restore. */
    if (!a->o.is_leader(a->o.arg))
        api_tunnel_to_node(a, req, NULL);
    else if (api_find_node(a->view, http_arg(req, "id"), false, &o, &err) < 0)
        http_reply_err(req, &err);
    else if (view_as_node(o)->n->description != NULL &&
             level_of_node(o->msg) < SW_LEVEL_AVAILABILITY)
        http_reply_error(req, 501, "node %s must be upgraded to back up or restore its volumes",
                         api_node_name(view_as_node(o)));
    else
        api_tunnel_to_node(a, req, view_as_node(o));
}

const struct http_route api_volume_backup_routes[] = {
    { "GET", "/nodes/{id}/files", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/hooks", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/volumes/{name}/install", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "GET", "/nodes/{id}/captures/plan", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/captures", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/captures/{capture}/volumes/{name}/export", on_node_request,
      HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/captures/{capture}/confirm", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/nodes/{id}/captures/{capture}", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/restores/{restore}/room", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/volumes/{name}/stage", on_node_request, HTTP_BODY_STREAM, 0 },
    { "GET", "/nodes/{id}/restores/{restore}", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/restores/{restore}/commit", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/nodes/{id}/restores/{restore}", on_node_request, HTTP_BODY_WHOLE, 0 },
};
const size_t api_volume_backup_routes_n = SW_ARRAY_LEN(api_volume_backup_routes);

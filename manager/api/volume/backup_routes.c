/* SPDX-License-Identifier: Apache-2.0
 * backup_routes.c - pass the requests for captures and restores of volumes to their node (agent/api/backup). */

#include "common/rules/service/backup.h"
#include "manager/api/api_priv.h"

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
    else
        api_tunnel_to_node(a, req, view_as_node(o));
}

/* Only managers can set a node's labels, unlike its engine labels. */
static bool may_have_key(const struct view_node *n)
{
    return sw_backup_is_direct(view_label(n->n->spec->annotations, SW_LABEL_BACKUP_DIRECT),
                               n->n->role == SWARM__V1__NODE_ROLE__MANAGER);
}

/* The body has the key of the repository. */
static void on_request_with_key(struct http_request *req, void *arg)
{
    struct api *a = arg;
    struct view_object *o;
    struct sw_err err;

    if (a->o.is_leader(a->o.arg) &&
        api_find_node(a->view, http_arg(req, "id"), false, &o, &err) == 0 &&
        !may_have_key(view_as_node(o)))
        http_reply_error(req, 403, "node %s needs the label %s=true",
                         api_node_name(view_as_node(o)), SW_LABEL_BACKUP_DIRECT);
    else
        on_node_request(req, arg);
}

const struct http_route api_volume_backup_routes[] = {
    { "GET", "/nodes/{id}/files", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/hooks", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/volumes/{name}/install", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "GET", "/nodes/{id}/captures/plan", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/captures", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/captures/{capture}/volumes/{name}/export", on_node_request,
      HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/captures/{capture}/volumes/{name}/send", api_on_send_capture,
      HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/captures/{capture}/confirm", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/nodes/{id}/captures/{capture}", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/volumes/{name}/check-archive", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/restores/{restore}/room", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/volumes/{name}/stage", on_node_request, HTTP_BODY_STREAM, 0 },
    { "POST", "/nodes/{id}/volumes/{name}/download", on_request_with_key, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/repository/save", on_request_with_key, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/repository/probe", on_request_with_key, HTTP_BODY_WHOLE, 0 },
    { "GET", "/nodes/{id}/restores/{restore}", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/restores/{restore}/commit", on_node_request, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/nodes/{id}/restores/{restore}", on_node_request, HTTP_BODY_WHOLE, 0 },
    {},
};

/* SPDX-License-Identifier: Apache-2.0
 * address_routes.c - /addresses, an extension: floating addresses. */
#include "common/base/time.h"
#include "common/http/object_name.h"
#include "common/json/member.h"
#include "manager/api/commit.h"
#include "manager/service/address/request.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/holds.h"
#include "proto/pb.h"

/* Return: NULL if the node was removed, which jansson's setters ignore. */
static json_t *node_json(const struct view *v, uint64_t key, const char *error)
{
    const struct view_node *n = view_node(v, key);

    return n != NULL ? json_pack("{s:s,s:s,s:s*}", "NodeID", n->o->id, "Hostname",
                                 node_hostname(n->n), "Error", error)
                     : NULL;
}

static const char *state_of(const struct view *v, const Swarm__V1__Resource *r)
{
    const Swarm__V1__FloatingAddress *a = address_record(v, r);

    if (holds_covers(v, HOLD_ADDRESSES, r->meta->key))
        return "held";
    if (a->holder == 0 || a->occupant[0] != '\0')
        return "failed";
    return a->confirmed ? "active" : "pending";
}

static json_t *address_json(const struct view *v, const Swarm__V1__Resource *r)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf problem = SW_BUF_INIT;
    const Swarm__V1__FloatingAddress *a = address_record(v, r);
    json_t *j = json_pack("{s:s,s:s,s:s,s:s,s:o?,s:o,s:[],s:[]}", "Address", r->name, "State",
                          state_of(v, r), "Hook", a->hook, "Interface", a->interface, "Holder",
                          node_json(v, a->holder, NULL), "Constraints",
                          codec_strings(a->n_constraints, a->constraints), "Standbys", "Failures");

    for (size_t i = 0; i < a->n_standbys; i++)
        (void)json_array_append_new(json_object_get(j, "Standbys"),
                                    node_json(v, a->standbys[i], NULL));
    for (size_t i = 0; i < a->n_failures; i++)
        (void)json_array_append_new(json_object_get(j, "Failures"),
                                    node_json(v, a->failures[i]->node, a->failures[i]->message));
    if (address_problem(v, r, &problem) > SW_MAX(sw_now_ns(), view_time(v)))
        sw_buf_clear(&problem);
    (void)json_object_set_new(j, "Problem", json_string(sw_buf_str(&problem)));
    api_set_time(j, "CreatedAt", r->meta->created_ns);
    api_set_time(j, "UpdatedAt", r->meta->updated_ns);
    return j;
}

static void list(struct http_request *req, void *arg)
{
    struct api *a = arg;
    json_t *all;

    if (!api_enter_reading(a, req))
        return;
    all = json_array();
    resource_each(r, a->view, RESOURCE_FLOATING_ADDRESS)
    {
        (void)json_array_append_new(all, address_json(a->view, r));
    }
    http_reply_json(req, 200, all);
}

static void inspect(struct http_request *req, void *arg)
{
    const Swarm__V1__Resource *r = NULL;
    struct api *a = arg;
    struct sw_err err;

    if (!api_enter_reading(a, req))
        return;
    if (address_find(a->view, http_arg(req, "address"), &r, &err) < 0)
        http_reply_err(req, &err);
    else
        http_reply_json(req, 200, address_json(a->view, r));
}

static int make_address(const struct api_change *c, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__FloatingAddress *a = pb_new(&swarm__v1__floating_address__descriptor);
    SW_CLEANUP(sw_strs_fini) struct sw_strs constraints = { 0 };

    http_set_object_name(c->req, docker_json_text(c->body, "Address"));
    if (docker_json_check(c->body, "Hook", JSON_STRING, "Hook", err) < 0 ||
        docker_json_check(c->body, "Interface", JSON_STRING, "Interface", err) < 0 ||
        api_read_strings(c->body, "Constraints", &constraints, err) < 0)
        return err->code;
    for (size_t i = 0; i < constraints.n; i++)
        pb_add(&a->n_constraints, &a->constraints, sw_strdup(constraints.v[i]));
    pb_set_string(&a->hook, docker_json_text(c->body, "Hook"));
    pb_set_string(&a->interface, docker_json_text(c->body, "Interface"));
    return address_add(c->view, docker_json_text(c->body, "Address"), a, sw_now_ns(), c->txn, err);
}

static int make_move(const struct api_change *c, struct sw_err *err)
{
    struct view_object *node;

    if (docker_json_text(c->body, "Node")[0] == '\0')
        return sw_err_set(err, SW_E_INVALID, "Node must be the name or ID of a node");
    if (api_find_node(c->view, docker_json_text(c->body, "Node"), true, &node, err) < 0)
        return err->code;
    return address_move(c->view, http_arg(c->req, "address"), view_as_node(node), sw_now_ns(),
                        c->txn, err);
}

static int make_removal(const struct api_change *c, struct sw_err *err)
{
    const Swarm__V1__Resource *r = NULL;

    if (address_find(c->view, http_arg(c->req, "address"), &r, err) < 0)
        return err->code;
    resource_delete(c->txn, r);
    return 0;
}

static void create(struct http_request *req, void *arg)
{
    api_commit(arg, req,
               (const char *const[]){ "Address", "Constraints", "Hook", "Interface", NULL },
               make_address);
}

static void move(struct http_request *req, void *arg)
{
    api_commit(arg, req, (const char *const[]){ "Node", NULL }, make_move);
}

static void remove_address(struct http_request *req, void *arg)
{
    api_commit(arg, req, NULL, make_removal);
}

const struct http_route api_address_routes[] = {
    { "GET", "/addresses", list, HTTP_BODY_WHOLE, 0 },
    { "POST", "/addresses/create", create, HTTP_BODY_WHOLE, 0 },
    { "GET", "/addresses/{address}", inspect, HTTP_BODY_WHOLE, 0 },
    { "POST", "/addresses/{address}/move", move, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/addresses/{address}", remove_address, HTTP_BODY_WHOLE, 0 },
    {},
};

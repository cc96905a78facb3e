/* SPDX-License-Identifier: Apache-2.0
 * connect.c - POST /networks/{id}/connect and /disconnect, for standalone containers. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/create/priv.h"
#include "agent/cluster/member/member.h"
#include "agent/container/spec/spec.h"
#include "agent/container/standalone.h"
#include "agent/net/local.h"
#include "common/base/alloc.h"
#include "common/http/object_name.h"
#include "common/rules/predefined.h"
#include "proto/pb.h"

/* Return: the length of the longest prefix of @t's ID that is the name of another network, or 0. */
static size_t shadowed_len(const struct net *net, const Swarm__V1__NetworkTable *t)
{
    char prefix[65];

    (void)snprintf(prefix, sizeof(prefix), "%s", t->id);
    for (size_t len = strlen(prefix); len > 0; len--) {
        const Swarm__V1__NetworkTable *other;

        prefix[len] = '\0';
        other = net_table_find(net, prefix);
        if (other != NULL && other != t && strcmp(other->name, prefix) == 0)
            return len;
    }
    return 0;
}

/* Return: 0; SW_E_NOT_FOUND. */
static int find_network(const struct agent_api *n, const char *name, struct ctr_network *out,
                        struct sw_err *err)
{
    const struct sw_predefined *p = sw_predefined_find(name);
    const Swarm__V1__NetworkTable *t = p == NULL ? net_table_find(n->net, name) : NULL;
    struct member_facts f;

    member_facts(n->member, &f);

    if (p != NULL)
        *out = (struct ctr_network){ p->name, p->id, p->driver, 0 };
    else if (t != NULL)
        *out =
            (struct ctr_network){ t->name, t->id, t->local != NULL ? t->local->driver : "overlay",
                                  shadowed_len(n->net, t) };
    else if (f.belongs)
        /* the managers decide whether it exists */
        *out = (struct ctr_network){ name, name, "overlay", 0 };
    else
        return sw_err_set(err, SW_E_NOT_FOUND, "network %s not found", name);
    return 0;
}

/* The modes host, none and container:NAME exclude all other networks. */
static int check_exclusive_mode(const struct ctr_info *i, const struct ctr_network *net,
                                struct sw_err *err)
{
    Swarm__V1__NetworkAttachment__Kind kind = spec_network(i->spec);

    if (i->spec->options != NULL && i->spec->options->network_of[0] != '\0')
        return sw_err_set(err, SW_E_INVALID,
                          "container sharing network namespace with another container or host "
                          "cannot be connected to any other network");
    if (kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST || strcmp(net->name, "host") == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "container cannot be disconnected from host network or connected to host "
                          "network");
    if (kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__NONE || strcmp(net->name, "none") == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "container cannot be connected to multiple networks with one of the "
                          "networks in private (none) mode");
    return 0;
}

static int connect_container(struct http_request *req, const struct agent_api *n,
                             const json_t *body, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkAttachment *at = NULL;
    struct ctr_network net;
    struct standalone *p;
    struct ctr *b;
    struct ctr_info i;
    int r;

    if (find_network(n, http_arg(req, "id"), &net, err) < 0 ||
        (p = api_standalone_find(n, docker_json_text(body, "Container"), err)) == NULL)
        return err->code;
    b = standalone_ctr(p);
    ctr_get_info(b, &i);
    http_set_object_name(req, i.spec->name);
    r = check_exclusive_mode(&i, &net, err);
    if (r == 0 && i.stage == CTR_RUNNING && ctr_is_connected(i.spec, &net))
        r = sw_err_set(err, SW_E_FORBIDDEN, "endpoint with name %s already exists in network %s",
                       i.spec->name, net.name);
    if (r == 0)
        r = create_endpoint(&at, net.name, docker_json_get(body, "EndpointConfig"), err);
    if (r == 0)
        r = create_check_endpoint(n, at, err);
    if (r == 0)
        ctr_connect(b, &net, sw_steal(at), api_reply_ok, req);
    return r;
}

static int disconnect_container(struct http_request *req, const struct agent_api *n,
                                const json_t *body, struct sw_err *err)
{
    const char *network = http_arg(req, "id");
    struct ctr_network net;
    struct standalone *p;
    struct ctr *b;
    struct ctr_info i;

    p = api_standalone_find(n, docker_json_text(body, "Container"), err);
    if (p == NULL)
        return err->code;
    b = standalone_ctr(p);
    ctr_get_info(b, &i);
    http_set_object_name(req, i.spec->name);
    if (find_network(n, network, &net, err) < 0) {
        /* A stopped container may still name a network that has been removed. */
        net = (struct ctr_network){ network, network, "", 0 };
        if (!ctr_is_connected(i.spec, &net))
            return err->code;
    }
    if (spec_network(i.spec) == SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST &&
        strcmp(net.name, "host") == 0)
        return check_exclusive_mode(&i, &net, err);
    if (!ctr_is_connected(i.spec, &net))
        return sw_err_set(err, SW_E_INTERNAL, "container %s is not connected to %snetwork %s", i.id,
                          i.stage == CTR_RUNNING ? "" : "the ", net.name);
    ctr_disconnect(b, &net, api_reply_ok, req);
    return 0;
}

static void serve(struct http_request *req, const struct agent_api *n,
                  int (*it)(struct http_request *req, const struct agent_api *n, const json_t *body,
                            struct sw_err *err))
{
    json_auto_t *body = NULL;
    struct sw_err err;

    if (http_body_json(req, false, &body, &err) < 0 || it(req, n, body, &err) < 0)
        http_reply_err(req, &err);
}

static void on_connect(struct http_request *req, void *arg)
{
    serve(req, arg, connect_container);
}

static void on_disconnect(struct http_request *req, void *arg)
{
    serve(req, arg, disconnect_container);
}

static const struct http_route routes[] = {
    { "POST", "/networks/{id}/connect", on_connect, HTTP_BODY_WHOLE, 0 },
    { "POST", "/networks/{id}/disconnect", on_disconnect, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_network_connect = { routes, SW_ARRAY_LEN(routes) };

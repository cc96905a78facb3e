/* SPDX-License-Identifier: Apache-2.0
 * node_ping.c - POST /nodes/{id}/ping: asks a node, over its session, to probe its data paths. */

#include "common/base/alloc.h"
#include "common/io/hostport.h"
#include "manager/api/api_priv.h"
#include "manager/view/predicates.h"
#include "swarm/v1/dispatcher.pb-c.h"
#include "swarm/v1/paths.pb-c.h"

#define DEADLINE_MS 15000
#define PEERS_MAX   64u /* that a request may name */

struct ping {
    struct api *a;
    struct http_request *req;
    struct node_request request;
};

static const char *kind_text(Swarm__V1__PeerPath__Kind kind)
{
    static const char *const texts[] = { "unknown",     "direct",     "relayed",
                                         "unreachable", "not probed", "no key" };

    return (size_t)kind < SW_ARRAY_LEN(texts) ? texts[kind] : texts[0];
}

static json_t *path_json(const struct view *v, const Swarm__V1__PeerPath *p)
{
    const struct view_node *peer = view_node(v, p->node), *relay = view_node(v, p->relay);
    struct sw_hostport checked;
    struct sw_err ignored;
    bool valid = sw_hostport_parse(p->addr, 0, &checked, &ignored) == 0 &&
                 sw_ip_parse(checked.host, &(struct sw_ip){ 0 }); /* a worker chose the text */

    return json_pack("{s:s,s:o*,s:s,s:s,s:s,s:o*,s:I,s:I,s:I,s:I}", "NodeID",
                     peer != NULL ? peer->o->id : "", "Hostname",
                     json_string(node_hostname(view_node_msg(peer))), "Path", kind_text(p->kind),
                     "Addr", valid ? p->addr : "", "RelayID", relay != NULL ? relay->o->id : "",
                     "RelayHostname", json_string(node_hostname(view_node_msg(relay))), "Sent",
                     (json_int_t)p->sent, "Received", (json_int_t)SW_MIN(p->received, p->sent),
                     "RTT", (json_int_t)p->rtt_us * 1000, "MTU", (json_int_t)p->mtu);
}

static void on_report(void *arg, const void *reply, const struct sw_err *failed)
{
    const Swarm__V1__PathsReport *report = reply;
    SW_CLEANUP(sw_free_ptr) struct ping *p = arg;
    json_t *paths;

    if (failed != NULL) {
        struct sw_err err = *failed;

        (void)sw_err_wrap(&err, "the node cannot probe its paths");
        http_reply_err(p->req, &err);
        return;
    }
    paths = json_array();
    for (size_t i = 0; i < report->n_paths && i < view_count(p->a->view, VIEW_NODE); i++)
        (void)json_array_append_new(paths, path_json(p->a->view, report->paths[i]));
    http_reply_json(p->req, 200,
                    json_pack("{s:o,s:I}", "Paths", paths, "Omitted", (json_int_t)report->omitted));
}

static void on_client_gone(struct http_request *req, void *arg)
{
    struct ping *p = arg;

    node_request_cancel(&p->request);
    http_abort(req);
    sw_free(p);
}

static int read_peers(const struct api *a, const struct http_request *req,
                      Swarm__V1__PathsRequest *m, struct sw_err *err)
{
    const char *name;

    for (; (name = http_query_nth(req, "peer", m->n_nodes)) != NULL; m->n_nodes++) {
        struct view_object *o;

        if (m->n_nodes == PEERS_MAX)
            return sw_err_set(err, SW_E_INVALID, "at most %u peers can be named", PEERS_MAX);
        if (api_find_node(a->view, name, false, &o, err) < 0)
            return err->code;
        m->nodes[m->n_nodes] = o->key;
    }
    return 0;
}

static int start(struct api *a, struct http_request *req, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct ping *p = sw_calloc(1, sizeof(*p));
    Swarm__V1__PathsRequest m = SWARM__V1__PATHS_REQUEST__INIT;
    struct node_request_options request = { .conns = a->o.conns,
                                            .method = SWARM__V1__METHOD__METHOD_PING_PEERS,
                                            .deadline_ms = DEADLINE_MS,
                                            .message = &m,
                                            .reply_type = &swarm__v1__paths_report__descriptor,
                                            .done = on_report,
                                            .arg = p };
    uint64_t peers[PEERS_MAX];
    struct view_object *o;

    m.nodes = peers;
    if (api_find_node(a->view, http_arg(req, "id"), false, &o, err) < 0 ||
        read_peers(a, req, &m, err) < 0)
        return err->code;
    for (size_t i = 0; i < m.n_nodes; i++)
        if (peers[i] == o->key)
            return sw_err_set(err, SW_E_INVALID, "node %s cannot be its own peer",
                              api_node_name(view_as_node(o)));
    if (node_conn(a->o.conns, o->key) == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "node %s is not connected to the leader",
                          api_node_name(view_as_node(o)));
    p->a = a;
    p->req = req;
    request.node = o->key;
    node_request_start(&p->request, &request);
    http_on_close(req, on_client_gone, sw_steal(p));
    return 0;
}

void api_on_node_ping(struct http_request *req, void *arg)
{
    struct sw_err err;

    if (api_enter(arg, req) && start(arg, req, &err) < 0)
        http_reply_err(req, &err);
}

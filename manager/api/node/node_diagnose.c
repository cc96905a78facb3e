/* SPDX-License-Identifier: Apache-2.0
 * node_diagnose.c - POST /nodes/diagnose: collects the facts of several nodes for "swarm doctor".
 *
 * The request is {"Nodes": [{"ID", "Peers": [ID...]}]}. The leader asks all these nodes at once, over
 * their sessions, and tells each to connect to the managers and to its peers. It takes their
 * addresses from the store, so a client cannot make a node connect to anything else.
 *
 * With ?details=1, at most 16 nodes can be named, and they also send their logs.
 *
 * In the response (node_batch.h), a node's reply is "Facts" and "Clock". */

#include "common/base/macro.h"
#include "common/base/time.h"
#include "manager/api/api_priv.h"
#include "manager/api/node/node_batch.h"
#include "manager/view/each.h"
#include "proto/pb.h"
#include "swarm/v1/diagnose.pb-c.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define DEADLINE_MS  15000
#define PEERS_MAX    4u  /* of one node */
#define MANAGERS_MAX 16u /* that a node connects to */
#define FACTS_MAX    (48u << 10)

#define DETAILS_MAX       (384u << 10) /* bytes of a reply with the log */
#define DETAILS_NODES_MAX 16u

/* The node's offset from this manager's clock, and the largest error that the network delay can
 * cause, in seconds. Source: RFC 5905, section 8. */
static json_t *clock_json(int64_t sent_ns, const Swarm__V1__DiagnoseReply *r, int64_t received_ns)
{
    double there = ((double)r->received_ns - (double)sent_ns) / SW_NS_PER_S;
    double back = ((double)received_ns - (double)r->sent_ns) / SW_NS_PER_S;

    return json_pack("{s:f,s:f}", "Offset", (there - back) / 2, "Uncertainty",
                     SW_MAX((there + back) / 2, 0.0));
}

/* A node knows its overlay peers only by their keys. */
static void name_peers(const struct view *v, json_t *facts, const char *part)
{
    json_t *path;
    size_t i;

    json_array_foreach(json_object_get(json_object_get(facts, part), "Paths"), i, path)
    {
        const struct view_node *n =
            view_node(v, (uint64_t)json_integer_value(json_object_get(path, "Key")));

        (void)json_object_set_new(path, "NodeID", json_string(n != NULL ? n->o->id : ""));
    }
}

static int decode(const struct node_answer *a, struct sw_err *err)
{
    const Swarm__V1__DiagnoseReply *reply = a->reply;
    int64_t received_ns = sw_now_ns();
    json_auto_t *facts = json_loadb((const char *)reply->facts.data, reply->facts.len, 0, NULL);

    if (!json_is_object(facts))
        return sw_err_set(err, SW_E_PROTOCOL, "the node's reply is not a JSON object");
    name_peers(a->view, facts, "Overlay");
    name_peers(a->view, facts, "VXLAN");
    (void)json_object_set(a->result, "Facts", facts);
    (void)json_object_set_new(a->result, "Clock", clock_json(a->sent_ns, reply, received_ns));
    return 0;
}

/* A request to one node. Its strings are borrowed from the view. */
struct request {
    Swarm__V1__DiagnoseRequest m;
    Swarm__V1__DiagnoseTarget targets[MANAGERS_MAX + PEERS_MAX];
    Swarm__V1__DiagnoseTarget *list[MANAGERS_MAX + PEERS_MAX];
    uint64_t peers[PEERS_MAX];
};

static void add_target(struct request *r, const struct view_node *n, char *addr, bool manager)
{
    Swarm__V1__DiagnoseTarget *t = &r->targets[r->m.n_targets];

    swarm__v1__diagnose_target__init(t);
    t->addr = addr;
    t->node_id = (char *)(uintptr_t)n->o->id;
    t->manager = manager;
    r->list[r->m.n_targets++] = t;
}

static void request_init(struct request *r, const struct view *v, const struct view_node *self,
                         const json_t *peers)
{
    swarm__v1__diagnose_request__init(&r->m);
    r->m.targets = r->list;
    r->m.peers = r->peers;
    view_each_manager(n, v)
    {
        if (n != self && n->n->manager != NULL && r->m.n_targets < MANAGERS_MAX)
            add_target(r, n, n->n->manager->addr, true);
    }
    for (size_t i = 0; i < json_array_size(peers); i++) {
        const struct view_node *n = node_batch_find(v, json_array_get(peers, i));

        if (n == NULL || n == self) /* it may just have been removed */
            continue;
        r->peers[r->m.n_peers++] = n->o->key;
        if (n->n->description != NULL && n->n->description->peer_addr[0] != '\0')
            add_target(r, n, n->n->description->peer_addr, false);
    }
}

static int encode_request(const struct node_question *q, bool details, struct sw_buf *out)
{
    struct request r;

    request_init(&r, q->view, q->node, json_object_get(q->entry, "Peers"));
    r.m.details = details;
    return pb_pack(&r.m, out);
}

static int encode(const struct node_question *q, struct sw_buf *out)
{
    return encode_request(q, false, out);
}

static int encode_details(const struct node_question *q, struct sw_buf *out)
{
    return encode_request(q, true, out);
}

static int check(const json_t *body, struct sw_err *err)
{
    const json_t *nodes = json_object_get(body, "Nodes");

    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *peers = json_object_get(json_array_get(nodes, i), "Peers");

        if (peers != NULL && (!json_is_array(peers) || json_array_size(peers) > PEERS_MAX))
            return sw_err_set(err, SW_E_INVALID,
                              "Nodes[%zu].Peers must be a list of at most %u node IDs", i,
                              PEERS_MAX);
    }
    return 0;
}

static int check_details(const json_t *body, struct sw_err *err)
{
    if (json_array_size(json_object_get(body, "Nodes")) > DETAILS_NODES_MAX)
        return sw_err_set(err, SW_E_INVALID, "Nodes may have at most %u entries with details",
                          DETAILS_NODES_MAX);
    return check(body, err);
}

void api_on_node_diagnose(struct http_request *req, void *arg)
{
    static const struct node_batch_kind kind = { .method = SWARM__V1__METHOD__METHOD_DIAGNOSE,
                                                 .deadline_ms = DEADLINE_MS,
                                                 .reply = &swarm__v1__diagnose_reply__descriptor,
                                                 .reply_max_bytes = FACTS_MAX,
                                                 .check = check,
                                                 .encode = encode,
                                                 .decode = decode };
    static const struct node_batch_kind details = { .method = SWARM__V1__METHOD__METHOD_DIAGNOSE,
                                                    .deadline_ms = DEADLINE_MS,
                                                    .reply = &swarm__v1__diagnose_reply__descriptor,
                                                    .reply_max_bytes = DETAILS_MAX,
                                                    .check = check_details,
                                                    .encode = encode_details,
                                                    .decode = decode };

    node_batch_serve(arg, req, http_query_bool(req, "details", false) ? &details : &kind);
}

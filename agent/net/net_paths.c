/* SPDX-License-Identifier: Apache-2.0
 * net_paths.c - requests for "swarm node ping" and metrics, and the problems of broken paths.
 *
 * A broken path has two ends, and each sees only its own side. A node reports a problem if it is on
 * the smaller side of the break, so that one closed port is one problem and not one on every node. */
#include "agent/net/net_paths.h"

#include <stdio.h>

#include "agent/base/problem/problem.h"
#include "agent/net/net_priv.h"
#include "common/base/alloc.h"

#define KIND_PATH    "data-path"
#define KIND_RELAYED "data-path-relayed"
#define KIND_NAT     "unencrypted-nat"

typedef Swarm__V1__NetdRequest request;

/* ---- requests -------------------------------------------------------------------------------- */

struct question {
    net_paths_done *done;
    void *arg;
};

static int ask(struct net *net, request *q, netd_client_reply_fn *reply, void *ctx,
               struct sw_err *err)
{
    if (!net->netd.up)
        return sw_err_set(err, SW_E_UNAVAILABLE, "swarm-netd is not running");
    return netd_client_request(net->netd.client, q, NULL, 0, reply, ctx, err);
}

int net_start_ping(struct net *net, Swarm__V1__PathsRequest *m, struct sw_err *err)
{
    request q = SWARM__V1__NETD_REQUEST__INIT;

    q.what_case = SWARM__V1__NETD_REQUEST__WHAT_START_PING;
    q.start_ping = m;
    return ask(net, &q, NULL, NULL, err);
}

void net_announce_stopping(struct net *net)
{
    Swarm__V1__NetdHello hello = SWARM__V1__NETD_HELLO__INIT;
    request q = SWARM__V1__NETD_REQUEST__INIT;
    struct sw_err ignored; /* a swarm-netd that is not running answers no pings */

    hello.version = 1;
    hello.stopping = true;
    q.what_case = SWARM__V1__NETD_REQUEST__WHAT_HELLO;
    q.hello = &hello;
    (void)ask(net, &q, NULL, NULL, &ignored);
}

static void on_paths(void *ctx, const struct sw_err *status, const Swarm__V1__NetdReply *reply)
{
    SW_CLEANUP(sw_free_ptr) struct question *q = ctx;
    struct sw_err err;

    if (status->code < 0) {
        q->done(q->arg, NULL, status);
    } else if (reply->what_case == SWARM__V1__NETD_REPLY__WHAT_PATHS) {
        q->done(q->arg, reply->paths, status);
    } else {
        (void)sw_err_set(&err, SW_E_PROTOCOL, "swarm-netd did not report its paths");
        q->done(q->arg, NULL, &err);
    }
}

int net_get_paths(struct net *net, Swarm__V1__PathsRequest *m, net_paths_done *done, void *arg,
                  struct sw_err *err)
{
    struct question *question = sw_memdup(&(struct question){ done, arg }, sizeof(*question));
    request q = SWARM__V1__NETD_REQUEST__INIT;
    int r;

    q.what_case = SWARM__V1__NETD_REQUEST__WHAT_GET_PATHS;
    q.get_paths = m;
    r = ask(net, &q, on_paths, question, err);
    if (r < 0)
        sw_free(question);
    return r;
}

struct net_peer_stats_request {
    net_peer_stats_done *done; /* NULL: cancelled */
    void *arg;
};

static void on_stats(void *ctx, const struct sw_err *status, const Swarm__V1__NetdReply *reply)
{
    SW_CLEANUP(sw_free_ptr) struct net_peer_stats_request *q = ctx;
    bool ok = status->code == 0 && reply->what_case == SWARM__V1__NETD_REPLY__WHAT_STATS;

    if (q->done != NULL)
        q->done(q->arg, ok ? reply->stats : NULL);
}

int net_get_peer_stats(struct net_peer_stats_request **out, struct net *net,
                       net_peer_stats_done *done, void *arg, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct net_peer_stats_request *q = NULL;
    Swarm__V1__NetdGetStats get = SWARM__V1__NETD_GET_STATS__INIT;
    request m = SWARM__V1__NETD_REQUEST__INIT;

    q = sw_memdup(&(struct net_peer_stats_request){ done, arg }, sizeof(*q));
    m.what_case = SWARM__V1__NETD_REQUEST__WHAT_GET_STATS;
    m.get_stats = &get;
    if (ask(net, &m, on_stats, q, err) < 0)
        return err->code;
    *out = sw_steal(q);
    return 0;
}

void net_cancel_peer_stats(struct net_peer_stats_request *q)
{
    if (q != NULL)
        q->done = NULL;
}

Swarm__V1__DataPeer *net_find_peer(const struct net *net, uint64_t node)
{
    return net->netd.keys != NULL ? replica_peer(net->netd.keys, node) : NULL;
}

/* ---- problems -------------------------------------------------------------------------------- */

/* The problem prevents no tasks: where the port is closed everywhere, all nodes report it, and their
 * tasks still work locally. */
static void report_unreachable(const Swarm__V1__NetdPathSummary *s, unsigned port)
{
    bool all_one_way = s->one_way == s->unreachable;
    unsigned peers = s->reachable + s->unreachable;

    /* A single peer that is heard but does not answer receives nothing, and reports that itself. */
    if (s->unreachable <= s->reachable || (all_one_way && s->unreachable == 1))
        problem_clear(KIND_PATH, 0);
    else if (all_one_way)
        problem_set(KIND_PATH, 0, PROBLEM_AVOID_OVERLAYS,
                    "overlay packets from this node do not reach %u of %u other nodes, such as %s: "
                    "check that it may send to port %u/udp, and that the port is open on them",
                    s->unreachable, peers, s->unreachable_addr, port);
    else
        problem_set(KIND_PATH, 0, PROBLEM_AVOID_OVERLAYS,
                    "no overlay packets arrive from %u of %u other nodes, such as %s: check that "
                    "port %u/udp is open on this node and in any firewall between them",
                    s->unreachable - s->one_way, peers, s->unreachable_addr, port);
}

void net_paths_changed(struct net *net, const Swarm__V1__NetdPathSummary *s)
{
    static const Swarm__V1__NetdPathSummary none = SWARM__V1__NETD_PATH_SUMMARY__INIT;

    if (s == NULL)
        s = &none;
    report_unreachable(s, net->data_port);
    if (s->blocked == 0)
        problem_clear(KIND_RELAYED, 0);
    else
        problem_set(KIND_RELAYED, 0, PROBLEM_WARNING,
                    "overlay packets from %s%s arrive only through a third node: check that port "
                    "%u/udp of this node is open to all nodes",
                    s->blocked_addr, s->blocked > 1 ? " and others" : "", net->data_port);
    (void)sw_ip_parse(s->nat_addr, &net->netd.nat_addr);
    net_paths_check_nat(net);
}

void net_paths_check_nat(const struct net *net)
{
    const struct net_table *t;

    for (size_t it = 0;
         net->netd.nat_addr.len != 0 && (t = sw_map_next(&net->tables, &it)) != NULL;) {
        if (t->msg->encrypted || t->msg->local != NULL)
            continue;
        problem_set(KIND_NAT, 0, PROBLEM_WARNING,
                    "this node is behind NAT (other nodes see it as %s), which the unencrypted "
                    "network %.64s cannot cross: use an encrypted network, or keep its tasks off "
                    "this node",
                    sw_ip_text(net->netd.nat_addr).s, t->msg->name);
        return;
    }
    problem_clear(KIND_NAT, 0);
}

/* SPDX-License-Identifier: Apache-2.0
 * net_problem.c - reports to the managers what does not work in this node's network. */
#include "agent/net/net_priv.h"
#include "agent/problem/problem.h"

#define NETD_DOWN_MS 10000 /* a restart or an upgrade of swarm-netd takes far less */

#define KIND_TABLE      "network-table"
#define KIND_NETD_TABLE "netd-table"
#define KIND_SETUP      "network-setup"
#define KIND_PORTS      "published-ports"
#define KIND_NETD       "netd-down"
#define KIND_NEIGHBORS  "neighbor-limit"
#define KIND_CONNTRACK  "conntrack-limit"

void net_problem_table(uint64_t key, const struct sw_err *err)
{
    if (err == NULL)
        problem_clear(KIND_TABLE, key);
    else
        problem_set(KIND_TABLE, key, PROBLEM_NETWORK, "the node cannot use a network's table: %s",
                    err->msg);
}

void net_problem_netd_table(uint64_t key, const struct sw_err *err)
{
    if (err == NULL)
        problem_clear(KIND_NETD_TABLE, key);
    else
        problem_set(KIND_NETD_TABLE, key, PROBLEM_NETWORK,
                    "swarm-netd cannot use a network's table: %s", err->msg);
}

void net_problem_forget(uint64_t key)
{
    problem_clear(KIND_TABLE, key);
    problem_clear(KIND_NETD_TABLE, key);
    problem_clear(KIND_SETUP, key);
}

void net_problem_kernel(struct net *net, const struct sw_err *err)
{
    const struct kern *k = net->kern;
    const struct kern_net *n;
    bool any =
        k->mesh != NULL && (k->node_dirty || (k->mesh->t->own_addr != 0 && !k->mesh->has_leg));

    if (err == NULL && !net->kernel_problems)
        return;
    if (!any)
        problem_clear(KIND_PORTS, 0);
    else if (err != NULL)
        problem_set(KIND_PORTS, 0, PROBLEM_INGRESS, "cannot set up the routing mesh: %s", err->msg);
    for (size_t it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;) {
        bool broken = n->dirty && !n->gone && n->t->local == NULL;

        if (!broken)
            problem_clear(KIND_SETUP, n->key);
        else if (err != NULL)
            problem_set(KIND_SETUP, n->key, PROBLEM_NETWORK, "cannot set up a network: %s",
                        err->msg);
        any = any || broken;
    }
    net->kernel_problems = any;
}

void net_problem_netd(struct net *net)
{
    struct net_netd *d = &net->netd;

    if (!d->up && !d->off) {
        if (++d->checks_down >= NETD_DOWN_MS / NET_WATCHDOG_MS)
            problem_set(KIND_NETD, 0, PROBLEM_OVERLAYS,
                        "swarm-netd is not running, so encrypted networks and container DNS do not "
                        "work; the log of swarmd has the reason");
    } else if (d->checks_down > 0) {
        d->checks_down = 0;
        problem_clear(KIND_NETD, 0);
    }
}

static struct kernel_limits limits_needed(const struct net *net)
{
    const struct replica *keys = net->netd.keys;
    const struct net_table *t;
    size_t addrs = 0;
    size_t services = 0;

    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL;) {
        addrs += replica_count(t->replica, REPLICA_ENDPOINTS);
        if (t->msg->ingress) /* only there do nodes have addresses */
            addrs += replica_count(t->replica, REPLICA_NODES);
        services += replica_count(t->replica, REPLICA_SERVICES);
    }
    return kernel_limits_needed(keys != NULL ? replica_count(keys, REPLICA_NODES) : 0, addrs,
                                services);
}

void net_problem_limits(struct net *net, bool always)
{
    struct kernel_limits need = limits_needed(net);
    const char *dir = net->sysctl_dir;
    struct sw_err err;

    if (!always && need.neighbors == net->limits.neighbors &&
        need.connections == net->limits.connections)
        return;
    net->limits = need;
    if (kernel_limits_raise_neighbors(dir, false, need.neighbors, &err) < 0 ||
        (net->data_ip.len == 16 &&
         kernel_limits_raise_neighbors(dir, true, need.neighbors, &err) < 0))
        problem_set(KIND_NEIGHBORS, 0, PROBLEM_WARNING, "%s", err.msg);
    else
        problem_clear(KIND_NEIGHBORS, 0);
    if (kernel_limits_raise_conntrack(dir, need.connections, &err) < 0)
        problem_set(KIND_CONNTRACK, 0, PROBLEM_WARNING, "%s", err.msg);
    else
        problem_clear(KIND_CONNTRACK, 0);
}

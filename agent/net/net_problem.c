/* SPDX-License-Identifier: Apache-2.0
 * net_problem.c - reports to the managers what does not work in this node's network.
 *
 * These problems prevent new tasks:
 *
 * - data-port: the UDP sockets of the data path could not be opened for ten seconds. It prevents
 *   tasks on overlay networks, if another node can take them.
 * - netd-down: swarm-netd is unreachable. It prevents tasks on overlay networks.
 * - network-table, netd-table: swarmd or swarm-netd has rejected a network's table. They prevent
 *   tasks on that network.
 * - network-setup: a network's links or entries are still missing after a repair. It prevents
 *   tasks on that network.
 * - network-rules: rules are still rejected in a repair. If they are the rules for containers,
 *   it prevents tasks on overlay networks.
 * - published-ports: the rules or the gateway link of the routing mesh are still missing after a
 *   repair. It prevents tasks on the ingress network.
 *
 * The problems of kernel limits, of net_ports.c and of net_paths.c prevent none, but the
 * scheduler avoids a node with data-path. */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "agent/base/problem/problem.h"
#include "agent/net/host_routes.h"
#include "agent/net/net_priv.h"
#include "common/base/alloc.h"
#include "proto/pb.h"

#define NETD_DOWN_MS   10000 /* a restart or an upgrade of swarm-netd takes far less */
#define NETD_CRASHES   3     /* in a row, each within NETD_STABLE_MS of the start */
#define NETD_STABLE_MS 2000
#define NETD_CONSEQUENCE                                                                           \
    "so encrypted networks and container DNS do not work; see the log of swarmd"

#define KIND_TABLE      "network-table"
#define KIND_NETD_TABLE "netd-table"
#define KIND_SETUP      "network-setup"
#define KIND_PORTS      "published-ports"
#define KIND_RULES      "network-rules"
#define KIND_NETD       "netd-down"
#define KIND_DATA_PORT  "data-port"
#define KIND_NEIGHBORS  "neighbor-limit"
#define KIND_CONNTRACK  "conntrack-limit"
#define KIND_SUBNET     "subnet-conflict"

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

/* @reported: another problem already describes @err. Return: whether rules are missing. */
static bool report_rules(const struct kern *k, bool reported, const struct sw_err *err)
{
    bool node_rules = k->node_dirty || k->ip6_dirty || k->failclosed.text == NULL;

    if (!k->container_rules_failed && (reported || !node_rules)) {
        problem_clear(KIND_RULES, 0);
        return false;
    }
    if (err != NULL)
        problem_set(KIND_RULES, 0, k->container_rules_failed ? PROBLEM_OVERLAYS : PROBLEM_WARNING,
                    "cannot install nftables rules: %s", err->msg);
    return true;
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
    net->kernel_problems = report_rules(k, any, err) || any;
}

void net_problem_netd_exited(struct net *net, int64_t status, int signo)
{
    struct net_netd *d = &net->netd;

    d->checks_up = 0;
    if (signo == SIGTERM || signo == SIGKILL || (signo == 0 && status == 0))
        return; /* it was stopped from outside */
    d->crashes++;
    if (signo != 0)
        (void)snprintf(d->last_crash, sizeof(d->last_crash), "signal %d, %s", signo,
                       strsignal(signo));
    else
        (void)snprintf(d->last_crash, sizeof(d->last_crash), "exit status %d", (int)status);
}

static void check_sockets(struct net *net)
{
    struct net_netd *d = &net->netd;
    bool failing = d->up && net->data_addr != NULL && d->sockets_error.code != 0;

    d->checks_no_sockets = failing ? d->checks_no_sockets + 1 : 0;
    if (d->checks_no_sockets >= NETD_DOWN_MS / NET_WATCHDOG_MS)
        problem_set(KIND_DATA_PORT, 0, PROBLEM_AVOID_OVERLAYS,
                    "encrypted networks cannot reach other nodes: %s", d->sockets_error.msg);
    else
        problem_clear(KIND_DATA_PORT, 0);
}

void net_problem_netd(struct net *net)
{
    struct net_netd *d = &net->netd;

    d->checks_down = d->up ? 0 : d->checks_down + 1;
    d->checks_up = d->up ? d->checks_up + 1 : 0;
    if (d->checks_up >= NETD_STABLE_MS / NET_WATCHDOG_MS)
        d->crashes = 0;
    if (d->crashes >= NETD_CRASHES)
        problem_set(KIND_NETD, 0, PROBLEM_OVERLAYS,
                    "swarm-netd keeps crashing (%s), " NETD_CONSEQUENCE, d->last_crash);
    else if (d->checks_down >= NETD_DOWN_MS / NET_WATCHDOG_MS)
        problem_set(KIND_NETD, 0, PROBLEM_OVERLAYS, "swarm-netd is not running, " NETD_CONSEQUENCE);
    else
        problem_clear(KIND_NETD, 0);
    check_sockets(net);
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

/* Return: true if the problem was set. A route that is wider than @subnet is no conflict. */
static bool report_conflict(const struct net *net, const Swarm__V1__NodeDescription *routes,
                            struct sw_prefix subnet)
{
    struct sw_prefix other = sw_prefix4(net->kern->bridge_subnet, net->kern->bridge_len);
    const char *link = NET_BRIDGE_NAME;
    bool found = sw_prefix_overlap(subnet, other);

    for (size_t i = 0; !found && i < routes->n_site_subnets; i++) {
        other = sw_prefix4(routes->site_subnets[i]->subnet, routes->site_subnets[i]->subnet_len);
        link = routes->site_subnets[i]->link;
        found = other.bits >= subnet.bits && sw_prefix_overlap(subnet, other);
    }
    if (found)
        problem_set(
            KIND_SUBNET, 0, PROBLEM_WARNING,
            "the ingress subnet %s overlaps the node's network %s (%s), so some of these "
            "addresses are unreachable for tasks: change the node's network, or create the ingress "
            "network again with another --subnet",
            sw_prefix_text(subnet).s, sw_prefix_text(other).s, link);
    return found;
}

/* The leader avoids the routes that it knows, but not later ones, and a user may choose the subnet. */
static void check_ingress_subnets(struct net *net, bool always)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *routes = NULL;
    const struct net_table *t = net_table_ingress(net);
    const Swarm__V1__NetworkTable *m = t != NULL ? t->msg : NULL;
    uint64_t subnets = m != NULL ? sw_hash_u64(m->key) + m->n_more_subnets : 0;
    bool found;

    if (!always && subnets == net->ingress_subnets)
        return;
    net->ingress_subnets = subnets;
    if (m == NULL) {
        problem_clear(KIND_SUBNET, 0);
        return;
    }
    routes = pb_new(&swarm__v1__node_description__descriptor);
    if (host_routes_list(routes) < 0)
        return;
    found = report_conflict(net, routes, sw_prefix4(m->subnet, m->subnet_len));
    for (size_t i = 0; !found && i < m->n_more_subnets; i++)
        found = report_conflict(net, routes,
                                sw_prefix4(m->more_subnets[i]->addr, m->more_subnets[i]->len));
    if (!found)
        problem_clear(KIND_SUBNET, 0);
}

static bool uses_ip6(const struct net *net)
{
    const struct net_table *t;

    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL;) {
        if (t->msg->subnet6[0] != '\0')
            return true;
    }
    return net->data_ip.len == 16;
}

void net_problem_limits(struct net *net, bool always)
{
    struct kernel_limits need = limits_needed(net);
    const char *dir = net->sysctl_dir;
    struct sw_err err;

    check_ingress_subnets(net, always);
    if (!always && need.neighbors == net->limits.neighbors &&
        need.connections == net->limits.connections)
        return;
    net->limits = need;
    if (kernel_limits_raise_neighbors(dir, false, need.neighbors, &err) < 0 ||
        (uses_ip6(net) && kernel_limits_raise_neighbors(dir, true, need.neighbors, &err) < 0))
        problem_set(KIND_NEIGHBORS, 0, PROBLEM_WARNING, "%s", err.msg);
    else
        problem_clear(KIND_NEIGHBORS, 0);
    if (kernel_limits_raise_conntrack(dir, need.connections, &err) < 0)
        problem_set(KIND_CONNTRACK, 0, PROBLEM_WARNING, "%s", err.msg);
    else
        problem_clear(KIND_CONNTRACK, 0);
}

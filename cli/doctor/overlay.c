/* SPDX-License-Identifier: Apache-2.0
 * overlay.c - evaluates the overlay probes: the UDP port and the MTU.
 *
 * A probe needs both directions, so a fault of one node shows at both ends of each of its paths. It
 * is attributed to the end at which the larger share of paths has that fault. */
#include <string.h>

#include "cli/doctor/judge.h"
#include "common/base/ip.h"
#include "common/base/macro.h"

#define PROBES_MIN    5    /* fewer are sent if another ping has restarted the count */
#define MTU_MIN       1280 /* RFC 8200, section 5 */
#define MTU_PROBED    1500 /* swarm-netd may not try larger packets */
#define ALL_PAIRS_MAX 5u   /* nodes up to which every pair is probed */
#define ALL_PEERS_MAX 100u /* nodes up to which all are peers; see DISPATCHER_SMALL_CLUSTER */

/* The node at the other end of @path; NULL if it is unknown. */
static const json_t *peer_of(const struct judge *j, const json_t *path)
{
    return json_object_get(j->by_id, js_str(path, "NodeID"));
}

static int64_t interface_mtu(const json_t *node)
{
    return js_int(node, "Facts.Swarm.Interface.MTU");
}

/* Whether the peer is a manager that does not accept connections either. That is reported already. */
static bool is_unreachable_manager(const json_t *node, const json_t *path)
{
    const char *addr = js_str(path, "Addr");
    const char *colon = strrchr(addr, ':');
    json_t *c;
    size_t i;

    json_array_foreach(js_get(node, "Facts.Connections.Targets"), i, c)
    {
        if (colon != NULL && !js_is(c, "Result", "open") &&
            strncmp(js_str(c, "Addr"), addr, (size_t)(colon - addr) + 1) == 0)
            return true;
    }
    return false;
}

static bool is_tested(const struct judge *j, const json_t *node, const json_t *path)
{
    const json_t *peer = peer_of(j, path);

    if (js_int(path, "Sent") < PROBES_MIN)
        return false;
    if (peer == NULL)
        return !is_unreachable_manager(node, path);
    return !node_is_down(peer) && js_get(peer, "Facts.Overlay.Error") == NULL;
}

typedef bool path_fault(const struct judge *j, const json_t *node, const json_t *path);

static bool is_blocked(const struct judge *j, const json_t *node, const json_t *path)
{
    (void)j;
    (void)node;
    return js_int(path, "Received") == 0;
}

/* A path that is only as narrow as one of its interfaces does no harm, because TCP negotiates its
 * segment size. A narrower one loses the large segments unless it sends ICMP errors. That may be
 * why the peer's facts did not arrive, so its interface is then assumed to be as large as this one. */
static bool is_narrow(const struct judge *j, const json_t *node, const json_t *path)
{
    const json_t *peer = peer_of(j, path);
    int64_t expected = SW_MIN(interface_mtu(node), (int64_t)MTU_PROBED);
    int64_t mtu = js_int(path, "MTU");

    if (!js_is(peer, "Reason", "failed"))
        expected = SW_MIN(expected, interface_mtu(peer));
    return !js_bool(path, "Relayed") && js_int(path, "Received") > 0 && mtu > 0 && mtu < expected;
}

/* The two directions of a path may differ. Return: the smaller MTU of the narrow @path. */
static int64_t two_way_mtu(const struct judge *j, const json_t *node, const json_t *path)
{
    const json_t *peer = peer_of(j, path);
    int64_t mtu = js_int(path, "MTU");
    json_t *back;
    size_t i;

    json_array_foreach(js_get(peer, "Facts.Overlay.Paths"), i, back)
    {
        if (peer_of(j, back) == node && is_narrow(j, peer, back))
            mtu = SW_MIN(mtu, js_int(back, "MTU"));
    }
    return mtu;
}

/* Return: the share of the tested paths of @node that have @fault; 0 if none was tested. A
 * blocked path says nothing about other faults. */
static double share(const struct judge *j, const json_t *node, path_fault *fault)
{
    unsigned tested = 0, faulty = 0;
    json_t *path;
    size_t i;

    json_array_foreach(js_get(node, "Facts.Overlay.Paths"), i, path)
    {
        if (is_tested(j, node, path) && (fault == is_blocked || !is_blocked(j, node, path))) {
            tested++;
            faulty += fault(j, node, path);
        }
    }
    return tested > 0 ? (double)faulty / tested : 0;
}

static void report_blocked(struct judge *j, const json_t *node, const json_t *witness,
                           const char *detail)
{
    int64_t port = js_int(witness, "Facts.Network.DataPort");

    if (port <= 0 || port > UINT16_MAX)
        port = js_int(j->facts, "Info.Swarm.Cluster.DataPathPort") & UINT16_MAX;
    ports_report_closed(j, node, (unsigned)port, "udp", INBOUND | OUTBOUND, detail);
}

static void judge_blocked(struct judge *j, const json_t *node, const json_t *path)
{
    json_auto_t *unknown = node_at(js_str(path, "Addr"));
    const json_t *peer = peer_of(j, path) != NULL ? peer_of(j, path) : unknown;
    SW_CLEANUP(sw_free_ptr) char *to = cli_printf("no answer from %s", node_name(peer));
    SW_CLEANUP(sw_free_ptr)
    char *from = cli_printf("no answer to %s%s", node_name(node),
                            peer == unknown ? "; it may also be down" : "");
    double own = share(j, node, is_blocked);
    double theirs = js_get(peer, "Facts") != NULL ? share(j, peer, is_blocked) : 1;
    bool tie = !(own < theirs) && !(own > theirs);

    if (own > theirs || (tie && (firewall_filters_any(node) || !firewall_filters_any(peer))))
        report_blocked(j, node, node, to);
    else if (own < theirs) /* after a tie, the peer reports its own path */
        report_blocked(j, peer, node, from);
}

/* Return: the command that sets the MTU of the node's interface, or NULL. Release with sw_free(). */
static char *set_mtu_command(const json_t *node, int64_t mtu)
{
    const char *name = js_str(node, "Facts.Swarm.Interface.Name");
    struct sw_ip ip;

    if (is_word(name))
        return cli_printf("ip link set dev %s mtu %lld", name, (long long)mtu);
    if (js_get(node, "Facts") != NULL || !sw_ip_parse(js_str(node, "Status.Addr"), &ip))
        return NULL;
    return cli_printf("ip link set dev \"$(ip -o addr show to %s | awk '{print $2}')\" mtu %lld",
                      sw_ip_text(ip).s, (long long)mtu);
}

static void report_mtu(struct judge *j, const json_t *node, struct finding f, int64_t mtu,
                       const char *detail)
{
    SW_CLEANUP(sw_free_ptr) char *command = set_mtu_command(node, mtu);

    f.severity = SEVERITY_WARNING;
    f.check = "mtu";
    f.fix = command;
    f.inspect = "ip link";
    report_add(j, &f, node, "%s", detail);
}

static void judge_path_mtu(struct judge *j, const json_t *node, const json_t *path)
{
    static const struct finding narrow = {
        .summary = "The network between two nodes has a smaller MTU than their interfaces",
        .advice =
            "Large TCP segments and unencrypted overlay packets may be lost. Raise the MTU of "
            "the network, or else lower that of the interface, also in its configuration."
    };
    static const struct finding mixed = {
        .summary = "Nodes of an unencrypted overlay have different MTUs",
        .advice = "Large datagrams are lost. Also set the MTU in the interface's configuration."
    };
    const json_t *peer = peer_of(j, path);
    SW_CLEANUP(sw_free_ptr)
    char *detail = cli_printf("the path from %s to %s has %lld bytes", node_name(node),
                              node_name(peer), (long long)js_int(path, "MTU"));

    if (is_narrow(j, node, path)) {
        double theirs = js_get(peer, "Facts") != NULL ? share(j, peer, is_narrow) : 1;
        double own = share(j, node, is_narrow);

        if (own >= theirs)
            report_mtu(j, node, narrow, two_way_mtu(j, node, path), detail);
        else if (js_get(peer, "Facts") == NULL)
            report_mtu(j, peer, narrow, js_int(path, "MTU"), detail);
    } else if (js_bool(node, "Facts.Network.Unencrypted") &&
               js_bool(peer, "Facts.Network.Unencrypted") && interface_mtu(peer) >= MTU_MIN &&
               interface_mtu(peer) < interface_mtu(node)) {
        report_mtu(j, node, mixed, interface_mtu(peer), detail);
    }
}

static void judge_interface(struct judge *j, const json_t *node)
{
    static const struct finding small = {
        .summary = "The node's interface has an MTU below 1280 bytes",
        .advice = "IPv6 does not work below that. Check that the network carries the new value."
    };
    SW_CLEANUP(sw_free_ptr)
    char *detail = cli_printf("%s has %lld bytes", js_str(node, "Facts.Swarm.Interface.Name"),
                              (long long)interface_mtu(node));

    if (interface_mtu(node) > 0 && interface_mtu(node) < MTU_MIN)
        report_mtu(j, node, small, MTU_PROBED, detail);
}

/* swarm-netd watches all paths, so its problems cover the peers that were not probed. They clear
 * some seconds after a repair, so probes that contradict them take precedence. */
static void judge_path_problems(struct judge *j, const json_t *node, bool all_direct)
{
    const json_t *own = js_get(node, "Facts.Problems");
    json_t *p;
    size_t i;

    json_array_foreach(own != NULL ? own : js_get(node, "Status.Problems"), i, p)
    {
        if (!all_direct && (js_is(p, "Kind", "data-path") || js_is(p, "Kind", "data-path-relayed")))
            report_blocked(j, node, node, js_str(p, "Message"));
    }
}

/* In a large swarm, a node has no peers until it shares a network with a task of another node. It
 * then has no path that could be checked. */
static bool should_have_peers(const struct judge *j)
{
    return json_array_size(j->nodes) > 1 && json_array_size(j->nodes) <= ALL_PEERS_MAX;
}

static void judge_paths(struct judge *j, const json_t *node)
{
    static const struct finding idle = {
        SEVERITY_UNCHECKED,
        "ports",
        "The overlay port and the path MTU of nodes without a peer to probe",
        .advice = "A node can probe only running nodes of a recent version with which it shares a "
                  "network.",
        .inspect = "swarm node ls",
        .on_manager = true
    };
    const json_t *paths = js_get(node, "Facts.Overlay.Paths");
    size_t tested = 0, direct = 0;
    json_t *path;
    size_t i;

    json_array_foreach(paths, i, path)
    {
        if (!is_tested(j, node, path))
            continue;
        tested++;
        direct += !is_blocked(j, node, path) && !js_bool(path, "Relayed");
        if (is_blocked(j, node, path))
            judge_blocked(j, node, path);
        else
            judge_path_mtu(j, node, path);
    }
    if (tested == 0 && paths != NULL && (should_have_peers(j) || json_array_size(paths) > 0))
        report_add(j, &idle, node, "%s", "");
    if (tested > 0 || paths == NULL)
        judge_path_problems(
            j, node, tested > 0 && direct == tested && json_array_size(j->nodes) <= ALL_PAIRS_MAX);
}

void judge_overlay(struct judge *j)
{
    json_t *node;
    size_t i;

    json_array_foreach(j->nodes, i, node)
    {
        judge_interface(j, node);
        judge_paths(j, node);
        judge_vxlan(j, node);
    }
}

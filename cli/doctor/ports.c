/* SPDX-License-Identifier: Apache-2.0
 * ports.c - evaluates the TCP connections between nodes.
 *
 * A failed connection is attributed to its target, unless the source filters its output and either
 * the target has no input filter or other nodes reach it. */
#include <string.h>

#include "cli/doctor/judge.h"
#include "common/base/parse.h"

unsigned addr_port(const char *addr)
{
    const char *colon = strrchr(addr, ':');
    uint64_t port = colon != NULL ? sw_uint_or(colon + 1, 0) : 0;

    return port <= UINT16_MAX ? (unsigned)port : 0;
}

json_t *node_at(const char *addr)
{
    json_t *node = json_object();

    js_set_str(node, "Description.Hostname", addr);
    js_set_bool(node, "Selected", true);
    return node;
}

bool ports_saw(const struct judge *j, const json_t *node, bool manager, const char *result)
{
    const json_t *ports = json_object_get(j->inbound, js_str(node, "ID"));

    return json_object_get(js_get(ports, manager ? "Manager" : "Peer"), result) != NULL;
}

void ports_report_closed(struct judge *j, const json_t *node, unsigned port, const char *protocol,
                         unsigned directions, const char *detail)
{
    SW_CLEANUP(strv_fini) struct strv commands = { 0 };
    SW_CLEANUP(sw_free_ptr) char *command = NULL;
    SW_CLEANUP(sw_free_ptr)
    char *summary = cli_printf("Port %u/%s is blocked%s", port, protocol,
                               directions == OUTBOUND ? " for outgoing connections" : "");
    struct finding f = { SEVERITY_ERROR, "ports", summary, .inspect = "nft list ruleset" };

    if (directions & INBOUND)
        firewall_open(&commands, node, "input", port, protocol);
    if (directions & OUTBOUND)
        firewall_open(&commands, node, "output", port, protocol);
    if (commands.n > 0) {
        command = strv_join(&commands, " && ");
        f.fix = command;
        f.advice = KEEP_RULES;
    } else {
        f.advice = "Open the port between the nodes: in the node's firewall, in the security group "
                   "of your provider, or on the router.";
    }
    report_add(j, &f, node, "%s", detail);
}

/* The leader relays image transfers for such a worker. */
static bool needs_no_open_port(const json_t *node)
{
    const char *seen = js_str(node, "Status.Addr");
    const char *advertised = js_str(node, "Facts.Swarm.Addr");

    return js_get(node, "ManagerStatus") == NULL &&
           (js_bool(node, "Facts.Network.BehindNAT") ||
            (advertised[0] != '\0' && seen[0] != '\0' && strcmp(seen, advertised) != 0));
}

/* Without a leader, nothing is known about the target but its address. */
static void judge_unknown_target(struct judge *j, const json_t *source, const json_t *connection)
{
    static const struct finding refused = {
        SEVERITY_ERROR, "quorum", "A manager refuses connections",
        .advice = "If swarmd is running there, run \"swarm doctor\" there: it may be locked, or a "
                  "firewall may reject the port.",
        .fix = "systemctl start swarmd"
    };
    static const struct finding silent = { SEVERITY_ERROR, "quorum", "A manager cannot be reached",
                                           .advice =
                                               "The machine is off, or a firewall blocks the port.",
                                           .inspect = "swarm doctor --local" };
    const char *addr = js_str(connection, "Addr");
    json_auto_t *target = node_at(addr);
    SW_CLEANUP(sw_free_ptr) char *detail = NULL;

    if (js_is(connection, "Result", "refused")) {
        report_add(j, &refused, target, "%s", "");
        return;
    }
    detail = cli_printf("connection from %s: %s", node_name(source), js_str(connection, "Result"));
    report_add(j, &silent, target, "%s", detail);
}

static void judge_connection(struct judge *j, const json_t *source, const json_t *connection)
{
    static const struct finding untested = { SEVERITY_UNCHECKED, "ports",
                                             "The TCP ports of other nodes", .inspect = SHOW_LOG };
    static const struct finding unresolved = { SEVERITY_ERROR, "ports",
                                               "The name of another node cannot be resolved",
                                               .inspect = "cat /etc/hosts /etc/resolv.conf" };
    const json_t *target = json_object_get(j->by_id, js_str(connection, "NodeID"));
    const char *result = js_str(connection, "Result");
    const char *addr = js_str(connection, "Addr");
    bool manager = js_bool(connection, "Manager");
    SW_CLEANUP(sw_free_ptr) char *detail = NULL;

    if (strcmp(result, "open") == 0 || node_is_down(target) ||
        (!manager && needs_no_open_port(target)))
        return;
    if (strcmp(result, "untested") == 0) {
        report_add(j, &untested, source, "no socket could be opened");
    } else if (strcmp(result, "unresolved") == 0) {
        report_add(j, &unresolved, source, "%s", addr);
    } else if (target == NULL) {
        judge_unknown_target(j, source, connection);
    } else if (firewall_filters(source, "output") &&
               (!firewall_filters(target, "input") || ports_saw(j, target, manager, "open")) &&
               strcmp(result, "refused") != 0) {
        detail = cli_printf("connection to %s: %s", node_name(target), result);
        ports_report_closed(j, source, addr_port(addr), "tcp", OUTBOUND, detail);
    } else if (!(manager && strcmp(result, "refused") == 0 && !firewall_filters(target, "input") &&
                 js_is(target, "ManagerStatus.Reachability", "unreachable"))) {
        /* In the excluded case swarm-manager is not running, which cluster.c reports. A finding for
         * a target that was not selected is shown if it affects a source that was. */
        json_auto_t *shown = json_copy((json_t *)(uintptr_t)target);

        js_set_bool(shown, "Selected", js_bool(target, "Selected") || js_bool(source, "Selected"));
        detail = cli_printf("connection from %s: %s", node_name(source), result);
        ports_report_closed(j, shown, addr_port(addr), "tcp", INBOUND, detail);
    }
}

static void note_connection(struct judge *j, const json_t *source, const json_t *connection)
{
    const char *id = js_str(connection, "NodeID");

    (void)source;
    if (json_object_get(j->by_id, id) == NULL)
        return;
    if (json_object_get(j->inbound, id) == NULL)
        json_object_set_new(j->inbound, id, json_object());
    json_object_set_new(js_obj(json_object_get(j->inbound, id),
                               js_bool(connection, "Manager") ? "Manager" : "Peer"),
                        js_str(connection, "Result"), json_true());
}

static void each_connection(struct judge *j,
                            void (*visit)(struct judge *j, const json_t *source, const json_t *c))
{
    json_t *node, *connection;
    size_t i, k;

    json_array_foreach(j->nodes, i, node)
    {
        json_array_foreach(js_get(node, "Facts.Connections.Targets"), k, connection)
            visit(j, node, connection);
    }
}

void judge_ports(struct judge *j)
{
    each_connection(j, note_connection);
    each_connection(j, judge_connection);
}

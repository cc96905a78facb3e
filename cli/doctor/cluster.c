/* SPDX-License-Identifier: Apache-2.0
 * cluster.c - the checks that compare nodes: quorum, nodes that are down, and versions.
 *
 * The list of problems has the last two as well. These checks add the cause and the nodes, and also
 * work with a leader that has no such list. */
#include <string.h>

#include "cli/base/order.h"
#include "cli/doctor/judge.h"
#include "common/rules/node/release.h"

/* ---- quorum ---- */

static void judge_scope(struct judge *j)
{
    static const struct finding no_leader = {
        SEVERITY_ERROR, "quorum", "The swarm has no leader",
        .advice = "More than half of the managers must be running, unlocked and connected. If "
                  "their addresses have changed, run \"swarm join ADDRESS\" on each with the new "
                  "address of another one. Only if "
                  "the others are lost for good, run \"swarm init --force-new-cluster\" on one.",
        .inspect = "swarm doctor --local"
    };
    static const struct finding others = {
        SEVERITY_UNCHECKED, "nodes", "The other nodes, the clocks and the versions",
        .advice = "Only a manager that is connected to a leader can check them.",
        .inspect = "swarm doctor"
    };

    if (js_bool(j->facts, "NoLeader"))
        report_add(j, &no_leader, NULL, "%s sees no leader among the %lld managers",
                   node_name(json_array_get(j->nodes, 0)),
                   (long long)js_int(j->facts, "Info.Swarm.Managers"));
    if (js_get(j->facts, "ClusterError") != NULL)
        report_add(j, &others, NULL, "%s", js_str(j->facts, "ClusterError"));
}

static void judge_quorum(struct judge *j)
{
    static const struct finding at_risk = {
        SEVERITY_WARNING, "quorum", "The swarm loses its quorum if one more manager fails",
        .advice = "Bring the other managers back, or demote them and promote other nodes.",
        .inspect = "swarm node ls --filter role=manager"
    };
    struct finding two = { SEVERITY_WARNING, "quorum",
                           "With two managers, the failure of either one loses the quorum",
                           .advice = "Use one manager or three.", .on_manager = true };
    SW_CLEANUP(sw_free_ptr) char *command = NULL;
    const json_t *worker = NULL, *follower = NULL;
    size_t managers = 0, reachable = 0;
    json_t *node;
    size_t i;

    json_array_foreach(j->nodes, i, node)
    {
        const json_t *m = js_get(node, "ManagerStatus");

        if (m == NULL && !node_is_down(node))
            worker = node;
        if (m == NULL)
            continue;
        managers++;
        follower = js_bool(m, "Leader") ? follower : node;
        reachable += !js_is(m, "Reachability", "unreachable");
    }
    if (reachable < managers && reachable <= managers / 2 + 1)
        report_add(j, &at_risk, NULL, "%zu of %zu managers are reachable", reachable, managers);
    node = (json_t *)(uintptr_t)(worker != NULL ? worker : follower);
    if (managers == 2 && is_word(js_str(node, "ID"))) {
        command = cli_printf("swarm node %s %s", worker != NULL ? "promote" : "demote",
                             js_str(node, "ID"));
        two.fix = command;
        report_add(j, &two, NULL, "the command %s %s", worker != NULL ? "promotes" : "demotes",
                   node_name(node));
    }
}

static void judge_keys(struct judge *j)
{
    static const struct finding warning = { SEVERITY_WARNING, "certificates",
                                            "The managers report a warning",
                                            .inspect = "swarm info" };
    json_t *text;
    size_t i;

    json_array_foreach(js_get(j->facts, "Info.Swarm.Warnings"), i, text)
        report_add(j, &warning, NULL, "%s", js_text(text));
}

/* ---- nodes that are down ---- */

/* No node that is cut off in this way can report it, so it is inferred. */
static void suspect_leader(struct judge *j, const json_t *down)
{
    SW_CLEANUP(sw_free_ptr)
    char *detail = cli_printf("probably; %s is running but not connected", node_name(down));
    json_t *node;
    size_t i;

    json_array_foreach(j->nodes, i, node)
    {
        if (js_bool(node, "ManagerStatus.Leader") && firewall_filters(node, "input") &&
            !ports_saw(j, node, true, "open"))
            ports_report_closed(j, node, addr_port(js_str(node, "ManagerStatus.Addr")), "tcp",
                                INBOUND, detail);
    }
}

#define KEEPS_TASKS "Its tasks still run, and are replaced after 90 seconds."

/* The machine is running, so the advice must not be to start or remove it. */
static const struct finding *disconnected_finding(struct judge *j, const json_t *node)
{
    static const struct finding stopped = {
        SEVERITY_ERROR, "nodes", "A node is disconnected, because its swarmd is not running",
        .advice = KEEPS_TASKS, .fix = "systemctl start swarmd"
    };
    static const struct finding silent = {
        SEVERITY_ERROR, "nodes", "A node is disconnected",
        .advice = "Its swarmd is stopped or stalled, or cannot reach the managers. " KEEPS_TASKS,
        .inspect = "swarm doctor --local"
    };

    return ports_saw(j, node, false, "refused") ? &stopped : &silent;
}

static void judge_down(struct judge *j, const json_t *node, bool *suspected)
{
    static const struct finding running = { SEVERITY_ERROR, "nodes",
                                            "A node is down, although its swarmd is running",
                                            .advice =
                                                "It cannot reach the managers, or they refuse it.",
                                            .inspect = "swarm doctor --local" };
    static const struct finding stopped = { SEVERITY_ERROR, "nodes",
                                            "A node is down, because its swarmd is not running",
                                            .fix = "systemctl start swarmd" };
    static const struct finding locked = {
        SEVERITY_ERROR, "nodes",
        "A manager is down, because it is locked or its swarmd is not running",
        .fix = "systemctl start swarmd && swarm unlock"
    };
    static const struct finding silent = {
        SEVERITY_ERROR, "nodes", "A node is down",
        .advice =
            "Start the machine and check its network. A service that waits for data on it says "
            "how to continue. If it is gone for good, remove it with \"swarm node rm\", after "
            "\"swarm node demote\" if it is a manager.",
        .fix = "systemctl start swarmd"
    };
    static const struct finding awaited = {
        SEVERITY_ERROR, "nodes", "A node is down, and a replicated volume waits for it",
        .advice = "Start the machine and check its network. Removing the node does not make the "
                  "volume available: if it is gone for good, use \"swarm volume promote\" or "
                  "\"swarm volume restore\". Both can lose the latest writes.",
        .fix = "systemctl start swarmd"
    };
    static const struct finding too_old = {
        SEVERITY_ERROR, "nodes", "A node is refused, because its release is too old",
        .advice = "Its tasks are neither updated nor replaced while its swarmd runs.",
        .inspect = "swarm version"
    };
    const char *message = js_str(node, "Status.Message");
    bool autolock = js_bool(j->facts, "Info.Swarm.Cluster.Spec.EncryptionConfig.AutoLockManagers");
    const struct finding *f = replicated_waits_for_node(j, node) ? &awaited : &silent;
    bool is_pending = false;
    struct finding found;

    if (ports_saw(j, node, false, "open"))
        f = &running;
    else if (ports_saw(j, node, false, "refused"))
        f = autolock && js_get(node, "ManagerStatus") != NULL ? &locked : &stopped;
    found = node_is_disconnected(node) && f != &locked ? *disconnected_finding(j, node) : *f;
    (void)problem_of_node(j, node, node_is_disconnected(node) ? "node-disconnected" : "node-down",
                          &is_pending);
    if (node_is_disconnected(node) &&
        strcmp(js_str(node, "Status.Reason"), "release-refused") == 0) {
        report_add(j, &too_old, node, "%s", message);
        return;
    }
    if (is_pending)
        found.severity = SEVERITY_WARNING;
    report_add(j, &found, node, "%s", js_str(node, "Status.Addr"));
    if (f == &running && !*suspected) {
        suspect_leader(j, node);
        *suspected = true;
    }
}

/* ---- versions ---- */

static const char *version_of(const json_t *node)
{
    return js_str(node, "Description.Engine.EngineVersion");
}

static const char *newest_version(const json_t *nodes)
{
    const char *newest = "";
    json_t *node;
    size_t i;

    json_array_foreach(nodes, i, node)
    {
        if (natural_compare(version_of(node), newest) > 0)
            newest = version_of(node);
    }
    return newest;
}

void judge_cluster(struct judge *j)
{
    static const struct finding older = { SEVERITY_WARNING,
                                          "versions",
                                          "Nodes run an older version than others",
                                          .advice =
                                              "PACKAGE is the .deb file of the newest version.",
                                          .fix = "swarm node upgrade --all PACKAGE",
                                          .on_manager = true };
    static const struct finding waited_for = {
        SEVERITY_WARNING,
        "versions",
        "Deploys are refused until these nodes run swarm " SW_RELEASE_NAME,
        .advice = "Upgrade them, or remove those that are gone for good.",
        .fix = "swarm node upgrade --all PACKAGE",
        .on_manager = true
    };
    const char *newest = newest_version(j->nodes);
    bool suspected = false;
    json_t *node;
    size_t i;

    judge_scope(j);
    if (!has_cluster(j))
        return;
    json_array_foreach(j->nodes, i, node)
    {
        const char *version = version_of(node);

        if (node_has_left(j, node))
            continue;
        if (node_is_down(node))
            judge_down(j, node, &suspected);
        if (*version != '\0' && sw_release_of_version(version) < SW_RELEASE)
            report_add(j, &waited_for, node, "%s", version);
        else if (*version != '\0' && strcmp(version, newest) != 0)
            report_add(j, &older, node, "%s, and the newest is %s", version, newest);
    }
    judge_quorum(j);
    judge_keys(j);
}

/* SPDX-License-Identifier: Apache-2.0
 * judge.c - runs all checks, and has those of the daemon, its membership and its certificate. */
#include "cli/doctor/judge.h"

#include "cli/doctor/backups.h"
#include "cli/doctor/doctor.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define RENEWAL_GRACE_S 600.0 /* a failed renewal is repeated at least once a minute */

/* ---- the daemon that the client talks to ---- */

static void judge_daemon(struct judge *j)
{
    static const struct finding stopped = { SEVERITY_ERROR, "daemon",
                                            "swarmd is not running or does not answer",
                                            .advice =
                                                "If it does not start, \"" SHOW_LOG "\" shows why.",
                                            .fix = "systemctl restart swarmd" };
    static const struct finding remote = {
        SEVERITY_ERROR, "daemon", "The remote swarmd cannot be reached",
        .advice = "If you cannot log in to the node either, check the machine and the network.",
        .inspect = "swarm doctor"
    };
    static const struct finding denied = {
        SEVERITY_UNCHECKED, "daemon", "Everything, because you may not use the socket of swarmd",
        .inspect = "sudo swarm doctor"
    };
    static const struct finding rest = { SEVERITY_UNCHECKED, "daemon",
                                         "The firewall, the certificate and the rest of the swarm",
                                         .advice = "These checks need a running swarmd.",
                                         .inspect = "swarm doctor" };
    static const struct finding machine = {
        SEVERITY_UNCHECKED, "kernel", "The kernel, cgroups and disk",
        .advice = "Without swarmd, only root on the node itself can check them.",
        .inspect = "swarmd --check"
    };
    const json_t *node = json_array_get(j->nodes, 0);
    const char *error = js_str(j->facts, "Daemon.Error");

    if (js_bool(j->facts, "Daemon.Denied")) {
        report_add(j, &denied, node, "%s", error);
        return;
    }
    report_add(j, js_bool(j->facts, "Daemon.Remote") ? &remote : &stopped, node, "%s", error);
    report_add(j, &rest, node, "%s", "");
    if (js_get(node, "Facts.Machine.Items") != NULL)
        judge_machine(j, node);
    else
        report_add(j, &machine, node, "%s", "");
}

/* ---- one node ---- */

static void judge_certificate(struct judge *j, const json_t *node)
{
    static const struct finding invalid = {
        SEVERITY_ERROR, "certificates", "The node's certificate is not valid at the node's time",
        .advice = "The node renews it once its clock is right and it reaches a leader.",
        .fix = "timedatectl set-ntp true"
    };
    static const struct finding overdue = { SEVERITY_WARNING, "certificates",
                                            "The renewal of the node's certificate is overdue",
                                            .advice = "A renewal needs a leader.",
                                            .inspect = "journalctl -u swarmd -g certificate" };
    const json_t *cert = js_get(node, "Facts.Swarm.Certificate");
    int64_t now_ns = js_int(node, "Facts.Time");
    int64_t renew_ns = js_int(cert, "RenewAt");
    char from[SW_RFC3339_MAX], until[SW_RFC3339_MAX], now[SW_RFC3339_MAX];

    if (cert == NULL) /* the node is locked or in no swarm */
        return;
    sw_rfc3339(js_int(cert, "NotBefore") / SW_NS_PER_S * SW_NS_PER_S, from);
    sw_rfc3339(js_int(cert, "NotAfter") / SW_NS_PER_S * SW_NS_PER_S, until);
    sw_rfc3339(now_ns / SW_NS_PER_S * SW_NS_PER_S, now);
    if (now_ns < js_int(cert, "NotBefore") || now_ns > js_int(cert, "NotAfter"))
        report_add(j, &invalid, node, "valid from %s to %s, and the time is %s", from, until, now);
    else if (renew_ns != 0 && ((double)now_ns - (double)renew_ns) / SW_NS_PER_S > RENEWAL_GRACE_S)
        report_add(j, &overdue, node, "it expires at %s", until);
}

static void judge_membership(struct judge *j, const json_t *node)
{
    static const struct finding locked = { SEVERITY_ERROR, "quorum", "The manager is locked",
                                           .advice = "The command asks for the unlock key.",
                                           .fix = "swarm unlock" };
    static const struct finding manager = {
        SEVERITY_ERROR, "quorum", "The node's swarm-manager is not running or does not answer",
        .inspect = SHOW_LOG
    };
    static const struct finding disconnected = {
        SEVERITY_ERROR, "nodes", "The node is not connected to a leader",
        .advice = "If the managers are reachable, run \"swarm doctor\" on one of them.",
        .inspect = SHOW_LOG
    };
    static const struct finding trouble = { SEVERITY_WARNING, "nodes", "swarmd reports an error",
                                            .inspect = SHOW_LOG };
    const json_t *swarm = js_get(node, "Facts.Swarm");
    const char *error = js_str(swarm, "Error");

    if (swarm == NULL)
        return;
    if (js_bool(swarm, "Locked"))
        report_add(j, &locked, node, "%s", "");
    else if (!js_is(swarm, "ManagerError", ""))
        report_add(j, &manager, node, "%s", js_str(swarm, "ManagerError"));
    else if (js_bool(swarm, "Manager") && js_get(node, "Status") == NULL &&
             !js_bool(j->facts, "Info.Swarm.ControlAvailable"))
        report_add(j, &manager, node, "%s", js_str(j->facts, "Info.Swarm.Error"));
    else if (js_bool(swarm, "Connected") && error[0] != '\0')
        report_add(j, &trouble, node, "%s", error);
    else if (!js_bool(swarm, "Connected") && !js_bool(j->facts, "NoLeader"))
        report_add(j, &disconnected, node, "%s", error);
}

static void judge_missing_parts(struct judge *j, const json_t *node)
{
    static const struct {
        const char *part;
        const char *needed; /* the member of a part that has been collected */
        const char *check;
        const char *summary;
        bool in_swarm;
    } parts[] = {
        { "Machine", "Items", "kernel", "The kernel, cgroups and disk", false },
        { "Network", "Chains", "firewall", "The firewall", false },
        { "Connections", "Targets", "ports", "The TCP ports of other nodes", true },
        { "Overlay", "Paths", "ports", "The overlay port and the path MTU", true },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(parts); i++) {
        const json_t *part = js_get(js_get(node, "Facts"), parts[i].part);
        const struct finding f = { SEVERITY_UNCHECKED, parts[i].check, parts[i].summary,
                                   .inspect = SHOW_LOG };

        if ((!json_is_array(js_get(part, parts[i].needed)) || js_get(part, "Error") != NULL) &&
            (!parts[i].in_swarm || js_get(node, "Facts.Swarm") != NULL))
            report_add(j, &f, node, "%s", js_str(part, "Error"));
    }
}

static void judge_without_facts(struct judge *j, const json_t *node)
{
    static const struct finding down = { SEVERITY_UNCHECKED, "nodes", "Nodes that are down",
                                         .inspect = "swarm doctor --local" };
    static const struct finding disconnected = { SEVERITY_UNCHECKED, "nodes",
                                                 "Nodes that are disconnected",
                                                 .inspect = "swarm doctor --local" };
    static const struct finding failed = { SEVERITY_UNCHECKED, "nodes", "Nodes that did not answer",
                                           .inspect = "swarm doctor --local" };

    if (node_is_down(node))
        report_add(j, node_is_disconnected(node) ? &disconnected : &down, node, "%s", "");
    else
        report_add(j, &failed, node, "%s", js_str(node, "Error"));
}

static void judge_node(struct judge *j, const json_t *node)
{
    if (node_has_left(j, node))
        return;
    judge_problems(j, node);
    if (js_get(node, "Facts") == NULL) {
        judge_without_facts(j, node);
        return;
    }
    judge_membership(j, node);
    judge_certificate(j, node);
    judge_machine(j, node);
    judge_forwarding(j, node);
    judge_missing_parts(j, node);
}

/* ---- the swarm ---- */

static void judge_failed_requests(struct judge *j)
{
    static const struct {
        const char *fact;
        const char *check;
        const char *summary;
        const char *inspect;
    } requests[] = {
        { "Services", "volumes", "The tasks that wait for a volume", "swarm service ls" },
        { "ReplicatedVolumes", "volumes", "The replicated volumes", "swarm volume ls --all-nodes" },
        { "Backups", "backups", "The scheduled backups", "swarm snapshot status" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(requests); i++) {
        const json_t *error = js_get(js_get(j->facts, "Errors"), requests[i].fact);
        const struct finding f = { SEVERITY_UNCHECKED, requests[i].check, requests[i].summary,
                                   .inspect = requests[i].inspect };

        if (error != NULL)
            report_add(j, &f, NULL, "%s", js_text(error));
    }
}

json_t *doctor_judge(const json_t *facts)
{
    json_auto_t *by_id = json_object();
    json_auto_t *inbound = json_object();
    json_auto_t *found = json_object();
    struct judge j = { facts, js_get(facts, "Nodes"), by_id, inbound, found };
    json_t *node;
    size_t i;

    if (js_get(facts, "Daemon") != NULL) {
        judge_daemon(&j);
        return report_finish(&j);
    }
    json_array_foreach(j.nodes, i, node)
    {
        if (!js_is(node, "ID", ""))
            json_object_set(by_id, js_str(node, "ID"), node);
    }
    judge_ports(&j);
    judge_cluster(&j);
    judge_overlay(&j);
    judge_problem_list(&j);
    judge_replicated(&j);
    judge_backups(&j);
    judge_failed_requests(&j);
    json_array_foreach(j.nodes, i, node) judge_node(&j, node);
    return report_finish(&j);
}

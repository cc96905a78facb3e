/* SPDX-License-Identifier: Apache-2.0
 * problems.c - presents the managers' list of problems as findings.
 *
 * Summaries, remedies and commands come from this client's table of kinds. Of the response, only
 * names and details are shown, and they are shown as details, which the fault report redacts. */
#include <ctype.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/doctor/judge.h"
#include "common/base/macro.h"
#include "common/rules/problem_kinds.h"
#include "common/rules/task_status.h"

/* The kinds whose command is run on the node. The table's are for a manager, and may be doctor itself. */
static const struct {
    const char *kind;
    const char *fix;
    const char *inspect;
} on_node[] = {
    { "clock-wrong", .fix = "timedatectl set-ntp true" },
    { "disk-filling", .inspect = SHOW_DISK },
    { "manager-disk-low", .inspect = SHOW_DISK },
    { "manager-unwritable", .inspect = SHOW_DISK },
};

/* Return: the node that @problem is about, borrowed; NULL if it is not among the facts. */
static const json_t *node_of(const struct judge *j, const json_t *problem)
{
    return json_object_get(j->by_id, js_str(problem, "ID"));
}

const json_t *problem_of_node(const struct judge *j, const json_t *node, const char *kind,
                              bool *is_pending)
{
    for (int pending = 0; pending <= 1; pending++) {
        const json_t *problem;
        size_t i;

        json_array_foreach(js_get(j->facts, pending ? "Problems.Pending" : "Problems.Problems"), i,
                           problem)
        {
            if (!js_is(problem, "Kind", kind) || node_of(j, problem) != node)
                continue;
            *is_pending = pending;
            return problem;
        }
    }
    return NULL;
}

/* True if judge_forwarding() reports @problem, with the commands that fix it. */
static bool is_forwarding_diagnosed(const json_t *node, const json_t *problem)
{
    const json_t *chain;
    size_t i;

    if (!js_is(problem, "Kind", "forwarding-blocked") &&
        !js_is(problem, "Kind", "forwarding-filtered"))
        return false;
    json_array_foreach(js_get(node, "Facts.Network.Chains"), i, chain)
    {
        if (js_is(chain, "Hook", "forward"))
            return true;
    }
    return js_bool(node, "Facts.Network.ForwardingOff");
}

/* True if another check reports the same condition, with its cause or its nodes. */
static bool is_diagnosed(const struct judge *j, const json_t *problem)
{
    const json_t *node = node_of(j, problem);

    if (js_is(problem, "Kind", "quorum-lost"))
        return js_bool(j->facts, "NoLeader");
    if (js_is(problem, "Kind", "versions-mixed"))
        return has_cluster(j);
    if (js_is(problem, "Kind", "node-down") || js_is(problem, "Kind", "node-disconnected"))
        return node_is_down(node);
    if (js_is(problem, "Kind", "node-impaired") || js_is(problem, "Kind", "node-warning"))
        return js_len(node, "Status.Problems") + js_len(node, "Facts.Problems") > 0;
    return is_forwarding_diagnosed(node, problem);
}

/* "A service is in a crash loop". Release with sw_free(). */
static char *summary_of(const struct sw_problem_kind *k)
{
    const char *article = strchr("AEIOU", k->subject[0]) != NULL ? "An" : "A";

    if (text_prefix(k->subject, "The "))
        return cli_printf("%s %s", k->subject, k->predicate);
    return cli_printf("%s %c%s %s", k->object == SW_PROBLEM_OF_CLUSTER ? "The" : article,
                      tolower((unsigned char)k->subject[0]), k->subject + 1, k->predicate);
}

/* Scripts select findings by their check, and these two cases are older than the check "services". */
static const char *check_of(const struct sw_problem_kind *k, const json_t *problem)
{
    if (js_get(problem, "RunStartedAt") != NULL)
        return "jobs";
    if (sw_reason_info(sw_reason_parse(js_str(problem, "Reason")))->is_for_volume)
        return "volumes";
    return k->check;
}

static void choose_command(struct finding *f, const struct sw_problem_kind *k, const char *command)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(on_node); i++) {
        if (strcmp(on_node[i].kind, k->name) == 0) {
            f->fix = on_node[i].fix;
            f->inspect = on_node[i].inspect;
            return;
        }
    }
    f->on_manager = !text_prefix(command, "swarm doctor");
    f->inspect = f->on_manager ? command : SHOW_LOG;
}

/* Return: release with sw_free(); NULL if @node is not known. */
static char *removal_of(const json_t *node)
{
    const char *force = js_is(node, "Status.State", "down") ? "" : "--force ";
    const char *id = js_str(node, "ID");

    if (!is_word(id) || js_get(node, "Status") == NULL)
        return NULL;
    if (js_get(node, "ManagerStatus") != NULL)
        return cli_printf("swarm node demote %s && swarm node rm %s%s", id, force, id);
    return cli_printf("swarm node rm %s%s", force, id);
}

static void add_known(struct judge *j, const struct sw_problem_kind *k, const json_t *problem,
                      const json_t *node, bool is_pending)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf command = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *summary = summary_of(k);
    SW_CLEANUP(sw_free_ptr) char *removal = NULL;
    const char *name =
        node == NULL && k->object != SW_PROBLEM_OF_CLUSTER ? js_str(problem, "Name") : "";
    const char *detail = js_str(problem, "Detail");
    struct finding f = { k->severity == SW_PROBLEM_ERROR && !is_pending ? SEVERITY_ERROR
                                                                        : SEVERITY_WARNING,
                         check_of(k, problem), summary, .advice = k->remedy };

    sw_problem_command(k, js_str(problem, "Name"), js_str(problem, "ID"), &command);
    choose_command(&f, k, sw_buf_str(&command));
    if (strcmp(k->name, "node-left") == 0)
        removal = removal_of(node);
    if (removal != NULL)
        f.fix = removal;
    report_add(j, &f, node, "%s%s%s", name, name[0] != '\0' && detail[0] != '\0' ? ": " : "",
               detail);
}

bool judge_reported_problem(struct judge *j, const json_t *node, const json_t *reported)
{
    const struct sw_problem_kind *k = sw_problem_kind_by_name(js_str(reported, "Kind"));
    json_auto_t *problem = json_object();

    if (is_forwarding_diagnosed(node, reported))
        return true;
    if (k == NULL || k->source != SW_PROBLEM_REPORTED)
        return false;
    js_set_str(problem, "ID", js_str(node, "ID"));
    js_set_str(problem, "Detail", js_str(reported, "Message"));
    add_known(j, k, problem, node, false);
    return true;
}

/* A later version has added the kind. */
static void add_unknown(struct judge *j, const json_t *problem, const json_t *node, bool is_pending)
{
    const struct finding f = {
        is_pending || js_is(problem, "Severity", "warning") ? SEVERITY_WARNING : SEVERITY_ERROR,
        "problems", "The managers report a problem that this client does not know",
        .inspect = "swarm status", .on_manager = true
    };

    report_add(j, &f, node, "%s", js_str(problem, "Summary"));
}

/* If nodes were named, the problems of applications are left out. */
static bool is_selected(const struct judge *j, const json_t *problem)
{
    return !js_bool(j->facts, "OnlyNamedNodes") || js_is(problem, "Object", "node") ||
           js_is(problem, "Kind", "ca-rotation-unfinished");
}

static void judge_listed(struct judge *j, const json_t *problem, bool is_pending)
{
    const struct sw_problem_kind *k = sw_problem_kind_by_name(js_str(problem, "Kind"));
    const json_t *node = node_of(j, problem);
    json_auto_t *unlisted = NULL;

    if (!is_selected(j, problem) || is_diagnosed(j, problem))
        return;
    if (node == NULL && js_is(problem, "Object", "node")) {
        node = unlisted = json_object();
        js_set_str(unlisted, "ID", js_str(problem, "ID"));
        js_set_str(unlisted, "Description.Hostname", js_str(problem, "Name"));
        js_set_bool(unlisted, "Selected", !js_bool(j->facts, "OnlyNamedNodes"));
    }
    if (k != NULL)
        add_known(j, k, problem, node, is_pending);
    else
        add_unknown(j, problem, node, is_pending);
}

static bool is_listed(const json_t *problems, const char *kind, const char *id)
{
    const json_t *problem;
    size_t i;

    json_array_foreach(problems, i, problem)
    {
        if (js_is(problem, "Kind", kind) && js_is(problem, "ID", id))
            return true;
    }
    return false;
}

/* The managers list this wait only after up to a minute, so that a failover sends no alert. */
static void judge_volume_wait(struct judge *j, const json_t *service)
{
    static const char kind[] = "replicas-waiting";
    const char *wait = js_str(service, "ServiceStatus.VolumeWait");
    json_auto_t *problem = NULL;

    if (wait[0] == '\0' ||
        is_listed(js_get(j->facts, "Problems.Problems"), kind, js_str(service, "ID")))
        return;
    problem = json_object();
    js_set_str(problem, "Kind", kind);
    js_set_str(problem, "ID", js_str(service, "ID"));
    js_set_str(problem, "Name", js_str(service, "Spec.Name"));
    js_set_str(problem, "Detail", wait);
    /* Any reason for a volume selects the check. */
    js_set_str(problem, "Reason", sw_reason_info(SW_REASON_VOLUME_DOWN)->name);
    judge_listed(j, problem, true);
}

static void judge_completeness(struct judge *j, const json_t *list)
{
    static const struct finding failed = { SEVERITY_UNCHECKED, "problems",
                                           "The problems of services, volumes, routes and backups",
                                           .inspect = "swarm status" };
    static const struct finding outdated = {
        SEVERITY_UNCHECKED, "problems", "Problems that began after this manager lost its leader",
        .inspect = "swarm status"
    };
    static const struct finding truncated = {
        SEVERITY_UNCHECKED, "problems", "Further problems, because there are too many to list",
        .inspect = "swarm service ls"
    };
    const json_t *error = js_get(j->facts, "Errors.Problems");

    if (!json_is_array(js_get(list, "Problems")) && (error != NULL || has_cluster(j)))
        report_add(j, &failed, NULL, "%s", js_text(error));
    else if (js_get(list, "Problems") != NULL && !js_bool(list, "Current"))
        report_add(j, &outdated, NULL, "%s", "");
    if (js_bool(list, "Truncated"))
        report_add(j, &truncated, NULL, "%s", "");
}

void judge_problem_list(struct judge *j)
{
    const json_t *list = js_get(j->facts, "Problems");
    const json_t *problem, *service;
    size_t i;

    json_array_foreach(js_get(list, "Problems"), i, problem) judge_listed(j, problem, false);
    json_array_foreach(js_get(list, "Pending"), i, problem) judge_listed(j, problem, true);
    json_array_foreach(js_get(j->facts, "Services"), i, service) judge_volume_wait(j, service);
    judge_completeness(j, list);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "cli/base/text.h"
#include "cli/status/status.h"
#include "common/base/macro.h"

#define FROM_DAEMON "Error response from daemon: "

static void add_unchecked(json_t *report, char *text) /* @text is owned */
{
    js_append_str(js_arr(report, "Unchecked"), text);
    sw_free(text);
}

static char *reason_of(const struct sw_err *err)
{
    const char *text = err->msg + (text_prefix(err->msg, FROM_DAEMON) ? strlen(FROM_DAEMON) : 0);

    if (err->code == 0)
        return cli_strdup("the response is not understood");
    return cli_strndup(text, strcspn(text, "\n"));
}

static void add_failure(json_t *report, const char *what, const struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *reason = reason_of(err);

    add_unchecked(report, cli_printf("%s: %s", what, reason));
}

/* ---- without a summary ---- */

static const char *state_of_node(const json_t *swarm)
{
    const char *state = js_str(swarm, "LocalNodeState");

    if (strcmp(state, "active") != 0)
        return state[0] != '\0' ? state : "inactive";
    return js_bool(swarm, "ControlAvailable") ? "manager" : "worker";
}

static void add_own_node(json_t *report, const json_t *info)
{
    const json_t *swarm = js_get(info, "Swarm");
    json_t *node = js_obj(report, "LocalNode");

    js_set_str(node, "Hostname", js_str(info, "Name"));
    js_set_str(node, "State", state_of_node(swarm));
    js_set_str(node, "Error", js_str(swarm, "Error"));
    if (js_get(info, "ContainersRunning") != NULL)
        js_set_int(node, "ContainersRunning", js_int(info, "ContainersRunning"));
    if (js_int(swarm, "Nodes") > 0) {
        js_set_int(report, "Nodes.Total", js_int(swarm, "Nodes"));
        js_set_int(report, "Managers.Total", js_int(swarm, "Managers"));
    }
}

/* Return: NULL if the error of the request says it better. */
static const char *why_no_summary(const char *state, const struct sw_err *err)
{
    if (strcmp(state, "inactive") == 0)
        return "this node is not part of a swarm. Run \"swarm init\" or \"swarm join\".";
    if (strcmp(state, "locked") == 0)
        return "this manager is locked. Run \"swarm unlock\".";
    if (strcmp(state, "worker") == 0 && err->code != SW_E_PERMISSION)
        return "only a running manager knows it. Run \"swarm status\" on a manager, or \"swarm "
               "doctor --local\" to check this node.";
    return NULL;
}

/* A node whose swarmd has not started since the boot has no socket either. */
static const char *advice_without_daemon(const struct status_responses *r)
{
    if (r->has_no_endpoint)
        return "Which cluster to show: create one with \"swarm init USER@HOST...\", or select one "
               "with \"swarm context use\". If this machine is a node, run \"swarm doctor\".";
    return "Why the daemon does not answer: run \"swarm doctor\" on its node.";
}

static void explain_missing_summary(json_t *report, const struct status_responses *r)
{
    const char *what = js_get(report, "Problems") != NULL ? "The nodes, services, routes and data"
                                                          : "The state of the cluster";
    const char *why;

    if (r->info.body == NULL) {
        add_failure(report, what, &r->info.error);
        add_unchecked(report, cli_strdup(advice_without_daemon(r)));
        return;
    }
    add_own_node(report, r->info.body);
    why = why_no_summary(js_str(report, "LocalNode.State"), &r->summary.error);
    if (why != NULL)
        add_unchecked(report, cli_printf("%s: %s", what, why));
    else
        add_failure(report, what, &r->summary.error);
}

/* ---- with one ---- */

static json_t *stacks_of(const json_t *list)
{
    SW_CLEANUP(strv_fini) struct strv names = { 0 };
    const json_t *item;
    size_t i;

    json_array_foreach(list, i, item)
    {
        if (js_str(item, "Stack")[0] != '\0')
            sw_strs_insert(&names, js_str(item, "Stack"));
    }
    return js_strings(&names);
}

static void add_summary(json_t *report, const json_t *summary)
{
    static const char *const members[] = { "Time",     "Nodes",  "Managers", "FullestDisk",
                                           "Services", "Stacks", "Routes",   "Backups",
                                           "Alerts",   "Data" };
    const long long unconfirmed = js_int(summary, "Nodes.Unconfirmed");
    const json_t *node;
    size_t i;

    for (i = 0; i < SW_ARRAY_LEN(members); i++) {
        if (js_get(summary, members[i]) != NULL)
            js_set(report, members[i], json_copy(js_get(summary, members[i])));
    }
    js_set(report, "Stacks.Unconverged", stacks_of(js_get(report, "Services.Unconverged")));
    if (js_get(report, "Problems") != NULL)
        js_set(report, "Stacks.WithProblems", stacks_of(js_get(report, "Problems")));
    if (unconfirmed > 0)
        add_unchecked(
            report, cli_printf("The state of %lld node%s, which %s not reported since the managers "
                               "started. See \"swarm node ls\".",
                               unconfirmed, unconfirmed == 1 ? "" : "s",
                               unconfirmed == 1 ? "has" : "have"));
    json_array_foreach(js_get(report, "Data.IncompleteNodes"), i, node)
        add_unchecked(report, cli_printf("Some volumes of %s: it has too many to report them all.",
                                         js_text(node)));
}

static void add_problems(json_t *report, const json_t *list)
{
    js_set(report, "Problems", json_incref(js_get(list, "Problems")));
    js_set(report, "Pending",
           json_is_array(js_get(list, "Pending")) ? json_incref(js_get(list, "Pending"))
                                                  : json_array());
    if (js_bool(list, "Truncated"))
        add_unchecked(report, cli_strdup("Further problems: there are too many to list them all."));
}

/* A failure counts before it has lasted long enough to be a problem, unless it is expected for a while. */
static bool has_failing_service(const json_t *report)
{
    json_auto_t *expected = json_object();
    const json_t *item;
    size_t i;

    json_array_foreach(js_get(report, "Pending"), i, item)
        json_object_set_new(expected, js_str(item, "ID"), json_true());
    json_array_foreach(js_get(report, "Services.Unconverged"), i, item)
    {
        if (js_is(item, "Health", "failing") &&
            json_object_get(expected, js_str(item, "ID")) == NULL)
            return js_bool(report, "Current");
    }
    return false;
}

enum status_result status_result(const json_t *report)
{
    if (js_len(report, "Problems") > 0 || has_failing_service(report))
        return STATUS_PROBLEMS;
    return js_len(report, "Unchecked") > 0 ? STATUS_INCOMPLETE : STATUS_HEALTHY;
}

json_t *status_report(const struct status_responses *r)
{
    static const char *const names[] = { "healthy", "unhealthy", "incomplete" };
    bool has_summary = json_is_object(js_get(r->summary.body, "Nodes"));
    bool has_problems = json_is_array(js_get(r->problems.body, "Problems"));
    bool is_outdated = (has_summary && !js_bool(r->summary.body, "Current")) ||
                       (has_problems && !js_bool(r->problems.body, "Current"));
    json_t *report = json_pack("{s:s,s:b,s:[]}", "Status", "", "Current",
                               (has_summary || has_problems) && !is_outdated, "Unchecked");

    if (is_outdated)
        add_unchecked(report, cli_strdup("The present state: this manager has no leader or has not "
                                         "caught up with it."));
    if (has_problems)
        add_problems(report, r->problems.body);
    if (has_summary)
        add_summary(report, r->summary.body);
    else
        explain_missing_summary(report, r);
    if (has_summary && !has_problems)
        add_failure(report, "The problems", &r->problems.error);
    js_set_str(report, "Status", names[status_result(report)]);
    return report;
}

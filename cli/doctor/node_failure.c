/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/node_failure.h"

#include <string.h>

#include "cli/doctor/judge.h"

#define NODES_SHOWN   5u
#define NAMES_SHOWN   5u /* on one line */
#define REASONS_SHOWN 3u /* of one node */

/* ---- the member of the report ---- */

static json_t *printable_list(const json_t *texts)
{
    json_t *list = json_array();

    for (size_t i = 0; i < json_array_size(texts); i++)
        json_array_append_new(list, report_text(js_text(json_array_get(texts, i))));
    return list;
}

static json_t *unschedulable_list(const json_t *entries)
{
    json_t *list = json_array();
    json_t *e;
    size_t i;

    json_array_foreach(entries, i, e)
    {
        json_array_append_new(list, json_pack("{s:o,s:I,s:o}", "Service",
                                              report_text(js_str(e, "Service")), "Tasks",
                                              (json_int_t)js_int(e, "Tasks"), "Reason",
                                              report_text(js_str(e, "Reason"))));
    }
    return list;
}

static bool is_reachable_manager(const json_t *node)
{
    return js_is(node, "ManagerStatus.Reachability", "reachable");
}

/* A manager whose reachability is "unknown" does not vote yet. */
static bool quorum_needs_all_reachable(const json_t *nodes)
{
    size_t reachable = 0, unreachable = 0;
    json_t *node;
    size_t i;

    json_array_foreach(nodes, i, node)
    {
        reachable += is_reachable_manager(node);
        unreachable += js_is(node, "ManagerStatus.Reachability", "unreachable");
    }
    return reachable <= (reachable + unreachable) / 2 + 1;
}

static json_t *node_entry(const json_t *node, const json_t *impact, bool loses_quorum)
{
    json_t *entry = json_object();

    js_set(entry, "ID", report_text(js_str(node, "ID")));
    js_set(entry, "Hostname", report_text(node_name(node)));
    js_set_bool(entry, "LosesQuorum", loses_quorum);
    js_set(entry, "Volumes", printable_list(js_get(impact, "Volumes")));
    js_set(entry, "Images", printable_list(js_get(impact, "Images")));
    js_set(entry, "Services", printable_list(js_get(impact, "Services")));
    js_set(entry, "Unschedulable", unschedulable_list(js_get(impact, "Unschedulable")));
    js_set_int(entry, "UncheckedTasks", js_int(impact, "UncheckedTasks"));
    return entry;
}

void doctor_add_node_failure(json_t *report, const json_t *facts)
{
    const json_t *nodes = js_get(facts, "Nodes");
    bool all_needed = quorum_needs_all_reachable(nodes);
    json_auto_t *by_id = json_object();
    json_t *list, *node, *impact;
    size_t i;

    if (js_get(facts, "NodeFailure") == NULL)
        return;
    js_set(report, "NodeFailure.Error", report_text(js_str(facts, "NodeFailure.Error")));
    js_set_bool(report, "NodeFailure.SingleNode", json_array_size(nodes) == 1);
    list = js_arr(report, "NodeFailure.Nodes");
    json_array_foreach(js_get(facts, "NodeFailure.Nodes"), i, impact)
    {
        json_object_set(by_id, js_str(impact, "ID"), impact);
    }
    json_array_foreach(nodes, i, node)
    {
        impact = json_object_get(by_id, js_str(node, "ID"));
        if (impact != NULL && js_bool(node, "Selected"))
            json_array_append_new(
                list, node_entry(node, impact, all_needed && is_reachable_manager(node)));
    }
}

/* ---- text ---- */

/* In the order in which nodes are shown. */
enum impact { IMPACT_QUORUM, IMPACT_DATA, IMPACT_CAPACITY, IMPACT_OTHER, IMPACT_NONE };

static enum impact impact_of(const json_t *node)
{
    if (js_bool(node, "LosesQuorum"))
        return IMPACT_QUORUM;
    if (js_len(node, "Volumes") + js_len(node, "Images") > 0)
        return IMPACT_DATA;
    if (js_len(node, "Unschedulable") > 0)
        return IMPACT_CAPACITY;
    return js_len(node, "Services") > 0 || js_int(node, "UncheckedTasks") > 0 ? IMPACT_OTHER
                                                                              : IMPACT_NONE;
}

/* The digest of an image is cut to 12 digits. */
static void print_list(struct sw_buf *out, const char *title, const json_t *names)
{
    size_t n = json_array_size(names);

    if (n == 0)
        return;
    sw_buf_printf(out, "      %s: ", title);
    for (size_t i = 0; i < n && i < NAMES_SHOWN; i++) {
        const char *name = js_text(json_array_get(names, i));

        sw_buf_printf(out, "%s%.*s", i > 0 ? ", " : "",
                      (int)(strcspn(name, "@") + strlen("@sha256:") + 12), name);
    }
    if (n > NAMES_SHOWN)
        sw_buf_printf(out, " and %zu more", n - NAMES_SHOWN);
    sw_buf_putc(out, '\n');
}

static void print_tasks(struct sw_buf *out, const json_t *node)
{
    size_t n = js_len(node, "Unschedulable");

    print_list(out, "Services with all replicas there", js_get(node, "Services"));
    for (size_t i = 0; i < n && i < REASONS_SHOWN; i++) {
        const json_t *e = json_array_get(js_get(node, "Unschedulable"), i);
        long long tasks = js_int(e, "Tasks");

        sw_buf_printf(out, "      %lld task%s of %s would be pending: %s\n", tasks,
                      tasks == 1 ? "" : "s", js_str(e, "Service"), js_str(e, "Reason"));
    }
    if (n > REASONS_SHOWN)
        sw_buf_printf(out, "      Further services with pending tasks: %zu\n", n - REASONS_SHOWN);
    if (js_int(node, "UncheckedTasks") > 0)
        sw_buf_printf(out, "      Tasks for which the search for a node was not completed: %lld\n",
                      (long long)js_int(node, "UncheckedTasks"));
}

static void print_node(struct sw_buf *out, const json_t *node, bool single)
{
    sw_buf_printf(out, "  - %s:\n", js_str(node, "Hostname"));
    if (single)
        sw_buf_puts(out, "      It is the only node, so all services would stop.\n");
    else if (js_bool(node, "LosesQuorum"))
        sw_buf_puts(out, "      The swarm would lose its quorum, and no task would be replaced.\n");
    print_list(out, "Volumes with their only copy there", js_get(node, "Volumes"));
    print_list(out, "Images with their only copy there", js_get(node, "Images"));
    if (!single)
        print_tasks(out, node);
}

/* Return: the number of nodes whose failure would have an impact. */
static size_t print_worst_nodes(struct sw_buf *out, const json_t *advice)
{
    size_t n = 0, i;
    json_t *node;

    for (enum impact impact = 0; impact < IMPACT_NONE; impact++) {
        json_array_foreach(js_get(advice, "Nodes"), i, node)
        {
            if (impact_of(node) == impact && n++ < NODES_SHOWN)
                print_node(out, node, js_bool(advice, "SingleNode"));
        }
    }
    return n;
}

void doctor_print_node_failure(struct sw_buf *out, const json_t *report)
{
    const json_t *advice = js_get(report, "NodeFailure");
    size_t n = js_len(advice, "Nodes");
    size_t affected;

    if (n == 0 && js_is(advice, "Error", ""))
        return;
    sw_buf_puts(out, "ADVICE What if a node dies?\n");
    if (!js_is(advice, "Error", ""))
        sw_buf_printf(out, "  - Unknown: %s\n", js_str(advice, "Error"));
    affected = print_worst_nodes(out, advice);
    if (affected > NODES_SHOWN)
        sw_buf_printf(out,
                      "  - %zu more like these: run \"swarm doctor NODE\", or use --format json.\n",
                      affected - NODES_SHOWN);
    if (affected < n)
        sw_buf_printf(out,
                      "  - %s: the quorum and all services, volumes and images would remain.\n",
                      n == 1 ? js_str(json_array_get(js_get(advice, "Nodes"), 0), "Hostname")
                      : affected > 0 ? "Any other checked node"
                                     : "Any checked node");
    sw_buf_putc(out, '\n');
}

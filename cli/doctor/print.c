/* SPDX-License-Identifier: Apache-2.0
 * print.c - the report as text. Its length does not depend on how many nodes share a finding. */
#include <string.h>

#include "cli/doctor/backups.h"
#include "cli/doctor/doctor.h"
#include "cli/doctor/judge.h"
#include "cli/doctor/node_failure.h"

#define NAMES_SHOWN   8u /* on one line */
#define DETAILS_SHOWN 5u /* lines of one finding */

static void print_names(struct sw_buf *out, const json_t *names)
{
    size_t n = json_array_size(names);

    for (size_t i = 0; i < n && i < NAMES_SHOWN; i++)
        sw_buf_printf(out, "%s%s", i > 0 ? ", " : "", js_text(json_array_get(names, i)));
    if (n > NAMES_SHOWN)
        sw_buf_printf(out, " and %zu more", n - NAMES_SHOWN);
}

/* One line for each distinct detail, and one for all nodes whose details do not fit. */
static void print_nodes(struct sw_buf *out, const json_t *nodes)
{
    json_auto_t *by_detail = json_object();
    json_auto_t *others = json_array();
    const char *detail;
    json_t *value;
    size_t i;

    json_array_foreach(nodes, i, value)
    {
        json_t *names;

        detail = js_str(value, "Detail");
        if (json_object_get(by_detail, detail) == NULL &&
            json_object_size(by_detail) < DETAILS_SHOWN)
            json_object_set_new(by_detail, detail, json_array());
        names = json_object_get(by_detail, detail);
        js_append_str(names != NULL ? names : others, js_str(value, "Hostname"));
    }
    json_object_foreach(by_detail, detail, value)
    {
        sw_buf_puts(out, "  - ");
        print_names(out, value);
        sw_buf_printf(out, "%s%s\n", detail[0] != '\0' ? ": " : "", detail);
    }
    if (json_array_size(others) > 0) {
        sw_buf_puts(out, "  - also ");
        print_names(out, others);
        sw_buf_putc(out, '\n');
    }
}

static const char *place(const json_t *f)
{
    if (js_is(f, "RunOn", "manager"))
        return "a manager";
    return js_len(f, "Nodes") == 1 ? "that node" : "each of these nodes";
}

static void print_finding(struct sw_buf *out, const json_t *f)
{
    const char *label = js_is(f, "Severity", "error")     ? "ERROR"
                        : js_is(f, "Severity", "warning") ? "WARNING"
                                                          : "NOT CHECKED";

    sw_buf_printf(out, "%s [%s] %s\n", label, js_str(f, "Check"), js_str(f, "Summary"));
    if (!js_is(f, "Detail", ""))
        sw_buf_printf(out, "  - %s\n", js_str(f, "Detail"));
    print_nodes(out, js_get(f, "Nodes"));
    if (!js_is(f, "Advice", ""))
        sw_buf_printf(out, "  %s\n", js_str(f, "Advice"));
    sw_buf_printf(out, "  To %s, run on %s:\n      %s\n\n",
                  js_bool(f, "Fixes") ? "fix it" : "find out more", place(f), js_str(f, "Command"));
}

static const char *plural(size_t n)
{
    return n == 1 ? "" : "s";
}

void doctor_print(struct sw_buf *out, const json_t *report)
{
    size_t nodes = (size_t)js_int(report, "NodesChecked");
    size_t findings = js_len(report, "Findings");
    size_t unchecked = js_len(report, "Unchecked");
    json_t *f;
    size_t i;

    json_array_foreach(js_get(report, "Findings"), i, f) print_finding(out, f);
    json_array_foreach(js_get(report, "Unchecked"), i, f) print_finding(out, f);
    doctor_print_backups(out, report);
    doctor_print_node_failure(out, report);
    sw_buf_printf(out, "Checked %zu node%s: ", nodes, plural(nodes));
    if (findings > 0)
        sw_buf_printf(out, "%zu finding%s", findings, plural(findings));
    else
        sw_buf_puts(out, "no findings");
    sw_buf_puts(out, unchecked > 0 ? ". Some checks could not be run.\n" : ".\n");
}

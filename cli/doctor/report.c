/* SPDX-License-Identifier: Apache-2.0
 * report.c - collects findings and merges equal ones. All text enters the report here. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "cli/doctor/backups.h"
#include "cli/doctor/doctor.h"
#include "cli/doctor/judge.h"
#include "cli/doctor/node_failure.h"

#define WORD_MAX   127
#define DETAIL_MAX 512 /* bytes of one detail; further ones are appended up to this length */

static const char *const severity_names[SEVERITIES] = { "error", "warning", "unchecked" };

bool is_word(const char *s)
{
    size_t n = strspn(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-");

    return n > 0 && n <= WORD_MAX && s[n] == '\0' && s[0] != '-' && s[0] != '.';
}

const char *node_name(const json_t *node)
{
    const char *name = js_str(node, "Description.Hostname");

    return name[0] != '\0' ? name : js_str(node, "ID");
}

bool has_cluster(const struct judge *j)
{
    return js_get(json_array_get(j->nodes, 0), "Status") != NULL;
}

bool node_has_left(const struct judge *j, const json_t *node)
{
    bool ignored;

    return problem_of_node(j, node, "node-left", &ignored) != NULL;
}

bool node_is_down(const json_t *node)
{
    return js_is(node, "Reason", "disconnected") ||
           (js_get(node, "Status") != NULL && !js_is(node, "Status.State", "ready"));
}

bool node_is_disconnected(const json_t *node)
{
    return js_is(node, "Status.State", "disconnected");
}

/* Control characters could move the cursor or fake a line of the report, and some other Unicode
 * characters reorder the text. */
json_t *report_text(const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *copy = cli_strdup(text);

    for (char *c = copy; *c != '\0'; c++)
        if ((unsigned char)*c < 0x20 || (unsigned char)*c > 0x7e)
            *c = *c == '\n' ? ' ' : '?';
    return json_string(copy);
}

static void set_text(json_t *object, const char *key, const char *text)
{
    json_object_set_new(object, key, report_text(text));
}

static json_t *finding_json(const struct finding *f, bool has_node)
{
    json_t *o = json_object();

    set_text(o, "Severity", severity_names[f->severity]);
    set_text(o, "Check", f->check);
    set_text(o, "Summary", f->summary);
    set_text(o, "Advice", f->advice);
    set_text(o, "Command", f->fix != NULL ? f->fix : f->inspect);
    js_set_bool(o, "Fixes", f->fix != NULL);
    set_text(o, "RunOn", f->on_manager || !has_node ? "manager" : "node");
    json_object_set_new(o, "Nodes", json_object()); /* by ID and name, until report_finish() */
    return o;
}

static void add_detail(json_t *entry, const char *detail)
{
    const char *before = js_str(entry, "Detail");
    SW_CLEANUP(sw_free_ptr) char *both = NULL;

    if (before[0] == '\0') {
        set_text(entry, "Detail", detail);
    } else if (strstr(before, detail) == NULL && strlen(before) + strlen(detail) < DETAIL_MAX) {
        both = cli_printf("%s; %s", before, detail);
        set_text(entry, "Detail", both);
    }
}

/* Return: the member @key of @object, borrowed. It is set to @fresh (owned) if it is absent. */
static json_t *find_or_add(json_t *object, const char *key, json_t *fresh)
{
    if (json_object_get(object, key) == NULL)
        json_object_set_nocheck(object, key, fresh);
    json_decref(fresh);
    return json_object_get(object, key);
}

void report_add(struct judge *j, const struct finding *f, const json_t *node, const char *format,
                ...)
{
    SW_CLEANUP(sw_free_ptr) char *key = NULL;
    SW_CLEANUP(sw_free_ptr) char *node_key = NULL;
    char detail[DETAIL_MAX];
    json_t *finding, *entry;
    va_list ap;

    if (node != NULL && !js_bool(node, "Selected"))
        return;
    va_start(ap, format);
    (void)vsnprintf(detail, sizeof(detail), format, ap);
    va_end(ap);
    finding = finding_json(f, node != NULL);
    key = cli_printf("%d\n%s\n%s", f->severity, f->summary, js_str(finding, "Command"));
    finding = find_or_add(j->found, key, finding);
    if (node == NULL) {
        add_detail(finding, detail);
        return;
    }
    entry = json_object();
    set_text(entry, "ID", js_str(node, "ID"));
    set_text(entry, "Hostname", node_name(node));
    node_key = cli_printf("%s\n%s", js_str(node, "ID"), node_name(node));
    add_detail(find_or_add(js_get(finding, "Nodes"), node_key, entry), detail);
}

static json_t *finished(const json_t *finding)
{
    json_t *o = json_copy((json_t *)(uintptr_t)finding);
    json_t *nodes = json_array();
    const char *key;
    json_t *entry;

    json_object_foreach(js_get(finding, "Nodes"), key, entry) json_array_append(nodes, entry);
    json_object_set_new(o, "Nodes", nodes);
    js_put(o, "Detail", js_str(finding, "Detail"));
    return o;
}

enum doctor_status doctor_status(const json_t *report)
{
    if (js_len(report, "Findings") > 0)
        return DOCTOR_FINDINGS;
    return js_len(report, "Unchecked") > 0 ? DOCTOR_INCOMPLETE : DOCTOR_HEALTHY;
}

json_t *report_finish(const struct judge *j)
{
    static const char *const statuses[] = { "healthy", "unhealthy", "incomplete" };
    json_t *report =
        json_pack("{s:s,s:i,s:[],s:[]}", "Status", "", "NodesChecked", 0, "Findings", "Unchecked");
    int64_t checked = 0;
    const char *key;
    json_t *value;
    size_t i;

    for (enum severity s = 0; s < SEVERITIES; s++) {
        json_t *list = js_get(report, s == SEVERITY_UNCHECKED ? "Unchecked" : "Findings");

        json_object_foreach(j->found, key, value)
        {
            if (js_is(value, "Severity", severity_names[s]))
                json_array_append_new(list, finished(value));
        }
    }
    json_array_foreach(j->nodes, i, value)
    {
        checked += js_bool(value, "Selected") && js_get(value, "Facts") != NULL;
    }
    js_set_int(report, "NodesChecked", checked);
    js_set_str(report, "Status", statuses[doctor_status(report)]);
    doctor_add_backups(report, j->facts);
    doctor_add_node_failure(report, j->facts);
    return report;
}

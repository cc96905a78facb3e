/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/backups.h"

#include <string.h>

#include "cli/base/text.h"
#include "common/base/time.h"
#include "common/rules/node/software.h"

#define SHOWN_MAX 10

static void judge_restic(struct judge *j, const json_t *node)
{
    static const struct finding unusable = {
        SEVERITY_WARNING, "backups", "A manager cannot run restic",
        .advice = "Backups fail whenever this manager has to make them. \"" SW_INSTALL_COMMAND "\" "
                  "installs restic on all nodes over SSH. On Fedora and RHEL (with "
                  "EPEL), use \"dnf install restic\". If the package is older than 0.14, get "
                  "restic from https://restic.net.",
        .fix = "apt-get update && apt-get install -y restic"
    };
    static const struct finding unknown = { SEVERITY_UNCHECKED, "backups",
                                            "Whether a manager can run restic",
                                            .inspect = "restic version" };
    SW_CLEANUP(sw_free_ptr) char *prefix = cli_printf("on %s: ", node_name(node));
    const char *error = js_str(node, "Restic.Error");

    if (text_prefix(error, prefix)) /* the report names the node itself */
        error += strlen(prefix);
    if (js_get(node, "Restic") != NULL)
        report_add(j, js_bool(node, "Restic.Unusable") ? &unusable : &unknown, node, "%s", error);
}

void judge_backups(struct judge *j)
{
    for (size_t i = 0; i < json_array_size(j->nodes); i++)
        judge_restic(j, json_array_get(j->nodes, i));
}

static int64_t time_s(const json_t *object, const char *path)
{
    int64_t ns;

    return sw_rfc3339_parse(js_str(object, path), &ns) && ns > 0 ? ns / SW_NS_PER_S : 0;
}

static int64_t age_s(const json_t *entry)
{
    return js_get(entry, "AgeSeconds") != NULL ? js_int(entry, "AgeSeconds") : INT64_MAX;
}

/* @entry is owned. */
static void insert_oldest_first(json_t *list, json_t *entry)
{
    size_t at = json_array_size(list);

    while (at > 0 && age_s(json_array_get(list, at - 1)) < age_s(entry))
        at--;
    json_array_insert_new(list, at, entry);
}

void doctor_add_backups(json_t *report, const json_t *facts)
{
    const int64_t now_s = time_s(facts, "Info.SystemTime");
    const json_t *volume;
    size_t i;

    if (js_get(facts, "Backups") == NULL)
        return;
    js_set(report, "Backups",
           json_pack("{s:o,s:[],s:[]}", "State", report_text(js_str(facts, "Backups.State")),
                     "Volumes", "Excluded"));
    json_array_foreach(js_get(facts, "Backups.Volumes"), i, volume)
    {
        SW_CLEANUP(sw_free_ptr)
        char *name = cli_printf("%s/%s", js_str(volume, "Hostname"), js_str(volume, "Name"));
        json_t *entry = json_pack("{s:o}", "Volume", report_text(name));
        int64_t saved_s = time_s(volume, "SavedAt");

        if (saved_s != 0)
            js_set_int(entry, "AgeSeconds", now_s > saved_s ? now_s - saved_s : 0);
        if (js_get(volume, "Excluded") == NULL) {
            insert_oldest_first(js_get(report, "Backups.Volumes"), entry);
        } else {
            js_set(entry, "Reason", report_text(js_str(volume, "Excluded")));
            json_array_append_new(js_get(report, "Backups.Excluded"), entry);
        }
    }
    json_array_foreach(js_get(facts, "Backups.Unsaved"), i, volume)
    {
        SW_CLEANUP(sw_free_ptr)
        char *name = cli_printf("%s:%s", js_str(volume, "Hostname"), js_str(volume, "Name"));

        if (js_get(volume, "Name") != NULL)
            json_array_append_new(js_get(report, "Backups.Excluded"),
                                  json_pack("{s:o,s:o}", "Volume", report_text(name), "Reason",
                                            report_text(js_str(volume, "Reason"))));
    }
}

static void print_list(struct sw_buf *out, const char *title, const json_t *list)
{
    if (json_array_size(list) > 0)
        sw_buf_printf(out, "  %s:\n", title);
    for (size_t i = 0; i < json_array_size(list) && i < SHOWN_MAX; i++) {
        const json_t *entry = json_array_get(list, i);
        char span[SW_SPAN_MAX];

        sw_span(js_int(entry, "AgeSeconds") * SW_NS_PER_S, span);
        sw_buf_printf(out, "  - %s", js_str(entry, "Volume"));
        if (js_get(entry, "Reason") != NULL)
            sw_buf_printf(out, ": %s\n", js_str(entry, "Reason"));
        else if (js_get(entry, "AgeSeconds") != NULL)
            sw_buf_printf(out, " (%s ago)\n", span);
        else
            sw_buf_puts(out, " (never)\n");
    }
    if (json_array_size(list) > SHOWN_MAX)
        sw_buf_printf(out, "  - and %zu more; see \"swarm volume ls --all-nodes\"\n",
                      json_array_size(list) - SHOWN_MAX);
}

void doctor_print_backups(struct sw_buf *out, const json_t *report)
{
    if (js_get(report, "Backups") == NULL)
        return;
    sw_buf_printf(out, "Backups are %s.\n", js_str(report, "Backups.State"));
    print_list(out, "Last saved, oldest first", js_get(report, "Backups.Volumes"));
    print_list(out, "Not backed up", js_get(report, "Backups.Excluded"));
    sw_buf_putc(out, '\n');
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/system/doctor_report.h"

#include <string.h>
#include <sys/utsname.h>

#include "cli/base/text.h"
#include "cli/client/process.h"
#include "cli/doctor/fault_report.h"
#include "cli/render/escape.h"
#include "common/base/time.h"
#include "common/base/version.h"
#include "common/rules/journal.h"

#define JOURNAL_TIMEOUT_S 20

/* The response is the list, or an object that has it as the member @name. */
static void collect_list(struct client *c, json_t *facts, const char *name, const char *path)
{
    json_auto_t *answer = NULL;
    struct sw_err err;

    if (client_call(c, "GET", path, NULL, &answer, &err) < 0)
        js_put(js_obj(facts, "Errors"), name, err.msg);
    else
        json_object_set(facts, name, json_is_object(answer) ? js_get(answer, name) : answer);
}

/* Return: the daemon's node, borrowed; NULL if it is not selected. */
static json_t *own_node(const json_t *facts)
{
    json_t *node;
    size_t i;

    json_array_foreach(js_get(facts, "Nodes"), i, node)
    {
        if (js_bool(node, "Selected") && js_is(node, "ID", js_str(facts, "Info.Swarm.NodeID")))
            return node;
    }
    return NULL;
}

/* The node's own API is not subject to its policy, and does not depend on the leader's version. */
static void collect_own_details(struct client *c, json_t *node)
{
    json_auto_t *own = NULL;
    struct sw_err ignored;

    if (client_call(c, "POST", "/diagnose?details=1", NULL, &own, &ignored) == 0)
        json_object_set(js_obj(node, "Facts"), "Details", js_get(own, "Details"));
}

static void ignore_line(void *arg, const char *line)
{
    (void)arg;
    (void)line;
}

static void collect_journal(json_t *facts, json_t *node)
{
    static const char *const command[] = { SW_JOURNAL_COMMAND, NULL };
    SW_CLEANUP(process_fini) struct process p = PROCESS_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };
    const struct process_io io = { .output = &text,
                                   .on_error_line = ignore_line,
                                   .timeout_s = JOURNAL_TIMEOUT_S };
    struct utsname name;
    struct sw_err ignored;

    if (uname(&name) == 0)
        js_set_str(node, "Facts.Details.Kernel", name.release);
    if (process_start(&p, command, (struct process_options){ .no_terminal = true }, &ignored) < 0 ||
        process_wait(&p, &io, &ignored) != 0 || text.len == 0) {
        js_set_str(facts, "Errors.Journal", "it is empty, or only root can read it");
        return;
    }
    text_split(sw_buf_str(&text), '\n', &lines);
    js_set(node, "Facts.Details.Log", js_strings(&lines));
}

static void collect(struct client *c, bool is_local, json_t *facts)
{
    bool has_cluster = js_get(json_array_get(js_get(facts, "Nodes"), 0), "Status") != NULL;
    json_t *own = own_node(facts);
    char now[SW_RFC3339_MAX];

    sw_rfc3339(sw_now_ns(), now);
    js_set_str(facts, "Client.Version", sw_version);
    js_set_str(facts, "Client.Time", now);
    if (own != NULL && js_bool(facts, "Daemon.Remote")) /* its URL may contain a password */
        js_set_str(own, "Description.Hostname", "remote host");
    if (has_cluster)
        collect_list(c, facts, "Tasks", "/tasks");
    if (js_get(facts, "Daemon") == NULL) {
        collect_list(c, facts, "Networks", "/networks");
        collect_list(c, facts, "Containers", "/containers/json?all=1");
        collect_list(c, facts, "Volumes", "/volumes");
    }
    if (own != NULL && has_cluster && js_get(own, "Facts.Details.Log") == NULL)
        collect_own_details(c, own);
    if (own != NULL && is_local && js_get(own, "Facts.Details") == NULL)
        collect_journal(facts, own);
}

int doctor_report_write(struct client *c, bool is_local, json_t *facts, struct output_file *file,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *text = NULL;
    json_auto_t *report = NULL;
    json_t *missing;
    size_t i;

    collect(c, is_local, facts);
    report = fault_report_new(facts);
    text = json_dumps(report, JSON_INDENT(2) | JSON_ENSURE_ASCII | JSON_REAL_PRECISION(6));
    if (text == NULL)
        return sw_err_set(err, SW_E_INTERNAL, "cannot encode the report");
    if (output_file_write(file, text, strlen(text), err) < 0 ||
        output_file_write(file, "\n", 1, err) < 0 || output_file_commit(file, err) < 0)
        return err->code;
    json_array_foreach(js_get(report, "Missing"), i, missing)
    {
        escape_printf(stderr, "INCOMPLETE %s: %s%s%s\n", js_str(missing, "What"),
                      js_str(missing, "Reason"), js_get(missing, "Error") != NULL ? ": " : "",
                      js_str(missing, "Error"));
    }
    fputs(
        "The report is written. It contains names and IP addresses: read it before you share it.\n",
        stderr);
    return 0;
}

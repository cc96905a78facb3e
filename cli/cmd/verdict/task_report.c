/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/verdict/task_report.h"

#include "cli/client/frames.h"
#include "cli/cmd/service/service_why.h"
#include "common/base/time.h"

#define REQUEST_MS 5000
#define LOG_QUERY  "/logs?stdout=1&stderr=1&tail=10"

/* The report shows one task for each reason. Return: borrowed; NULL if there is none like @task. */
static json_t *find_entry(const json_t *report, const json_t *task)
{
    json_t *similar = NULL;
    json_t *entry;
    size_t i;

    json_array_foreach(js_get(report, "Tasks"), i, entry)
    {
        if (js_is(entry, "ID", js_str(task, "ID")))
            return entry;
        if (js_is(entry, "Reason", js_str(task, "Status.Err")))
            similar = entry;
    }
    return similar;
}

/* Return: what the report would say of @task; for json_decref(). */
static json_t *entry_of(const json_t *task)
{
    json_t *entry = json_object();

    js_set_str(entry, "Name", "Task");
    js_set_str(entry, "ID", js_str(task, "ID"));
    js_set_str(entry, "State", js_str(task, "Status.State"));
    js_set_str(entry, "Timestamp", js_str(task, "Status.Timestamp"));
    js_set_str(entry, "Reason",
               js_str(task, *js_str(task, "Status.Err") != '\0' ? "Status.Err" : "Status.Message"));
    return entry;
}

static int append_frame(void *out, enum frame_stream stream, const char *data, size_t n,
                        struct sw_err *err)
{
    (void)stream;
    (void)err;
    sw_buf_add(out, data, n);
    return 0;
}

/* The leader has the output only of tasks that have failed. */
static void add_log(struct cli *cli, const json_t *task, json_t *entry)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf raw = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(frames_fini) struct frames frames = { .on_frame = append_frame, .arg = &text };
    struct sw_err ignored;

    if (inspect_path(cli, "/tasks/{}" LOG_QUERY, js_str(task, "ID"), &raw, &ignored) < 0)
        return;
    if (js_bool(task, "Spec.ContainerSpec.TTY"))
        sw_buf_puts(&text, sw_buf_str(&raw));
    else
        (void)frames_push(&frames, sw_buf_str(&raw), raw.len, &ignored);
    if (text.len > 0)
        js_set_str(entry, "Output", sw_buf_str(&text));
}

static void report_task(struct cli *cli, const json_t *task, const char *output)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *report = NULL;
    json_auto_t *entry = NULL;
    struct sw_err ignored;

    client_set_timeout(cli->client, REQUEST_MS);
    (void)cmd_call(cli, "GET /services/{}/why", js_str(task, "ServiceID"), NULL, &report, &ignored);
    entry = json_incref(find_entry(report, task));
    if (entry == NULL)
        entry = entry_of(task);
    if (js_get(entry, "Output") == NULL && *output != '\0')
        js_set_str(entry, "Output", output);
    if (js_get(entry, "Output") == NULL &&
        *js_str(task, "Status.ContainerStatus.ContainerID") != '\0')
        add_log(cli, task, entry);
    client_set_timeout(cli->client, 0);
    service_why_task(&text, entry, sw_now_ns());
    fputs(sw_buf_str(&text), stderr);
}

void task_report(struct cli *cli, const json_t *task)
{
    if (task != NULL)
        report_task(cli, task, "");
}

void task_report_id(struct cli *cli, const char *id, const char *output)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *task = NULL;
    struct sw_err ignored;

    client_set_timeout(cli->client, REQUEST_MS);
    if (*id != '\0' && cmd_get(cli, "/tasks/", id, &task, &ignored) == 0)
        report_task(cli, task, output);
    else if (*output != '\0')
        service_why_output(&text, output);
    client_set_timeout(cli->client, 0);
    fputs(sw_buf_str(&text), stderr);
}

/* SPDX-License-Identifier: Apache-2.0
 * service_runs.c - "service runs": the next firing of a scheduled job, and what became of the
 * earlier ones. */
#include <time.h>

#include "cli/cmd/service/service.h"
#include "common/base/macro.h"
#include "common/base/time.h"

static const struct table_column columns[] = {
    { "Run", "RUN" },     { "Scheduled", "SCHEDULED" }, { "State", "STATE" },
    { "Delay", "DELAY" }, { "Duration", "DURATION" },   { "Message", "MESSAGE" },
};
static const struct table table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.Run}}\t{{.Scheduled}}\t{{.State}}\t{{.Delay}}\t{{.Duration}}\t{{.Message}}",
    "Run",
};

/* In the client's zone, with the offset, because the job may have another zone. */
static void put_time(struct sw_buf *out, int64_t ns)
{
    time_t seconds = (time_t)(ns / SW_NS_PER_S);
    char text[SW_RFC3339_MAX];
    struct tm tm;

    if (localtime_r(&seconds, &tm) != NULL && strftime(text, sizeof(text), "%F %T %z", &tm) > 0)
        sw_buf_puts(out, text);
}

static void set_duration(json_t *row, const char *field, int64_t from_ns, int64_t to_ns)
{
    char text[SW_DURATION_MAX] = "";

    if (from_ns != 0 && to_ns >= from_ns)
        sw_duration_format((to_ns - from_ns) / SW_NS_PER_MS * SW_NS_PER_MS, text);
    js_set_str(row, field, text);
}

static json_t *row_of(const json_t *run)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf number = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf scheduled = SW_BUF_INIT;
    json_t *row = json_object();

    if (js_get(run, "JobIteration") != NULL)
        sw_buf_printf(&number, "%lld", (long long)js_int(run, "JobIteration.Index"));
    put_time(&scheduled, cmd_time(run, "ScheduledAt"));
    if (js_get(run, "LastScheduledAt") != NULL) {
        sw_buf_puts(&scheduled, " to ");
        put_time(&scheduled, cmd_time(run, "LastScheduledAt"));
    }
    if (js_bool(run, "Manual"))
        sw_buf_puts(&scheduled, " (manual)");
    js_set_str(row, "Run", sw_buf_str(&number));
    js_set_str(row, "Scheduled", sw_buf_str(&scheduled));
    js_set_str(row, "State", js_str(run, "State"));
    set_duration(row, "Delay", js_bool(run, "Manual") ? 0 : cmd_time(run, "ScheduledAt"),
                 cmd_time(run, "StartedAt"));
    set_duration(row, "Duration", cmd_time(run, "StartedAt"), cmd_time(run, "EndedAt"));
    js_set_str(row, "Message", js_str(run, "Message"));
    return row;
}

int service_run_runs(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *service = NULL;
    json_auto_t *rows = json_array();
    const json_t *runs;

    if (cmd_get(cli, "/services/", args->pos.v[0], &service, err) < 0)
        return err->code;
    if (js_get(service, "CronStatus") == NULL)
        return sw_err_set(err, SW_E_INVALID, "service %s has no schedule", args->pos.v[0]);
    if (js_get(service, "CronStatus.NextRunAt") != NULL) {
        json_auto_t *next = json_pack("{s:s,s:s}", "State", "next", "ScheduledAt",
                                      js_str(service, "CronStatus.NextRunAt"));

        json_array_append_new(rows, row_of(next));
    }
    runs = js_get(service, "CronStatus.Runs");
    for (size_t i = json_array_size(runs); i-- > 0;)
        json_array_append_new(rows, row_of(json_array_get(runs, i)));
    return cmd_table(&table, rows, args, err);
}

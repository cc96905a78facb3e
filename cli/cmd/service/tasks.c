/* SPDX-License-Identifier: Apache-2.0
 *
 * The table of tasks: service ps, node ps, stack ps. */
#include <stdlib.h>
#include <string.h>

#include "cli/base/sort.h"
#include "cli/base/text.h"
#include "cli/cmd/names.h"
#include "cli/cmd/natural.h"
#include "cli/cmd/service/service.h"
#include "cli/render/human.h"
#include "cli/spec/imageref.h"
#include "cli/spec/ports.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define ERROR_MAX 30

static const struct table_column columns[] = {
    { "ID", "ID" },
    { "Name", "NAME" },
    { "Image", "IMAGE" },
    { "Node", "NODE" },
    { "DesiredState", "DESIRED STATE" },
    { "CurrentState", "CURRENT STATE" },
    { "Error", "ERROR" },
    { "Ports", "PORTS" },
    { "Volume", "VOLUME" },
};
const struct table task_table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.ID}}\t{{.Name}}\t{{.Image}}\t{{.Node}}\t{{.DesiredState}}\t{{.CurrentState}}\t{{.Error}}\t{"
    "{.Ports}}",
    "ID",
};

/* Prints the table with an additional VOLUME column, which Docker does not have. Used only if a
 * listed task has a VolumeNote. */
static int print_with_volumes(json_t *rows, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *format = cli_printf("%s\t{{.Volume}}", task_table.standard);
    struct table table = task_table;
    size_t i;
    json_t *row;

    table.standard = format;
    json_array_foreach(rows, i, row)
    {
        if (js_get(row, "Volume") == NULL)
            js_set_str(row, "Volume", "");
    }
    return cmd_table_configured(&table, rows, args, "tasksFormat", err);
}

char *task_slot_name(const char *service, const json_t *task)
{
    if (js_int(task, "Slot") != 0)
        return cli_printf("%s.%lld", service, (long long)js_int(task, "Slot"));
    return cli_printf("%s.%s", service, js_str(task, "NodeID"));
}

static char *current_state(const json_t *task)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf age = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *lower = NULL;

    human_state(&b, js_str(task, "Status.State"));
    human_duration(&age, sw_now_ns() - cmd_time(task, "Status.Timestamp"));
    lower = text_lower(sw_buf_str(&age));
    sw_buf_printf(&b, " %s ago", lower);
    return cli_take(&b);
}

static char *error_text(const json_t *task, bool full)
{
    const char *e = js_str(task, "Status.Err");

    if (*e == '\0')
        return cli_strdup("");
    if (full || strlen(e) <= ERROR_MAX)
        return cli_printf("\"%s\"", e);
    return cli_printf("\"%.*s\xe2\x80\xa6\"", ERROR_MAX - 1, e);
}

static char *port_text(const json_t *task)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    size_t i;
    json_t *p;

    json_array_foreach(js_get(task, "Status.PortStatus.Ports"), i, p)
    {
        SW_CLEANUP(sw_free_ptr) char *host = ports_host_text(p);

        sw_buf_printf(&b, "%s%s:%lld->%lld/%s", i > 0 ? "," : "", host,
                      (long long)js_int(p, "PublishedPort"), (long long)js_int(p, "TargetPort"),
                      js_str(p, "Protocol"));
    }
    return cli_take(&b);
}

static json_t *row_of(struct names *names, const json_t *task, bool full)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf desired = SW_BUF_INIT;
    const char *image = js_str(task, "Spec.ContainerSpec.Image");
    json_t *row = json_object();

    human_state(&desired, js_str(task, "DesiredState"));
    row_take(row, "ID", cmd_id(js_str(task, "ID"), full));
    row_take(row, "Name", task_slot_name(names_service(names, js_str(task, "ServiceID")), task));
    row_take(row, "Image", full ? cli_strdup(image) : imageref_undigested(image));
    js_set_str(row, "Node", names_node(names, js_str(task, "NodeID")));
    js_set_str(row, "DesiredState", sw_buf_str(&desired));
    row_take(row, "CurrentState", current_state(task));
    row_take(row, "Error", error_text(task, full));
    row_take(row, "Ports", port_text(task));
    if (js_get(task, "VolumeNote") != NULL)
        js_set_str(row, "Volume", js_str(task, "VolumeNote"));
    return row;
}

static int newest_first(const void *x, const void *y)
{
    const json_t *a = *(json_t *const *)x, *b = *(json_t *const *)y;
    int64_t ta = cmd_time(a, "CreatedAt"), tb = cmd_time(b, "CreatedAt");

    return (ta < tb) - (ta > tb);
}

int tasks_print(struct cli *cli, const json_t *tasks, const struct args *args, bool full,
                struct sw_err *err)
{
    const char *format = args_str(args, "format");
    bool is_table = (*format == '\0' || text_prefix(format, "table")) && !args_bool(args, "quiet");
    json_auto_t *sorted = json_copy((json_t *)(uintptr_t)tasks);
    json_auto_t *rows = json_array();
    SW_CLEANUP(sw_free_ptr) char *previous = cli_strdup("");
    bool volumes = strstr(format, ".Volume") != NULL;
    struct names names;
    size_t i;
    json_t *each;

    names_init(&names, cli, args_bool(args, "no-resolve"));
    names_read(&names, tasks);
    sort_stable(sorted, newest_first);
    json_array_foreach(sorted, i, each)
    {
        json_array_append_new(rows, row_of(&names, each, full));
    }
    names_fini(&names);
    natural_sort(rows, "Name");
    json_array_foreach(rows, i, each) /* earlier tasks of a slot hang below the newest */
    {
        SW_CLEANUP(sw_free_ptr) char *name = cli_strdup(js_str(each, "Name"));

        if (is_table && strcmp(name, previous) == 0) {
            row_take(each, "Name", cli_printf(" \\_ %s", name));
        }
        volumes |= js_get(each, "Volume") != NULL && strcmp(cli->program, "docker") != 0;
        sw_free(previous);
        previous = sw_steal(name);
    }
    return volumes ? print_with_volumes(rows, args, err)
                   : cmd_table_configured(&task_table, rows, args, "tasksFormat", err);
}

bool task_has_ended(const json_t *task)
{
    static const char *const states[] = { "complete", "shutdown", "failed",
                                          "rejected", "orphaned", NULL };

    for (const char *const *s = states; *s != NULL; s++) {
        if (js_is(task, "Status.State", *s))
            return true;
    }
    return false;
}

/* SPDX-License-Identifier: Apache-2.0
 * service_stats.c - "service stats": the resource usage of tasks, wherever they run. */
#include <unistd.h>

#include "cli/cmd/container/container.h"
#include "cli/cmd/natural.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/service/task_select.h"
#include "common/base/macro.h"

/* A node samples for a second, so tasks are queried concurrently, each on its own connection. */
#define CONCURRENT_MAX 128

static const struct table_column columns[] = {
    { "ID", "ID" },
    { "Name", "NAME" },
    { "Node", "NODE" },
    { "Container", "CONTAINER" },
    { "CPUPerc", "CPU %" },
    { "MemUsage", "MEM USAGE / LIMIT" },
    { "MemPerc", "MEM %" },
    { "NetIO", "NET I/O" },
    { "BlockIO", "BLOCK I/O" },
    { "PIDs", "PIDS" },
};
static const struct table stats_table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.ID}}\t{{.Name}}\t{{.Node}}\t{{.CPUPerc}}\t{{.MemUsage}}\t{{.MemPerc}}\t{{.NetIO}}\t"
    "{{.BlockIO}}\t{{.PIDs}}",
    "ID",
};

/* One refresh of the table. */
struct sample {
    struct cli *cli;
    const struct args *args;
    struct names *names;
    json_t *rows;
    struct strv problems; /* without duplicates: all tasks of a node fail alike */
};

/* @stats: NULL if the task's node did not answer. */
static json_t *row_of(const struct sample *s, const json_t *task, const json_t *stats)
{
    static const char *const figures[] = { "CPUPerc", "MemUsage", "MemPerc",
                                           "NetIO",   "BlockIO",  "PIDs" };
    const bool full = args_bool(s->args, "no-trunc");
    const char *service = names_service(s->names, js_str(task, "ServiceID"));
    SW_CLEANUP(sw_free_ptr)
    char *container = cmd_id(js_str(task, "Status.ContainerStatus.ContainerID"), full);
    SW_CLEANUP(sw_free_ptr)
    char *name = task_slot_name(service, task);
    json_t *row = container_stats_row(container, stats, full);

    row_take(row, "ID", cmd_id(js_str(task, "ID"), full));
    js_set_str(row, "Name", name);
    js_set_str(row, "Node", names_node(s->names, js_str(task, "NodeID")));
    for (size_t i = 0; stats == NULL && i < SW_ARRAY_LEN(figures); i++)
        js_set_str(row, figures[i], "--");
    return row;
}

/* Adds the rows of up to CONCURRENT_MAX of @tasks, from the index @first on. */
static int measure_some(struct sample *s, const json_t *tasks, size_t first, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    SW_CLEANUP(sw_free_ptr) struct sw_err *errs = cli_alloc(CONCURRENT_MAX * sizeof(*errs));
    json_t *answers[CONCURRENT_MAX] = { NULL };
    struct client *c = NULL;
    int r;

    for (size_t i = first; i < json_array_size(tasks) && paths.n < CONCURRENT_MAX; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
        SW_CLEANUP(sw_free_ptr) char *name = task_container(s->names, json_array_get(tasks, i));

        url_path(&url, "/containers/", name, "/stats?stream=0");
        strv_take(&paths, cli_take(&url));
    }
    r = cli_client(s->cli, &c, err);
    if (r == 0)
        r = client_together(c, "GET", &paths, errs, answers, err);
    for (size_t i = 0; i < paths.n; i++) {
        json_auto_t *stats = answers[i];

        if (r < 0)
            continue;
        if (errs[i].code != 0 && !strv_has(&s->problems, errs[i].msg))
            strv_add(&s->problems, errs[i].msg);
        json_array_append_new(
            s->rows, row_of(s, json_array_get(tasks, first + i), errs[i].code == 0 ? stats : NULL));
    }
    return r;
}

/* The tasks are looked up again each time, so that the table follows updates and scaling. */
static int measure(struct sample *s, struct sw_buf *text, struct sw_err *err)
{
    json_auto_t *tasks = json_array();
    int r = s->args->pos.n == 0 ? task_select_all(s->cli, tasks, err) : 0;

    for (size_t i = 0; r == 0 && i < s->args->pos.n; i++)
        r = task_select(s->cli, s->args->pos.v[i], tasks, err);
    if (r == 0)
        names_read(s->names, tasks);
    for (size_t i = 0; r == 0 && i < json_array_size(tasks); i += CONCURRENT_MAX)
        r = measure_some(s, tasks, i, err);
    if (r < 0)
        return r;
    natural_sort(s->rows, "Name");
    return table_print(text, &stats_table, s->rows, args_str(s->args, "format"), false, err);
}

static int print_once(const struct sample *s, const struct sw_buf *text)
{
    (void)fputs(sw_buf_str(text), stdout);
    (void)fflush(stdout);
    for (size_t i = 0; i < s->problems.n; i++)
        fprintf(stderr, "%s\n", s->problems.v[i]);
    return s->problems.n > 0;
}

static void repaint(const struct sample *s, struct sw_buf *text)
{
    for (size_t i = 0; i < s->problems.n; i++)
        sw_buf_printf(text, "%s\n", s->problems.v[i]);
    container_stats_repaint(text);
    (void)sleep(1); /* no request has waited for a sample if there is no task or no node answers */
}

int service_run_stats(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const bool once = args_bool(args, "no-stream");
    struct names names;
    int r;

    names_init(&names, cli, false);
    do {
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
        struct sample s = { .cli = cli, .args = args, .names = &names, .rows = json_array() };

        r = measure(&s, &text, err);
        if (r == 0 && once)
            r = print_once(&s, &text);
        else if (r == 0)
            repaint(&s, &text);
        json_decref(s.rows);
        strv_fini(&s.problems);
    } while (r == 0 && !once);
    names_fini(&names);
    return r;
}

const struct option service_stats_options[] = {
    OPTION_FORMAT,
    OPTION_BOOL("no-stream", 0, "Disable streaming stats and only pull the first result"),
    OPTION_NO_TRUNC,
    OPTION_END,
};

/* SPDX-License-Identifier: Apache-2.0
 * container_stats.c - "stats": show the resource usage of containers. */
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/container/container.h"
#include "cli/render/human.h"
#include "common/base/macro.h"

static const struct table_column columns[] = {
    { "Container", "CONTAINER" },
    { "Name", "NAME" },
    { "ID", "CONTAINER ID" },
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
    "{{.ID}}\t{{.Name}}\t{{.CPUPerc}}\t{{.MemUsage}}\t{{.MemPerc}}\t{{.NetIO}}\t{{.BlockIO}}\t"
    "{{.PIDs}}",
    "ID",
};

static void set_percent(json_t *row, const char *key, double part, double whole)
{
    row_take(row, key, cli_printf("%.2f%%", whole > 0 ? part / whole * 100 : 0));
}

static void set_pair(json_t *row, const char *key, double a, double b)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    human_size(&text, a, 3);
    sw_buf_puts(&text, " / ");
    human_size(&text, b, 3);
    js_set_str(row, key, sw_buf_str(&text));
}

static void set_cpu(json_t *row, const json_t *s)
{
    double used = js_num(s, "cpu_stats.cpu_usage.total_usage") -
                  js_num(s, "precpu_stats.cpu_usage.total_usage");
    double all =
        js_num(s, "cpu_stats.system_cpu_usage") - js_num(s, "precpu_stats.system_cpu_usage");
    double cpus = js_num(s, "cpu_stats.online_cpus");

    if (cpus == 0)
        cpus = (double)js_len(s, "cpu_stats.cpu_usage.percpu_usage");
    set_percent(row, "CPUPerc", used > 0 ? used * cpus : 0, all);
}

/* The usage excludes inactive page cache, which the kernel reclaims first. */
static void set_memory(json_t *row, const json_t *s)
{
    double usage = js_num(s, "memory_stats.usage");
    double limit = js_num(s, "memory_stats.limit");
    double cache = js_get(s, "memory_stats.stats.total_inactive_file") != NULL /* cgroup v1 */
                       ? js_num(s, "memory_stats.stats.total_inactive_file")
                       : js_num(s, "memory_stats.stats.inactive_file");
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    usage -= cache < usage ? cache : 0;
    human_bytes(&text, usage);
    sw_buf_puts(&text, " / ");
    human_bytes(&text, limit);
    js_set_str(row, "MemUsage", sw_buf_str(&text));
    set_percent(row, "MemPerc", usage, limit);
}

static void set_traffic(json_t *row, const json_t *s)
{
    double in = 0, out = 0, read = 0, written = 0;
    const json_t *entry;
    const char *name;
    json_t *network;
    size_t i;

    json_object_foreach(js_get(s, "networks"), name, network)
    {
        in += js_num(network, "rx_bytes");
        out += js_num(network, "tx_bytes");
    }
    json_array_foreach(js_get(s, "blkio_stats.io_service_bytes_recursive"), i, entry)
    {
        char op = *js_str(entry, "op");

        read += op == 'r' || op == 'R' ? js_num(entry, "value") : 0;
        written += op == 'w' || op == 'W' ? js_num(entry, "value") : 0;
    }
    set_pair(row, "NetIO", in, out);
    set_pair(row, "BlockIO", read, written);
}

json_t *container_stats_row(const char *container, const json_t *s, bool full)
{
    const char *name = js_str(s, "name");
    json_t *row = json_object();

    js_set_str(row, "BlockIO", "");
    js_set_str(row, "Container", container);
    row_take(row, "ID", cmd_id(js_str(s, "id"), full));
    js_set_str(row, "Name", *name != '\0' ? name + (*name == '/') : "--");
    row_take(row, "PIDs", cli_printf("%lld", (long long)js_int(s, "pids_stats.current")));
    set_cpu(row, s);
    set_memory(row, s);
    set_traffic(row, s);
    return row;
}

/* Collects the containers that were named, or else those that currently exist. */
static int find(struct cli *cli, const struct args *args, struct strv *out, struct sw_err *err)
{
    json_auto_t *list = NULL;
    const json_t *one;
    size_t i;

    cmd_append(out, &args->pos);
    if (args->pos.n > 0)
        return 0;
    if (cmd_list(cli, args_bool(args, "all") ? "/containers/json?all=1" : "/containers/json", NULL,
                 &list, err) < 0)
        return err->code;
    json_array_foreach(list, i, one) strv_take(out, cmd_id(js_str(one, "Id"), false));
    return 0;
}

/* The daemon samples for a second, so all containers are queried concurrently. @rows: returned. */
static int measure(struct cli *cli, const struct args *args, json_t **rows, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv names = { 0 };
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    SW_CLEANUP(sw_free_ptr) struct sw_err *errs = NULL;
    SW_CLEANUP(sw_free_ptr) json_t **answers = NULL;
    struct client *c = NULL;
    int r = 0;

    *rows = json_array();
    if (find(cli, args, &names, err) < 0)
        return err->code;
    for (size_t i = 0; i < names.n; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

        url_path(&url, "/containers/", names.v[i], "/stats?stream=0");
        strv_take(&paths, cli_take(&url));
    }
    errs = cli_alloc((names.n + 1) * sizeof(*errs));
    answers = cli_alloc((names.n + 1) * sizeof(json_t *));
    if (cli_client(cli, &c, err) < 0 || client_together(c, "GET", &paths, errs, answers, err) < 0)
        return err->code;
    for (size_t i = 0; i < names.n; i++) {
        if (errs[i].code == 0) {
            json_array_append_new(
                *rows, container_stats_row(names.v[i], answers[i], args_bool(args, "no-trunc")));
        } else if (args->pos.n > 0) { /* an unnamed one may just have been removed */
            cli_report(cli, &errs[i]);
            r = 1;
        }
        json_decref(answers[i]);
    }
    return r;
}

void container_stats_repaint(const struct sw_buf *text)
{
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };

    text_split(sw_buf_str(text), '\n', &lines);
    printf("\033[H");
    for (size_t i = 0; i < lines.n; i++)
        printf("%s\033[K%s", lines.v[i], i + 1 < lines.n ? "\n" : "");
    printf("\033[J");
    (void)fflush(stdout);
}

int container_run_stats(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *format = cmd_format(args, "statsFormat");
    bool once = args_bool(args, "no-stream");
    int r;

    do {
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
        json_auto_t *rows = NULL;

        r = measure(cli, args, &rows, err);
        if (r == 0)
            r = table_print(&text, &stats_table, rows, format, false, err);
        if (r == 0 && once)
            (void)fputs(sw_buf_str(&text), stdout);
        else if (r == 0)
            container_stats_repaint(&text);
        if (r == 0 && !once && json_array_size(rows) == 0)
            (void)sleep(1);
    } while (r == 0 && !once);
    return r;
}

const struct option container_stats_options[] = {
    OPTION_BOOL("all", 'a', "Show all containers (default shows just running)"),
    OPTION_FORMAT,
    OPTION_BOOL("no-stream", 0, "Disable streaming stats and only pull the first result"),
    OPTION_NO_TRUNC,
    OPTION_END,
};

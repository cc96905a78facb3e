/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/container/container.h"

#include <string.h>

#include "cli/base/sort.h"
#include "cli/cmd/image/image.h"
#include "cli/render/human.h"
#include "cli/spec/imageref.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define COMMAND_MAX 20
#define MOUNT_MAX   15

static const struct table_column columns[] = {
    { "ID", "CONTAINER ID" },    { "Image", "IMAGE" },          { "Command", "COMMAND" },
    { "RunningFor", "CREATED" }, { "Status", "STATUS" },        { "Ports", "PORTS" },
    { "Names", "NAMES" },        { "CreatedAt", "CREATED AT" }, { "State", "STATE" },
    { "Size", "SIZE" },          { "Labels", "LABELS" },        { "Mounts", "MOUNTS" },
    { "Networks", "NETWORKS" },
};
#define BASE_COLUMNS                                                                               \
    "{{.ID}}\t{{.Image}}\t{{.Command}}\t{{.RunningFor}}\t{{.Status}}\t{{.Ports}}\t{{.Names}}"
static const struct table container_table = { columns, SW_ARRAY_LEN(columns), BASE_COLUMNS, "ID" };
static const struct table sized_table = { columns, SW_ARRAY_LEN(columns),
                                          BASE_COLUMNS "\t{{.Size}}", "ID" };

static int by_port(const void *x, const void *y)
{
    const json_t *a = *(json_t *const *)x, *b = *(json_t *const *)y;
    int64_t pa = js_int(a, "PrivatePort"), pb = js_int(b, "PrivatePort");
    int r = pa != pb ? (pa < pb ? -1 : 1) : strcmp(js_str(a, "IP"), js_str(b, "IP"));

    return r != 0 ? r : strcmp(js_str(a, "Type"), js_str(b, "Type"));
}

static char *ports(const json_t *list)
{
    json_auto_t *sorted = json_copy((json_t *)(uintptr_t)list);
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    sort_stable(sorted, by_port);
    for (size_t i = 0; i < json_array_size(sorted); i++) {
        const json_t *port = json_array_get(sorted, i);
        const char *ip = js_str(port, "IP");
        bool v6 = strchr(ip, ':') != NULL;

        sw_buf_puts(&b, i > 0 ? ", " : "");
        if (js_int(port, "PublicPort") != 0)
            sw_buf_printf(&b, "%s%s%s:%lld->", v6 ? "[" : "", ip, v6 ? "]" : "",
                          (long long)js_int(port, "PublicPort"));
        sw_buf_printf(&b, "%lld/%s", (long long)js_int(port, "PrivatePort"), js_str(port, "Type"));
    }
    return cli_take(&b);
}

static char *names(const json_t *list, bool full)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    size_t i;
    json_t *n;

    json_array_foreach(list, i, n)
    {
        const char *s = json_string_value(n);

        s += *s == '/';
        if (strchr(s, '/') != NULL && !full)
            continue; /* a link's alias */
        sw_buf_printf(&b, b.len > 0 ? ",%s" : "%s", s);
    }
    return cli_take(&b);
}

static char *command_text(const char *s, bool full)
{
    SW_CLEANUP(sw_free_ptr) char *shown = image_ellipsis(s, full ? SIZE_MAX : COMMAND_MAX);
    SW_CLEANUP(sw_buf_fini) struct sw_buf quoted = SW_BUF_INIT;

    human_quote(&quoted, shown);
    return cli_take(&quoted);
}

static char *joined(const json_t *object_or_array, const char *path, bool full)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv keys = { 0 };
    size_t i;
    json_t *each;

    js_sorted_keys(object_or_array, &keys);
    for (i = 0; i < keys.n; i++)
        sw_buf_printf(&b, i > 0 ? ",%s" : "%s", keys.v[i]);
    json_array_foreach(object_or_array, i, each)
    {
        const char *name = js_str(each, path);
        SW_CLEANUP(sw_free_ptr)
        char *shown = image_ellipsis(*name != '\0' ? name : js_str(each, "Source"),
                                     full ? SIZE_MAX : MOUNT_MAX);

        sw_buf_printf(&b, i > 0 ? ",%s" : "%s", shown);
    }
    return cli_take(&b);
}

static char *size_of(const json_t *c)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    human_size(&b, (double)js_int(c, "SizeRw"), 3);
    if (js_int(c, "SizeRootFs") > 0) {
        sw_buf_puts(&b, " (virtual ");
        human_size(&b, (double)js_int(c, "SizeRootFs"), 3);
        sw_buf_puts(&b, ")");
    }
    return cli_take(&b);
}

static char *image_text(const json_t *c, bool full)
{
    const char *image = js_str(c, "Image");

    if (strcmp(image, js_str(c, "ImageID")) == 0)
        return cmd_id(image, full);
    return full ? cli_strdup(image) : imageref_undigested(image);
}

json_t *container_row(const json_t *c, bool full)
{
    int64_t created = js_int(c, "Created") * SW_NS_PER_S;
    SW_CLEANUP(sw_free_ptr) char *image = image_text(c, full);
    SW_CLEANUP(sw_buf_fini) struct sw_buf at = SW_BUF_INIT;
    json_t *row = json_object();

    human_utc_go(&at, created);
    row_take(row, "ID", cmd_id(js_str(c, "Id"), full));
    js_set_str(row, "Image", *image != '\0' ? image : "<no image>");
    row_take(row, "Command", command_text(js_str(c, "Command"), full));
    js_set_str(row, "CreatedAt", sw_buf_str(&at));
    row_take(row, "RunningFor", cmd_ago(created));
    js_set_str(row, "Status", js_str(c, "Status"));
    js_set_str(row, "State", js_str(c, "State"));
    row_take(row, "Ports", ports(js_get(c, "Ports")));
    row_take(row, "Names", names(js_get(c, "Names"), full));
    row_take(row, "Labels", cmd_labels(js_get(c, "Labels")));
    row_take(row, "Mounts", joined(js_get(c, "Mounts"), "Name", full));
    row_take(row, "Networks", joined(js_get(c, "NetworkSettings.Networks"), "", full));
    row_take(row, "Size", size_of(c));
    return row;
}

int container_run_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *format = cmd_format(args, "psFormat");
    const struct table *table = args_bool(args, "size") ? &sized_table : &container_table;

    sw_buf_puts(&url, "/containers/json");
    cmd_query_flag(&url, "all", args, "all");
    if (args_bool(args, "latest"))
        url_query(&url, "limit", "1");
    else if (args_set(args, "last"))
        url_query(&url, "limit", args_str(args, "last"));
    if (args_set(args, "size") ? args_bool(args, "size") : strstr(format, ".Size") != NULL)
        url_query(&url, "size", "1");
    return cmd_ls(cli, args,
                  &(struct cmd_listing){ sw_buf_str(&url), table, container_row, NULL, "psFormat" },
                  err);
}

const struct option container_ls_options[] = {
    OPTION_BOOL("all", 'a', "Show all containers (default shows just running)"),
    OPTION_FILTER,
    OPTION_FORMAT,
    { "last", 'n', OPT_INT, NULL, "Show n last created containers (includes all states)", "-1",
      NULL, false },
    OPTION_BOOL("latest", 'l', "Show the latest created container (includes all states)"),
    OPTION_BOOL("no-trunc", 0, "Don't truncate output"),
    OPTION_BOOL("quiet", 'q', "Only display container IDs"),
    OPTION_BOOL("size", 's', "Display total file sizes"),
    OPTION_END,
};

/* SPDX-License-Identifier: Apache-2.0
 * df.c - "system df": the disk usage of images, containers, volumes and the build cache. */
#include <string.h>

#include "cli/cmd/container/container.h"
#include "cli/cmd/image/image.h"
#include "cli/cmd/system/all_nodes.h"
#include "cli/cmd/system/system.h"
#include "common/base/macro.h"
#include "common/json/disk_usage.h"

static void set_size(json_t *row, const char *key, int64_t bytes)
{
    row_take(row, key, bytes < 0 ? cli_strdup("N/A") : cmd_size((double)bytes, 4));
}

static void set_number(json_t *row, const char *key, int64_t n)
{
    row_take(row, key, n < 0 ? cli_strdup("N/A") : cli_printf("%lld", (long long)n));
}

/* ---- summary --------------------------------------------------------------------------------- */

static const struct table_column columns[] = { { "Type", "TYPE" },
                                               { "TotalCount", "TOTAL" },
                                               { "Active", "ACTIVE" },
                                               { "Size", "SIZE" },
                                               { "Reclaimable", "RECLAIMABLE" } };
static const struct table kinds_table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.Type}}\t{{.TotalCount}}\t{{.Active}}\t{{.Size}}\t{{.Reclaimable}}",
    "Type",
};

static const struct {
    const char *title;
    const char *member; /* of a node in the response of POST /nodes/df */
} kinds[DISK_USAGE_KINDS] = {
    [DISK_USAGE_IMAGES] = { "Images", "Images" },
    [DISK_USAGE_CONTAINERS] = { "Containers", "Containers" },
    [DISK_USAGE_VOLUMES] = { "Local Volumes", "Volumes" },
    [DISK_USAGE_BUILD_CACHE] = { "Build Cache", "BuildCache" },
};

static long long percent_of(int64_t part, int64_t whole)
{
    return js_truncate((double)part * 100 / (double)whole);
}

static json_t *kind_row(enum disk_usage_kind kind, struct disk_usage_total sum)
{
    SW_CLEANUP(sw_free_ptr) char *unused = cmd_size((double)sum.reclaimable_bytes, 4);
    json_t *row = json_object();

    js_set_str(row, "Type", kinds[kind].title);
    set_number(row, "TotalCount", sum.count);
    set_number(row, "Active", sum.active);
    set_size(row, "Size", sum.bytes);
    row_take(row, "Reclaimable",
             kind != DISK_USAGE_BUILD_CACHE && sum.bytes > 0
                 ? cli_printf("%s (%lld%%)", unused, percent_of(sum.reclaimable_bytes, sum.bytes))
                 : cli_strdup(unused));
    return row;
}

static int show_kinds(const json_t *usage, const struct args *args, struct sw_err *err)
{
    json_auto_t *rows = json_array();

    for (enum disk_usage_kind k = 0; k < DISK_USAGE_KINDS; k++)
        json_array_append_new(rows, kind_row(k, disk_usage_total(usage, k)));
    return cmd_table(&kinds_table, rows, args, err);
}

/* ---- --all-nodes ----------------------------------------------------------------------------- */

static const struct table_column node_columns[] = {
    { "Node", "NODE" },
    { "NodeID", "NODE ID" },
    { "Type", "TYPE" },
    { "TotalCount", "TOTAL" },
    { "Active", "ACTIVE" },
    { "Size", "SIZE" },
    { "Reclaimable", "RECLAIMABLE" },
    { "DiskUsed", "DISK USED" },
};
static const struct table nodes_table = {
    node_columns,
    SW_ARRAY_LEN(node_columns),
    "{{.Node}}\t{{.Type}}\t{{.TotalCount}}\t{{.Active}}\t{{.Size}}\t{{.Reclaimable}}\t{{.DiskUsed}"
    "}",
    "Node",
};

static void add_node_rows(json_t *rows, const json_t *node)
{
    int64_t disk_bytes = js_int(node, "Disk.Size");
    SW_CLEANUP(sw_free_ptr) char *size = cmd_size((double)disk_bytes, 4);

    for (enum disk_usage_kind k = 0; k < DISK_USAGE_KINDS; k++) {
        const json_t *u = js_get(node, kinds[k].member);
        const struct disk_usage_total sum = { js_int(u, "TotalCount"), js_int(u, "ActiveCount"),
                                              js_int(u, "TotalSize"), js_int(u, "Reclaimable") };
        json_t *row = kind_row(k, sum);

        js_set_str(row, "Node", js_str(node, "Hostname"));
        js_set_str(row, "NodeID", js_str(node, "ID"));
        row_take(row, "DiskUsed",
                 cli_printf("%lld%% of %s",
                            percent_of(js_int(node, "Disk.Used"), SW_MAX(disk_bytes, (int64_t)1)),
                            size));
        json_array_append_new(rows, row);
    }
}

static int show_nodes(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *body = json_object();
    json_auto_t *rows = json_array();
    json_auto_t *nodes = NULL;
    const json_t *node;
    size_t i;

    if (args_bool(args, "verbose"))
        return sw_err_set(err, SW_E_INVALID,
                          "conflicting options: cannot specify both --all-nodes and --verbose");
    if (all_nodes_ask(cli, "/nodes/df", body, &nodes, err) < 0)
        return err->code;
    json_array_foreach(nodes, i, node)
    {
        if (all_nodes_answered(node))
            add_node_rows(rows, node);
    }
    return cmd_table(&nodes_table, rows, args, err) < 0 ? err->code : all_nodes_report(nodes);
}

/* ---- --verbose ------------------------------------------------------------------------------- */

static json_t *image_usage(const json_t *image)
{
    int64_t shared = js_int(image, "SharedSize");
    int64_t size = js_int(image, "Size");
    json_auto_t *rows = json_array();
    json_t *row;

    image_rows(rows, image, false);
    row = json_incref(json_array_get(rows, 0));
    set_size(row, "SharedSize", shared);
    set_size(row, "UniqueSize", shared < 0 || size < 0 ? -1 : size - shared);
    set_number(row, "Containers", js_int(image, "Containers"));
    return row;
}

static json_t *container_usage(const json_t *container)
{
    json_auto_t *without = json_deep_copy(container);
    const json_t *mount;
    int64_t volumes = 0;
    json_t *row;
    size_t i;

    js_del(without, "SizeRootFs");
    row = container_row(without, false);
    json_array_foreach(js_get(container, "Mounts"), i, mount)
    {
        volumes += js_is(mount, "Driver", "local");
    }
    set_number(row, "LocalVolumes", volumes);
    return row;
}

static json_t *volume_usage(const json_t *volume)
{
    json_t *row = json_object();

    js_set_str(row, "Name", js_str(volume, "Name"));
    set_number(row, "Links", js_int(volume, "UsageData.RefCount"));
    set_size(row, "Size", js_int(volume, "UsageData.Size"));
    return row;
}

static json_t *build_usage(const json_t *build)
{
    json_t *row = json_object();

    row_take(row, "ID", cmd_id(js_str(build, "ID"), false));
    js_set_str(row, "CacheType", js_str(build, "Type"));
    set_size(row, "Size", js_int(build, "Size"));
    row_take(row, "CreatedSince", cmd_ago(cmd_time(build, "CreatedAt")));
    row_take(row, "LastUsedSince", cmd_ago(cmd_time(build, "LastUsedAt")));
    set_number(row, "UsageCount", js_int(build, "UsageCount"));
    js_set_str(row, "Shared", js_bool(build, "Shared") ? "true" : "false");
    return row;
}

static const struct table_column image_columns[] = {
    { "Repository", "REPOSITORY" },
    { "Tag", "TAG" },
    { "ID", "IMAGE ID" },
    { "CreatedSince", "CREATED" },
    { "Size", "SIZE" },
    { "SharedSize", "SHARED SIZE" },
    { "UniqueSize", "UNIQUE SIZE" },
    { "Containers", "CONTAINERS" },
};
static const struct table_column container_columns[] = {
    { "ID", "CONTAINER ID" }, { "Image", "IMAGE" },
    { "Command", "COMMAND" }, { "LocalVolumes", "LOCAL VOLUMES" },
    { "Size", "SIZE" },       { "RunningFor", "CREATED" },
    { "Status", "STATUS" },   { "Names", "NAMES" },
};
static const struct table_column volume_columns[] = { { "Name", "VOLUME NAME" },
                                                      { "Links", "LINKS" },
                                                      { "Size", "SIZE" } };
static const struct table_column build_columns[] = {
    { "ID", "CACHE ID" },          { "CacheType", "CACHE TYPE" },    { "Size", "SIZE" },
    { "CreatedSince", "CREATED" }, { "LastUsedSince", "LAST USED" }, { "UsageCount", "USAGE" },
    { "Shared", "SHARED" },
};

static const struct section {
    const char *list; /* key in the API response and in the template data */
    const char *title;
    struct table table;
    json_t *(*row)(const json_t *object);
} sections[] = {
    { "Images",
      "Images space usage:\n\n",
      { image_columns, SW_ARRAY_LEN(image_columns),
        "{{.Repository}}\t{{.Tag}}\t{{.ID}}\t{{.CreatedSince}}\t{{.Size}}\t{{.SharedSize}}\t"
        "{{.UniqueSize}}\t{{.Containers}}",
        "ID" },
      image_usage },
    { "Containers",
      "\nContainers space usage:\n\n",
      { container_columns, SW_ARRAY_LEN(container_columns),
        "{{.ID}}\t{{.Image}}\t{{.Command}}\t{{.LocalVolumes}}\t{{.Size}}\t{{.RunningFor}}\t"
        "{{.Status}}\t{{.Names}}",
        "ID" },
      container_usage },
    { "Volumes",
      "\nLocal Volumes space usage:\n\n",
      { volume_columns, SW_ARRAY_LEN(volume_columns), "{{.Name}}\t{{.Links}}\t{{.Size}}", "Name" },
      volume_usage },
    { "BuildCache",
      NULL, /* the title includes the total size */
      { build_columns, SW_ARRAY_LEN(build_columns),
        "{{.ID}}\t{{.CacheType}}\t{{.Size}}\t{{.CreatedSince}}\t{{.LastUsedSince}}\t"
        "{{.UsageCount}}\t{{.Shared}}",
        "ID" },
      build_usage },
};

static json_t *rows_of(const json_t *usage, const struct section *s)
{
    json_t *rows = json_array();
    const json_t *object;
    size_t i;

    json_array_foreach(js_get(usage, s->list), i, object)
    {
        json_array_append_new(rows, s->row(object));
    }
    return rows;
}

static int show_all(const json_t *usage, const char *format, struct sw_err *err)
{
    json_auto_t *context = json_object();
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    bool table = *format == '\0' || strcmp(format, "table") == 0;

    for (size_t i = 0; i < SW_ARRAY_LEN(sections); i++) {
        json_auto_t *rows = rows_of(usage, &sections[i]);

        json_object_set(context, sections[i].list, rows);
        if (sections[i].title != NULL) {
            sw_buf_puts(&out, sections[i].title);
        } else {
            SW_CLEANUP(sw_free_ptr)
            char *size = cmd_size((double)disk_usage_total(usage, DISK_USAGE_BUILD_CACHE).bytes, 4);

            sw_buf_printf(&out, "\nBuild cache usage: %s\n\n", size);
        }
        if (table && table_print(&out, &sections[i].table, rows, "", false, err) < 0)
            return err->code;
    }
    if (!table)
        return system_format(format, context, err);
    (void)fputs(sw_buf_str(&out), stdout);
    return 0;
}

int system_run_df(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *usage = NULL;

    if (args_bool(args, "all-nodes"))
        return show_nodes(cli, args, err);
    if (cli_get(cli, "/system/df", &usage, err) < 0)
        return err->code;
    return args_bool(args, "verbose") ? show_all(usage, args_str(args, "format"), err)
                                      : show_kinds(usage, args, err);
}

const struct option system_df_options[] = {
    OPTION_BOOL("all-nodes", 0, "Show the disk usage of every node of the swarm"),
    OPTION_FORMAT,
    OPTION_BOOL("verbose", 'v', "Show detailed information on space usage"),
    OPTION_END,
};

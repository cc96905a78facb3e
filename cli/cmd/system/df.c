/* SPDX-License-Identifier: Apache-2.0
 * df.c - "system df": the disk usage of images, containers, volumes and the build cache. */
#include <string.h>

#include "cli/cmd/container/container.h"
#include "cli/cmd/image/image.h"
#include "cli/cmd/system/system.h"
#include "cli/render/human.h"
#include "common/base/macro.h"

static char *size_text(int64_t bytes)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    human_size(&b, (double)bytes, 4);
    return cli_take(&b);
}

static void set_size(json_t *row, const char *key, int64_t bytes)
{
    SW_CLEANUP(sw_free_ptr) char *text = size_text(bytes);

    js_set_str(row, key, bytes < 0 ? "N/A" : text);
}

static void set_number(json_t *row, const char *key, int64_t n)
{
    SW_CLEANUP(sw_free_ptr) char *text = cli_printf("%lld", (long long)n);

    js_set_str(row, key, n < 0 ? "N/A" : text);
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

struct sum {
    int64_t active, bytes, unused;
};

static struct sum sum_images(const json_t *usage)
{
    struct sum sum = { .bytes = js_int(usage, "LayersSize"),
                       .unused = js_int(usage, "LayersSize") };
    const json_t *one;
    size_t i;

    json_array_foreach(js_get(usage, "Images"), i, one)
    {
        sum.active += js_int(one, "Containers") > 0;
        if (js_int(one, "Containers") != 0 && js_int(one, "Size") >= 0 &&
            js_int(one, "SharedSize") >= 0)
            sum.unused -= js_int(one, "Size") - js_int(one, "SharedSize");
    }
    return sum;
}

static struct sum sum_containers(const json_t *usage)
{
    struct sum sum = { 0 };
    const json_t *one;
    size_t i;

    json_array_foreach(js_get(usage, "Containers"), i, one)
    {
        const char *state = js_str(one, "State");
        bool active = strcmp(state, "running") == 0 || strcmp(state, "paused") == 0 ||
                      strcmp(state, "restarting") == 0;

        sum.active += active;
        sum.bytes += js_int(one, "SizeRw");
        sum.unused += active ? 0 : js_int(one, "SizeRw");
    }
    return sum;
}

static struct sum sum_volumes(const json_t *usage)
{
    struct sum sum = { 0 };
    const json_t *one;
    size_t i;

    json_array_foreach(js_get(usage, "Volumes"), i, one)
    {
        int64_t size = SW_MAX(js_int(one, "UsageData.Size"), (int64_t)0);
        int64_t users = js_int(one, "UsageData.RefCount");

        sum.active += users > 0;
        sum.bytes += size;
        sum.unused += users == 0 ? size : 0;
    }
    return sum;
}

static struct sum sum_builds(const json_t *usage)
{
    struct sum sum = { 0 };
    const json_t *one;
    size_t i;

    json_array_foreach(js_get(usage, "BuildCache"), i, one)
    {
        int64_t size = js_bool(one, "Shared") ? 0 : js_int(one, "Size");

        sum.active += js_bool(one, "InUse");
        sum.bytes += size;
        sum.unused += js_bool(one, "InUse") ? 0 : size;
    }
    return sum;
}

static json_t *kind_row(const char *type, size_t count, struct sum sum, bool percent)
{
    SW_CLEANUP(sw_free_ptr) char *unused = size_text(sum.unused);
    SW_CLEANUP(sw_free_ptr)
    char *part = percent && sum.bytes > 0
                     ? cli_printf("%s (%lld%%)", unused, (long long)(sum.unused * 100 / sum.bytes))
                     : cli_strdup(unused);
    json_t *row = json_object();

    js_set_str(row, "Type", type);
    set_number(row, "TotalCount", (int64_t)count);
    set_number(row, "Active", sum.active);
    set_size(row, "Size", sum.bytes);
    js_set_str(row, "Reclaimable", part);
    return row;
}

static int show_kinds(const json_t *usage, const struct args *args, struct sw_err *err)
{
    json_auto_t *rows = json_array();

    json_array_append_new(rows,
                          kind_row("Images", js_len(usage, "Images"), sum_images(usage), true));
    json_array_append_new(
        rows, kind_row("Containers", js_len(usage, "Containers"), sum_containers(usage), true));
    json_array_append_new(
        rows, kind_row("Local Volumes", js_len(usage, "Volumes"), sum_volumes(usage), true));
    json_array_append_new(
        rows, kind_row("Build Cache", js_len(usage, "BuildCache"), sum_builds(usage), false));
    return cmd_table(&kinds_table, rows, args, err);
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
        volumes += strcmp(js_str(mount, "Driver"), "local") == 0;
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
    SW_CLEANUP(sw_free_ptr) char *id = cmd_id(js_str(build, "ID"), false);
    SW_CLEANUP(sw_free_ptr) char *created = cmd_ago(cmd_time(build, "CreatedAt"));
    SW_CLEANUP(sw_free_ptr) char *used = cmd_ago(cmd_time(build, "LastUsedAt"));
    json_t *row = json_object();

    js_set_str(row, "ID", id);
    js_set_str(row, "CacheType", js_str(build, "Type"));
    set_size(row, "Size", js_int(build, "Size"));
    js_set_str(row, "CreatedSince", created);
    js_set_str(row, "LastUsedSince", used);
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
            SW_CLEANUP(sw_free_ptr) char *size = size_text(sum_builds(usage).bytes);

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

    if (cli_get(cli, "/system/df", &usage, err) < 0)
        return err->code;
    return args_bool(args, "verbose") ? show_all(usage, args_str(args, "format"), err)
                                      : show_kinds(usage, args, err);
}

const struct option system_df_options[] = {
    OPTION_FORMAT,
    { "verbose", 'v', OPT_BOOL, NULL, "Show detailed information on space usage", NULL, NULL,
      false },
    OPTION_END,
};

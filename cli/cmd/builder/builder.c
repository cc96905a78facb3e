/* SPDX-License-Identifier: Apache-2.0
 * builder.c - the "builder" commands, also available as "buildx".
 *
 * The only builder is the one built into the daemon. It is listed under the name of the current
 * context. */
#include <stdio.h>
#include <string.h>

#include "cli/cmd/builder/build.h"
#include "cli/cmd/common.h"
#include "cli/cmd/system/prune.h"
#include "common/base/macro.h"
#include "common/base/version.h"

#define ONE_BUILDER "only the daemon's built-in builder is available"

static int describe(struct cli *cli, const struct args *args, json_t *row, struct sw_err *err)
{
    json_auto_t *version = NULL;

    if (args->pos.n > 0 && strcmp(args->pos.v[0], cli->context) != 0 &&
        strcmp(args->pos.v[0], "default") != 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "no builder \"%s\" found: " ONE_BUILDER,
                          args->pos.v[0]);
    if (cli_get(cli, "/version", &version, err) < 0)
        return err->code;
    js_set_str(row, "Name", cli->context);
    js_set_str(row, "Driver", "docker");
    js_set_str(row, "Status", "running");
    js_set_str(row, "Version", js_str(version, "Version"));
    js_set(row, "Platforms", json_sprintf("%s/%s", js_str(version, "Os"), js_str(version, "Arch")));
    return 0;
}

static int run_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const struct table_column columns[] = { { "Name", "NAME/NODE" },
                                                   { "Driver", "DRIVER/ENDPOINT" },
                                                   { "Status", "STATUS" },
                                                   { "Version", "VERSION" },
                                                   { "Platforms", "PLATFORMS" } };
    static const struct table table = {
        columns, SW_ARRAY_LEN(columns),
        "{{.Name}}\t{{.Driver}}\t{{.Status}}\t{{.Version}}\t{{.Platforms}}", "Name"
    };
    json_auto_t *rows = json_pack("[{}]");

    if (describe(cli, args, json_array_get(rows, 0), err) < 0)
        return err->code;
    return cmd_table(&table, rows, args, err);
}

static int run_inspect(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *b = json_object();

    if (describe(cli, args, b, err) < 0)
        return err->code;
    printf("Name:   %s\nDriver: %s\n\nNodes:\nName:      %s\nEndpoint:  %s\nStatus:    "
           "%s\nVersion:   %s\nPlatforms: %s\n",
           cli->context, js_str(b, "Driver"), cli->context, cli->host, js_str(b, "Status"),
           js_str(b, "Version"), js_str(b, "Platforms"));
    return 0;
}

static int run_use(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *b = json_object();

    return describe(cli, args, b, err);
}

#define DU_COLUMNS "{{.ID}}\t{{.Reclaimable}}\t{{.Size}}\t{{.LastUsedAt}}"

static int run_du(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const struct table_column columns[] = {
        { "ID", "ID" },     { "Reclaimable", "RECLAIMABLE" },
        { "Size", "SIZE" }, { "LastUsedAt", "LAST ACCESSED" },
        { "Type", "TYPE" }, { "Description", "DESCRIPTION" }
    };
    const struct table table = {
        columns, SW_ARRAY_LEN(columns),
        args_bool(args, "verbose") ? DU_COLUMNS "\t{{.Type}}\t{{.Description}}" : DU_COLUMNS, "ID"
    };
    json_auto_t *usage = NULL;
    int64_t total = 0, unused = 0;
    json_t *row;
    size_t i;

    if (cli_get(cli, "/system/df?type=build-cache", &usage, err) < 0)
        return err->code;
    json_array_foreach(js_get(usage, "BuildCache"), i, row)
    {
        total += js_int(row, "Size");
        unused += js_bool(row, "InUse") ? 0 : js_int(row, "Size");
        js_set_bool(row, "Reclaimable", !js_bool(row, "InUse"));
        row_take(row, "LastUsedAt", cmd_ago(cmd_time(row, "LastUsedAt")));
        row_take(row, "Size", cmd_size((double)js_int(row, "Size"), 4));
    }
    if (cmd_table(&table, js_get(usage, "BuildCache"), args, err) < 0)
        return err->code;
    row_take(usage, "Reclaimable", cmd_size((double)unused, 4));
    row_take(usage, "Total", cmd_size((double)total, 4));
    if (!args_set(args, "format"))
        printf("Reclaimable:\t%s\nTotal:\t\t%s\n", js_str(usage, "Reclaimable"),
               js_str(usage, "Total"));
    return 0;
}

static int run_version(struct cli *cli, const struct args *args, struct sw_err *err)
{
    (void)cli;
    (void)args;
    (void)err;
    printf("swarm buildx %s\n", sw_version);
    return 0;
}

static const struct option du_options[] = {
    OPTION_FORMAT,
    OPTION_BOOL("verbose", 0, "Provide a more verbose output"),
    OPTION_END,
};
static const struct option inspect_options[] = {
    OPTION_BOOL("bootstrap", 0, "Ensure builder has booted before inspecting"),
    OPTION_END,
};

const struct command cmd_builder[] = {
    { .name = "build",
      .aliases = "b",
      .usage = "[OPTIONS] PATH | URL | -",
      .summary = "Build an image from a Dockerfile with BuildKit",
      .options = build_options,
      .min = 1,
      .max = 1,
      .run = build_run_session },
    { .name = "du",
      .usage = "[OPTIONS]",
      .summary = "Show the disk usage of the build cache",
      .options = du_options,
      .run = run_du },
    { .name = "inspect",
      .usage = "[OPTIONS] [NAME]",
      .summary = "Inspect the builder",
      .options = inspect_options,
      .run = run_inspect },
    { .name = "ls",
      .usage = "[OPTIONS]",
      .summary = "List builders",
      .options = cmd_format_options,
      .run = run_ls },
    { .name = "prune",
      .usage = "[OPTIONS]",
      .summary = "Remove build cache",
      .options = prune_builds_options,
      .run = prune_run_builds },
    { .name = "use",
      .usage = "NAME",
      .summary = "Check that NAME is the current builder",
      .run = run_use,
      .hidden = true },
    { .name = "version", .usage = "", .summary = "Show the version", .run = run_version },
    COMMAND_REFUSED("bake", BUILD_NO_BAKE),
    COMMAND_REFUSED("create", ONE_BUILDER),
    COMMAND_REFUSED("debug", "build a stage with --target and run the resulting image"),
    COMMAND_REFUSED("history", "build records are not kept"),
    COMMAND_REFUSED("imagetools", "manifest lists can be pulled, but not created or inspected"),
    COMMAND_REFUSED("rm", ONE_BUILDER),
    COMMAND_REFUSED("stop", ONE_BUILDER),
    { .name = NULL },
};

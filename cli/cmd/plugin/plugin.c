/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/plugin/plugin.h"

#include <string.h>

#include "cli/cmd/container/container.h"
#include "cli/cmd/image/image.h"
#include "common/base/macro.h"
#include "common/rules/shown_text.h"

#define DESCRIPTION_COLUMNS 45

static const struct table_column columns[] = {
    { "ID", "ID" },
    { "Name", "NAME" },
    { "Description", "DESCRIPTION" },
    { "Enabled", "ENABLED" },
    { "PluginReference", "IMAGE" },
};
static const struct table plugin_table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.ID}}\t{{.Name}}\t{{.Description}}\t{{.Enabled}}",
    "ID",
};

static json_t *row_of(const json_t *plugin, bool full)
{
    SW_CLEANUP(sw_free_ptr) char *description = sw_shown_copy(js_str(plugin, "Config.Description"));
    SW_CLEANUP(sw_free_ptr) char *shortened = image_ellipsis(description, DESCRIPTION_COLUMNS);
    json_t *row = json_object();

    row_take(row, "ID", cmd_id(js_str(plugin, "Id"), full));
    js_set_str(row, "Name", js_str(plugin, "Name"));
    js_set_str(row, "Description", full ? description : shortened);
    js_set_bool(row, "Enabled", js_bool(plugin, "Enabled"));
    js_set_str(row, "PluginReference", js_str(plugin, "PluginReference"));
    return row;
}

static int run_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const struct cmd_listing listing = { "/plugins", &plugin_table, row_of, "Name",
                                                "pluginsFormat" };

    return cmd_ls(cli, args, &listing, err);
}

static int run_inspect(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return cmd_inspect(cli, args, (struct inspection){ .path = "/plugins/{}/json" }, err);
}

static int run_logs(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return container_print_logs(cli, "/plugins/", args->pos.v[0], false, args, err);
}

int plugin_set(struct cli *cli, const char *name, const struct args *args, struct sw_err *err)
{
    json_auto_t *list = json_array();

    for (size_t i = 1; i < args->pos.n; i++)
        js_append_str(list, args->pos.v[i]);
    return cmd_call(cli, "POST /plugins/{}/set", name, list, NULL, err);
}

static int run_set(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return plugin_set(cli, args->pos.v[0], args, err);
}

static int call_and_print(struct cli *cli, const char *route, const char *name, struct sw_err *err)
{
    if (cmd_call(cli, route, name, NULL, NULL, err) < 0)
        return err->code;
    printf("%s\n", name);
    return 0;
}

static int run_enable(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const long long seconds = args_set(args, "timeout") ? args_int(args, "timeout") : 30;
    SW_CLEANUP(sw_free_ptr)
    char *route = cli_printf("POST /plugins/{}/enable?timeout=%lld", seconds);

    return call_and_print(cli, route, args->pos.v[0], err);
}

static int run_disable(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return call_and_print(cli,
                          args_bool(args, "force") ? "POST /plugins/{}/disable?force=1"
                                                   : "POST /plugins/{}/disable",
                          args->pos.v[0], err);
}

static int remove_one(struct cli *cli, const struct args *args, const char *name,
                      struct sw_err *err)
{
    return call_and_print(
        cli, args_bool(args, "force") ? "DELETE /plugins/{}?force=1" : "DELETE /plugins/{}", name,
        err);
}

#define GRANT_ALL                                                                                  \
    OPTION_BOOL("grant-all-permissions", 0, "Grant the plugin's privileges without asking")

static const struct option create_options[] = { OPTION_HIDDEN("compress", OPT_BOOL), OPTION_END };
static const struct option disable_options[] = {
    OPTION_BOOL("force", 'f', "Disable the plugin even if it has volumes"),
    OPTION_END,
};
static const struct option enable_options[] = {
    { "timeout", 0, OPT_INT, NULL, "Seconds to wait for the plugin to start", "30", NULL, false },
    OPTION_END,
};
static const struct option install_options[] = {
    OPTION_STRING("alias", 0, "Name of the plugin on this node"),
    OPTION_BOOL("disable", 0, "Do not enable the plugin"),
    OPTION_HIDDEN("disable-content-trust", OPT_BOOL),
    GRANT_ALL,
    OPTION_END,
};
static const struct option ls_options[] = {
    OPTION_FILTER, OPTION_FORMAT, OPTION_NO_TRUNC, OPTION_QUIET_IDS, OPTION_END,
};
static const struct option push_options[] = { OPTION_HIDDEN("disable-content-trust", OPT_BOOL),
                                              OPTION_END };
static const struct option rm_options[] = {
    OPTION_BOOL("force", 'f', "Remove the plugin even if it is enabled or has volumes"),
    OPTION_END,
};
static const struct option upgrade_options[] = {
    OPTION_HIDDEN("disable-content-trust", OPT_BOOL),
    GRANT_ALL,
    OPTION_BOOL("skip-remote-check", 0, "Do not ask if REMOTE differs from the plugin's reference"),
    OPTION_END,
};

const struct command cmd_plugin[] = {
    { .name = "create",
      .usage = "PLUGIN PLUGIN-DATA-DIR",
      .summary = "Create a plugin from a directory with config.json and rootfs",
      .options = create_options,
      .run = plugin_run_create },
    { .name = "disable",
      .usage = "[OPTIONS] PLUGIN",
      .summary = "Disable a plugin",
      .options = disable_options,
      .run = run_disable },
    { .name = "enable",
      .usage = "[OPTIONS] PLUGIN",
      .summary = "Enable a plugin",
      .options = enable_options,
      .run = run_enable },
    { .name = "inspect",
      .usage = "[OPTIONS] PLUGIN [PLUGIN...]",
      .summary = "Display detailed information on one or more plugins",
      .options = cmd_inspect_options,
      .run = run_inspect },
    { .name = "install",
      .usage = "[OPTIONS] PLUGIN [KEY=VALUE...]",
      .summary = "Install a volume plugin on this node",
      .options = install_options,
      .run = plugin_run_install },
    { .name = "logs",
      .usage = "[OPTIONS] PLUGIN",
      .summary = "Show the output of a plugin",
      .options = container_logs_options,
      .run = run_logs },
    { .name = "ls",
      .aliases = "list",
      .usage = "[OPTIONS]",
      .summary = "List plugins",
      .options = ls_options,
      .run = run_ls },
    { .name = "push",
      .usage = "PLUGIN[:TAG]",
      .summary = "Push a plugin to a registry",
      .options = push_options,
      .run = plugin_run_push },
    { .name = "rm",
      .aliases = "remove",
      .usage = "[OPTIONS] PLUGIN [PLUGIN...]",
      .summary = "Remove one or more plugins",
      .options = rm_options,
      .run_each = remove_one },
    { .name = "set",
      .usage = "PLUGIN KEY=VALUE [KEY=VALUE...]",
      .summary = "Change the settings of a disabled plugin",
      .run = run_set },
    { .name = "upgrade",
      .usage = "[OPTIONS] PLUGIN [REMOTE]",
      .summary = "Upgrade a disabled plugin",
      .options = upgrade_options,
      .run = plugin_run_upgrade },
    { .name = NULL },
};

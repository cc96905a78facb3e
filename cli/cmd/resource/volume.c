/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>
#include <unistd.h>

#include "cli/cmd/common.h"
#include "cli/cmd/natural.h"
#include "cli/cmd/option_map.h"
#include "cli/cmd/resource/volume_cluster.h"
#include "cli/cmd/resource/volume_copy.h"
#include "cli/cmd/resource/volume_replicated.h"
#include "cli/cmd/system/prune.h"
#include "cli/spec/parts.h"
#include "common/base/macro.h"

static const struct table_column columns[] = {
    { "Name", "VOLUME NAME" },      { "Driver", "DRIVER" }, { "Scope", "SCOPE" },
    { "Mountpoint", "MOUNTPOINT" }, { "Labels", "LABELS" },
};
static const struct table volume_table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.Driver}}\t{{.Name}}",
    "Name",
};

static int run_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *filters = NULL;
    json_auto_t *answer = NULL;
    json_auto_t *rows = json_array();
    size_t i;
    json_t *v;

    if (args_bool(args, "all-nodes"))
        return volume_ls_all_nodes(cli, args, err);
    if (cmd_filters(args, &filters, err) < 0 ||
        cmd_list(cli, "/volumes", filters, &answer, err) < 0)
        return err->code;
    json_array_foreach(js_get(answer, "Volumes"), i, v)
    {
        json_t *row = json_object();

        js_set_str(row, "Name", js_str(v, "Name"));
        js_set_str(row, "Driver", js_str(v, "Driver"));
        js_set_str(row, "Scope", js_str(v, "Scope"));
        js_set_str(row, "Mountpoint", js_str(v, "Mountpoint"));
        row_take(row, "Labels", cmd_labels(js_get(v, "Labels")));
        json_array_append_new(rows, row);
    }
    cmd_warnings(answer);
    if (json_array_size(rows) == 0 && strcmp(cli->program, "swarm") == 0 && isatty(STDERR_FILENO) &&
        isatty(STDOUT_FILENO))
        fputs("This lists only one node. For the whole cluster, add --all-nodes.\n", stderr);
    natural_sort(rows, "Name");
    return cmd_table_configured(&volume_table, rows, args, "volumesFormat", err);
}

static int run_create(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const struct option_map places[] = { { "opt", "DriverOpts", AS_MAP },
                                                { "label", "Labels", AS_MAP } };
    json_auto_t *b = json_object();
    json_auto_t *answer = NULL;

    js_set_str(b, "Driver", args_set(args, "driver") ? args_str(args, "driver") : "local");
    option_map_apply(b, args, places, SW_ARRAY_LEN(places));
    if (args->pos.n > 0)
        js_set_str(b, "Name", args->pos.v[0]);
    if (cli_call(cli, "POST", "/volumes/create", b, &answer, err) < 0)
        return err->code;
    cmd_warnings(answer);
    printf("%s\n", js_str(answer, "Name"));
    return 0;
}

static int remove_one(struct cli *cli, const struct args *args, const char *name,
                      struct sw_err *err)
{
    if (strchr(name, '/') != NULL)
        return volume_copy_remove(cli, name, args_bool(args, "force"), err);
    if (cmd_call(cli,
                 args_bool(args, "force") ? "DELETE /volumes/{}?force=1" : "DELETE /volumes/{}",
                 name, NULL, NULL, err) < 0)
        return err->code;
    printf("%s\n", name);
    return 0;
}

static int get_volume(struct cli *cli, const char *name, struct sw_buf *raw, struct sw_err *err)
{
    return strchr(name, '/') != NULL ? volume_copy_inspect(cli, name, raw, err)
                                     : inspect_path(cli, "/volumes/{}", name, raw, err);
}

static int run_inspect(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return cmd_inspect(cli, args, (struct inspection){ .get = get_volume }, err);
}

static const struct option ls_options[] = {
    OPTION_BOOL("all-nodes", 0, "List the volumes of all nodes, with their size, users and state"),
    OPTION_FILTER,
    OPTION_FORMAT,
    OPTION_BOOL("quiet", 'q', "Only display volume names"),
    OPTION_END,
};
static const struct option create_options[] = {
    { "driver", 'd', OPT_STRING, NULL, "Specify volume driver name", "local", NULL, false },
    { "label", 0, OPT_LIST, NULL, "Set metadata for a volume", NULL, label_check, false },
    { "opt", 'o', OPT_LIST, "map", "Set driver specific options", "map[]", NULL, false },
    OPTION_END,
};
static const struct option export_options[] = {
    OPTION_STRING("output", 'o', "Write to a file, instead of STDOUT"),
    OPTION_BOOL("pause", 0,
                "Pause the volume's containers for the whole export, or with false not at all"),
    OPTION_END,
};
static const struct option import_options[] = {
    OPTION_BOOL(
        "force", 0,
        "Accept a volume that is in use, and kill its containers when the files are in place"),
    { "from", 0, OPT_STRING, "node", "With --use, the copy to replace, if replicas have several",
      NULL, NULL, false },
    OPTION_STRING("input", 'i', "Read from a file, instead of STDIN"),
    OPTION_BOOL("replace", 0, "Accept a volume that has files, and discard them"),
    OPTION_INT("strip-components", 0, "Remove this many leading directories from the archive"),
    OPTION_BOOL("use", 0, "Continue with the imported data, although another node has data"),
    OPTION_END,
};
static const struct option use_options[] = {
    OPTION_BOOL("empty", 0, "Start the volumes that the node lacks empty, and keep the old copies"),
    { "from", 0, OPT_STRING, "node", "Replace the copy on this node, if replicas have several",
      NULL, NULL, false },
    OPTION_END,
};
static const struct option rm_options[] = {
    OPTION_BOOL("force", 'f', "Force the removal of one or more volumes"),
    OPTION_END,
};

const struct command cmd_volume[] = {
    { .name = "convert",
      .usage = "[OPTIONS] VOLUME replicated|local",
      .summary = "Turn a local volume into a replicated one, or back",
      .more = "The tasks that use the volume are stopped while its files are copied.",
      .options = volume_convert_options,
      .run = volume_convert_run },
    { .name = "create",
      .usage = "[OPTIONS] [VOLUME]",
      .summary = "Create a volume",
      .options = create_options,
      .run = run_create },
    { .name = "export",
      .usage = "[OPTIONS] [NODE/]VOLUME",
      .summary = "Save the files of a volume on any node as a tar archive",
      .options = export_options,
      .run = volume_export_run },
    { .name = "import",
      .usage = "[OPTIONS] [NODE/]VOLUME",
      .summary = "Create or restore a volume on any node from a tar archive",
      .options = import_options,
      .run = volume_import_run },
    { .name = "inspect",
      .usage = "[OPTIONS] VOLUME [VOLUME...]",
      .summary = "Display detailed information on one or more volumes",
      .more = "On a manager, NODE/VOLUME is the copy on that node.",
      .options = cmd_inspect_options,
      .run = run_inspect },
    { .name = "ls",
      .aliases = "list",
      .usage = "[OPTIONS]",
      .summary = "List volumes",
      .options = ls_options,
      .run = run_ls },
    { .name = "move",
      .usage = "[OPTIONS] [NODE/]VOLUME NODE",
      .summary = "Move a volume and the tasks that use it to another node",
      .more =
          "The data is copied while the tasks run. They are stopped only for the last changes.\n"
          "A drain does the same, depending on the service's label swarm.drain-volume\n"
          "and on \"swarm update --drain-volume\".",
      .options = volume_move_options,
      .min = 1,
      .max = 2,
      .run = volume_move_run },
    { .name = "moves",
      .usage = "[OPTIONS]",
      .summary = "List current and recent moves of volumes",
      .options = cmd_ids_options,
      .run = volume_moves_run },
    { .name = "promote",
      .usage = "[OPTIONS] NODE/VOLUME",
      .summary = "Use a copy of a replicated volume that may not be current",
      .more =
          "Use it only if the other copy is gone for good, or to choose between diverged copies.\n"
          "The other copy is overwritten.",
      .options = volume_promote_options,
      .run = volume_promote_run },
    { .name = "prune",
      .usage = "[OPTIONS]",
      .summary = "Remove unused local volumes",
      .options = prune_volumes_options,
      .run = prune_run_volumes },
    { .name = "repair",
      .usage = "[OPTIONS] VOLUME",
      .summary = "Repair the damaged file system of a replicated volume",
      .more = "It runs \"e2fsck -fy\", which changes both copies and can lose the damaged files.",
      .options = volume_repair_options,
      .run = volume_repair_run },
    { .name = "resize",
      .usage = "[OPTIONS] VOLUME SIZE",
      .summary = "Enlarge a replicated volume while it is in use",
      .options = volume_resize_options,
      .run = volume_resize_run },
    { .name = "restore",
      .usage = "[OPTIONS] [NODE/]VOLUME [VOLUME...]",
      .summary = "Restore volumes from a scheduled backup",
      .more = "The containers that use them are restarted, on another node if theirs is gone.\n"
              "The files that are replaced are kept as a new volume.\n"
              "With --name, nothing is restarted or replaced.\n"
              "--lost-node takes the place of the volumes.",
      .options = volume_restore_options,
      .max = CMD_ANY,
      .run = volume_restore_run },
    { .name = "restores",
      .usage = "[OPTIONS]",
      .summary = "List current and recent restores of volumes",
      .options = cmd_ids_options,
      .run = volume_restores_run },
    { .name = "rm",
      .aliases = "remove",
      .usage = "[OPTIONS] VOLUME [VOLUME...]",
      .summary = "Remove one or more volumes",
      .more = "On a manager, NODE/VOLUME is the copy on that node. Removing the current copy of a\n"
              "service that way needs --force.",
      .options = rm_options,
      .run_each = remove_one },
    COMMAND_REFUSED("update", "cluster volumes are not available"),
    { .name = "use",
      .usage = "[OPTIONS] NODE/VOLUME",
      .summary = "Make a copy of a volume the current one",
      .more =
          "The services that use the volume restart on that node. No data is copied or deleted.\n"
          "For a folder of the host, write NODE//PATH.",
      .options = use_options,
      .run = volume_use_run },
    { .name = "verify",
      .usage = "[OPTIONS] VOLUME",
      .summary = "Compare the two copies of a replicated volume",
      .more =
          "The exit status is 1 if they differ. The standby is then repaired from the primary,\n"
          "and keeps the blocks that are overwritten.",
      .options = volume_verify_options,
      .run = volume_verify_run },
    { .name = NULL },
};

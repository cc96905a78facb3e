/* SPDX-License-Identifier: Apache-2.0
 * container.c - the table of "container" commands, and "container inspect". */
#include "cli/cmd/container/container.h"

#include "cli/cmd/container/container_create.h"
#include "cli/cmd/container/container_options.h"
#include "cli/cmd/container/exec.h"
#include "cli/cmd/system/prune.h"

int container_get(struct cli *cli, const char *name, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    url_path(&url, "/containers/", name, "/json");
    return cli_get(cli, sw_buf_str(&url), out, err);
}

static int get_raw(struct cli *cli, const char *name, struct sw_buf *raw, struct sw_err *err)
{
    return inspect_path(cli, "/containers/", name, "/json", raw, err);
}

static int get_sized(struct cli *cli, const char *name, struct sw_buf *raw, struct sw_err *err)
{
    return inspect_path(cli, "/containers/", name, "/json?size=1", raw, err);
}

static int run_inspect(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return cmd_inspect(cli, args, args_bool(args, "size") ? get_sized : get_raw, NULL, err);
}

static const struct option inspect_options[] = {
    OPTION_INSPECT_FORMAT,
    OPTION_BOOL("size", 's', "Display total file sizes"),
    OPTION_END,
};

const struct command cmd_container[] = {
    { .name = "attach",
      .usage = "[OPTIONS] CONTAINER",
      .summary = "Attach local standard input, output, and error streams to a running container",
      .options = attach_options,
      .run = attach_run,
      .top = "attach" },
    { .name = "commit",
      .usage = "[OPTIONS] CONTAINER [REPOSITORY[:TAG]]",
      .summary = "Create a new image from a container's changes",
      .options = container_commit_options,
      .options_first = true,
      .run = container_run_commit,
      .top = "commit" },
    { .name = "cp",
      .usage = "[OPTIONS] CONTAINER:SRC_PATH|SRC_PATH|- CONTAINER:DEST_PATH|DEST_PATH|-",
      .summary = "Copy files/folders between a container and the local filesystem",
      .more = "Use '-' as the source to read a tar archive from stdin\nand extract it to a "
              "directory destination in a container.\nUse '-' as the destination to stream a tar "
              "archive of a\ncontainer source to stdout.",
      .options = container_cp_options,
      .run = container_run_cp,
      .top = "cp" },
    { .name = "create",
      .usage = "[OPTIONS] IMAGE [COMMAND] [ARG...]",
      .summary = "Create a new container",
      .options = container_create_options,
      .options_first = true,
      .run = container_run_create,
      .top = "create" },
    { .name = "diff",
      .usage = "CONTAINER",
      .summary = "Inspect changes to files or directories on a container's filesystem",
      .run = container_run_diff,
      .top = "diff" },
    { .name = "exec",
      .usage = "[OPTIONS] CONTAINER COMMAND [ARG...]",
      .summary = "Execute a command in a running container",
      .options = exec_options,
      .options_first = true,
      .run = exec_run,
      .top = "exec" },
    { .name = "export",
      .usage = "[OPTIONS] CONTAINER",
      .summary = "Export a container's filesystem as a tar archive",
      .options = container_export_options,
      .run = container_run_export,
      .top = "export" },
    { .name = "inspect",
      .usage = "[OPTIONS] CONTAINER [CONTAINER...]",
      .summary = "Display detailed information on one or more containers",
      .options = inspect_options,
      .run = run_inspect },
    { .name = "kill",
      .usage = "[OPTIONS] CONTAINER [CONTAINER...]",
      .summary = "Kill one or more running containers",
      .options = container_kill_options,
      .run = container_run_kill,
      .top = "kill" },
    { .name = "logs",
      .usage = "[OPTIONS] CONTAINER",
      .summary = "Fetch the logs of a container",
      .options = container_logs_options,
      .run = container_run_logs,
      .top = "logs" },
    { .name = "ls",
      .aliases = "list ps",
      .usage = "[OPTIONS]",
      .summary = "List containers",
      .options = container_ls_options,
      .run = container_run_ls,
      .top = "ps" },
    { .name = "pause",
      .usage = "CONTAINER [CONTAINER...]",
      .summary = "Pause all processes within one or more containers",
      .run = container_run_pause,
      .top = "pause" },
    { .name = "port",
      .usage = "CONTAINER [PRIVATE_PORT[/PROTO]]",
      .summary = "List port mappings or a specific mapping for the container",
      .run = container_run_port,
      .top = "port" },
    { .name = "prune",
      .usage = "[OPTIONS]",
      .summary = "Remove all stopped containers",
      .options = prune_options,
      .run = prune_run_containers },
    { .name = "rename",
      .usage = "CONTAINER NEW_NAME",
      .summary = "Rename a container",
      .run = container_run_rename,
      .top = "rename" },
    { .name = "restart",
      .usage = "[OPTIONS] CONTAINER [CONTAINER...]",
      .summary = "Restart one or more containers",
      .options = container_stop_options,
      .run = container_run_restart,
      .top = "restart" },
    { .name = "rm",
      .aliases = "remove",
      .usage = "[OPTIONS] CONTAINER [CONTAINER...]",
      .summary = "Remove one or more containers",
      .options = container_rm_options,
      .run = container_run_rm,
      .top = "rm" },
    { .name = "run",
      .usage = "[OPTIONS] IMAGE [COMMAND] [ARG...]",
      .summary = "Create and run a new container from an image",
      .options = container_run_options,
      .options_first = true,
      .run = container_run_run,
      .top = "run" },
    { .name = "start",
      .usage = "[OPTIONS] CONTAINER [CONTAINER...]",
      .summary = "Start one or more stopped containers",
      .options = container_start_options,
      .run = container_run_start,
      .top = "start" },
    { .name = "stats",
      .usage = "[OPTIONS] [CONTAINER...]",
      .summary = "Display a live stream of container(s) resource usage statistics",
      .options = container_stats_options,
      .run = container_run_stats,
      .top = "stats" },
    { .name = "stop",
      .usage = "[OPTIONS] CONTAINER [CONTAINER...]",
      .summary = "Stop one or more running containers",
      .options = container_stop_options,
      .run = container_run_stop,
      .top = "stop" },
    { .name = "top",
      .usage = "CONTAINER [ps OPTIONS]",
      .summary = "Display the running processes of a container",
      .min = 1,
      .max = CMD_ANY,
      .options_first = true,
      .run = top_run,
      .top = "top" },
    { .name = "unpause",
      .usage = "CONTAINER [CONTAINER...]",
      .summary = "Unpause all processes within one or more containers",
      .run = container_run_unpause,
      .top = "unpause" },
    { .name = "update",
      .usage = "[OPTIONS] CONTAINER [CONTAINER...]",
      .summary = "Update configuration of one or more containers",
      .options = container_update_options,
      .run = container_run_update,
      .top = "update" },
    { .name = "wait",
      .usage = "CONTAINER [CONTAINER...]",
      .summary = "Block until one or more containers stop, then print their exit codes",
      .run = container_run_wait,
      .top = "wait" },
    { .name = NULL },
};

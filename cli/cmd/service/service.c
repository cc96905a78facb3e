/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/service/service.h"

#include <string.h>

#include "cli/client/port_forward.h"
#include "cli/cmd/container/container.h"
#include "cli/cmd/service/service_why.h"
#include "cli/cmd/service/task_select.h"
#include "common/base/macro.h"

static int remove_one(struct cli *cli, const struct args *args, const char *name,
                      struct sw_err *err)
{
    (void)args;
    return cmd_delete(cli, "/services/", name, "", err);
}

static int get_service(struct cli *cli, const char *name, struct sw_buf *raw, struct sw_err *err)
{
    int r = inspect_path(cli, "/services/{}?insertDefaults=true", name, raw, err);

    if (r == SW_E_NOT_FOUND)
        return sw_err_set(err, SW_E_NOT_FOUND, "Error: no such service: %s", name);
    return r;
}

static int run_inspect(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *format = cmd_format(args, "serviceInspectFormat");
    bool pretty = strcmp(format, "pretty") == 0;
    const struct inspection how = { NULL, get_service,
                                    pretty || args_bool(args, "pretty") ? service_pretty : NULL };

    if (args_bool(args, "pretty"))
        return cmd_inspect(cli, args, how, err);
    return cmd_inspect_names(cli, &args->pos, pretty ? "" : format, how, err);
}

const struct option task_ps_options[] = {
    OPTION_FILTER,
    OPTION_STRING("format", 0, "Pretty-print tasks using a Go template"),
    OPTION_BOOL("no-resolve", 0, "Do not map IDs to Names"),
    OPTION_NO_TRUNC,
    OPTION_BOOL("quiet", 'q', "Only display task IDs"),
    OPTION_END,
};
static const struct option scale_options[] = {
    OPTION_BOOL("detach", 'd', "Exit immediately instead of waiting for the service to converge"),
    VERDICT_SERVICE_OPTIONS,
    OPTION_END,
};
static const struct option stop_options[] = {
    OPTION_BOOL("detach", 'd', "Exit immediately instead of waiting for the service to converge"),
    OPTION_END,
};
static const struct option wait_options[] = {
    OPTION_BOOL("detach", 'd', "Exit immediately instead of waiting for the service to converge"),
    OPTION_BOOL("quiet", 'q', "Suppress progress output"),
    VERDICT_SERVICE_OPTIONS,
    OPTION_END,
};
static const struct option rollback_options[] = {
    { "to", 0, OPT_UINT, "version", "Revert to this version of the service's history", NULL, NULL,
      false },
    OPTION_BOOL("detach", 'd', "Exit immediately instead of waiting for the service to converge"),
    OPTION_BOOL("quiet", 'q', "Suppress progress output"),
    VERDICT_SERVICE_OPTIONS,
    OPTION_END,
};
const struct option service_logs_options[] = {
    OPTION_BOOL("details", 0, "Show extra details provided to logs"),
    OPTION_BOOL("follow", 'f', "Follow log output"),
    OPTION_BOOL("no-resolve", 0, "Do not map IDs to Names in output"),
    OPTION_BOOL("no-task-ids", 0, "Do not include task IDs in output"),
    OPTION_BOOL("no-trunc", 0, "Do not truncate output"),
    OPTION_BOOL("raw", 0, "Do not neatly format logs"),
    LOG_TIME_OPTIONS,
    OPTION_END,
};

const struct command cmd_service[] = {
    { .name = "cp",
      .usage = "[OPTIONS] SERVICE:SRC_PATH|SRC_PATH|- SERVICE:DEST_PATH|DEST_PATH|-",
      .summary = "Copy files/folders between tasks on any node and the local filesystem",
      .more = "Files are copied from the first running task of a service, or to all of them.\nName "
              "a task instead of the service to use only that one.\n" TASK_SELECT_HELP,
      .options = container_cp_options,
      .run = service_run_cp },
    { .name = "create",
      .usage = "[OPTIONS] IMAGE [COMMAND] [ARG...]",
      .summary = "Create a new service",
      .options = service_create_options,
      .options_first = true,
      .run = service_run_create },
    { .name = "exec",
      .usage = "[OPTIONS] SERVICE|TASK COMMAND [ARG...]",
      .summary = "Execute a command in a running task on any node",
      .more = "For a service, the command runs in its first running task.\n" TASK_SELECT_HELP,
      .options = service_exec_options,
      .options_first = true,
      .run = service_run_exec },
    { .name = "forward",
      .usage = "SERVICE|TASK [LOCAL_PORT:]PORT [[LOCAL_PORT:]PORT...]",
      .summary = "Forward ports of this computer to TCP ports of a task on any node",
      .more =
          "It listens on 127.0.0.1 until it is interrupted. LOCAL_PORT 0 means any free "
          "port.\nEach new connection goes to the service's first running task.\n" TASK_SELECT_HELP,
      .min = 2,
      .max = 1 + PORT_FORWARD_PORTS,
      .run = service_run_forward },
    { .name = "history",
      .usage = "[OPTIONS] SERVICE",
      .summary = "Show the versions of a service and what changed in each",
      .options = service_history_options,
      .run = service_run_history },
    { .name = "inspect",
      .usage = "[OPTIONS] SERVICE [SERVICE...]",
      .summary = "Display detailed information on one or more services",
      .options = cmd_pretty_options,
      .run = run_inspect },
    { .name = "logs",
      .usage = "[OPTIONS] SERVICE|TASK [SERVICE...]",
      .docker_usage = "[OPTIONS] SERVICE|TASK",
      .summary = "Fetch the logs of a service or task",
      .options = service_logs_options,
      .run = service_run_logs },
    { .name = "ls",
      .aliases = "list",
      .usage = "[OPTIONS]",
      .summary = "List services",
      .options = cmd_ls_options,
      .run = service_run_ls },
    { .name = "promote",
      .usage = "[OPTIONS] SERVICE [SERVICE...]",
      .summary = "Resume updates that have paused after their first tasks",
      .options = wait_options,
      .run = service_run_promote },
    { .name = "ps",
      .usage = "[OPTIONS] SERVICE [SERVICE...]",
      .summary = "List the tasks of one or more services",
      .options = task_ps_options,
      .run = service_run_ps },
    { .name = "restart",
      .usage = "[OPTIONS] SERVICE [SERVICE...]",
      .summary = "Replace all tasks of one or more services, as an update does",
      .options = wait_options,
      .run = service_run_restart },
    { .name = "rm",
      .aliases = "remove",
      .usage = "SERVICE [SERVICE...]",
      .summary = "Remove one or more services",
      .run_each = remove_one },
    { .name = "rollback",
      .usage = "[OPTIONS] SERVICE",
      .summary = "Revert changes to a service's configuration",
      .options = rollback_options,
      .run = service_run_rollback },
    { .name = "run",
      .usage = "[OPTIONS] SERVICE [COMMAND] [ARG...]",
      .summary = "Run a command once in a new container of a service, or run a job now",
      .more =
          "COMMAND gets the image, variables, secrets, networks and volumes of the service, also\n"
          "while that is stopped. SERVICE.SLOT or SERVICE.NODE chooses the data of another "
          "replica.\n"
          "The exit status is that of COMMAND, which is stopped if this client disconnects.\n"
          "Without COMMAND, it starts a run of a job and follows its output. The exit status is "
          "then\n"
          "0 if the run completes, or else that of a failed task, or 1, and 124 after a timeout.\n"
          "After Ctrl-C, such a run continues.\n"
          "In both cases, 125 means that it was refused or that its result is unknown.",
      .options = service_run_options,
      .options_first = true,
      .run = service_run_job },
    { .name = "runs",
      .usage = "[OPTIONS] SERVICE",
      .summary = "List the next and the recent runs of a scheduled job",
      .options = cmd_format_options,
      .run = service_run_runs },
    { .name = "scale",
      .usage = "SERVICE=REPLICAS [SERVICE=REPLICAS...]",
      .summary = "Scale one or multiple replicated services",
      .options = scale_options,
      .run = service_run_scale },
    { .name = "start",
      .usage = "[OPTIONS] SERVICE [SERVICE...]",
      .summary = "Start one or more stopped services",
      .options = wait_options,
      .run = service_run_start },
    { .name = "stats",
      .usage = "[OPTIONS] [SERVICE|TASK...]",
      .summary = "Display a live stream of the resource usage of tasks on all nodes",
      .more = "Without an operand, the tasks of all services are shown.\n" TASK_SELECT_HELP,
      .options = service_stats_options,
      .run = service_run_stats },
    { .name = "stop",
      .usage = "[OPTIONS] SERVICE [SERVICE...]",
      .summary = "Stop all tasks of one or more services",
      .options = stop_options,
      .run = service_run_stop },
    { .name = "update",
      .usage = "[OPTIONS] SERVICE",
      .summary = "Update a service",
      .options = service_update_options,
      .run = service_run_update },
    { .name = "why",
      .usage = "[OPTIONS] SERVICE",
      .summary = "Explain why the tasks of a service wait or fail",
      .options = cmd_inspect_options,
      .run = service_why_run },
    { .name = NULL },
};

/* SPDX-License-Identifier: Apache-2.0
 * service_exec.h - "service exec", "service cp" and "service stats". They find the containers of
 * tasks and then use the container endpoints, which a manager passes to the task's node. */
#ifndef SWARM_CLI_CMD_SERVICE_SERVICE_EXEC_H
#define SWARM_CLI_CMD_SERVICE_SERVICE_EXEC_H

#include "cli/cmd/command.h"
#include "cli/cmd/container/exec.h"

extern const struct option service_exec_options[];
extern const struct option service_stats_options[];
/** service_exec_target() - how @args, of "service exec" or "service run", connects the streams. It has no container. */
struct exec_target service_exec_target(const struct args *args);
int service_run_exec(struct cli *cli, const struct args *args, struct sw_err *err);
int service_run_cp(struct cli *cli, const struct args *args, struct sw_err *err);
int service_run_stats(struct cli *cli, const struct args *args, struct sw_err *err);

#endif

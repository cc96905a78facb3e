/* SPDX-License-Identifier: Apache-2.0
 * service_forward.h - "service forward" and "visualizer". */
#ifndef SWARM_CLI_CMD_SERVICE_SERVICE_FORWARD_H
#define SWARM_CLI_CMD_SERVICE_SERVICE_FORWARD_H

#include "cli/cmd/command.h"

extern const struct option visualizer_options[];
int service_run_forward(struct cli *cli, const struct args *args, struct sw_err *err);
int visualizer_run(struct cli *cli, const struct args *args, struct sw_err *err);

#endif

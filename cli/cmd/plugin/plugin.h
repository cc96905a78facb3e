/* SPDX-License-Identifier: Apache-2.0
 * plugin.h - what the "plugin" commands share. The run functions are as in struct command. */
#ifndef SWARM_CLI_CMD_PLUGIN_PLUGIN_H
#define SWARM_CLI_CMD_PLUGIN_PLUGIN_H

#include "cli/cmd/common.h"

/** plugin_set() - apply the operands of @args after the first to the plugin @name.
 * Return: as client_call(). */
[[nodiscard]] int plugin_set(struct cli *cli, const char *name, const struct args *args,
                             struct sw_err *err);

[[nodiscard]] int plugin_run_create(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int plugin_run_install(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int plugin_run_push(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int plugin_run_upgrade(struct cli *cli, const struct args *args, struct sw_err *err);

#endif

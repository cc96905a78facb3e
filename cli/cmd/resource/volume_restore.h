/* SPDX-License-Identifier: Apache-2.0
 * volume_restore.h - the commands "volume restore" and "volume restores". */
#ifndef SWARM_CLI_CMD_RESOURCE_VOLUME_RESTORE_H
#define SWARM_CLI_CMD_RESOURCE_VOLUME_RESTORE_H

#include "cli/cmd/command.h"

extern const struct option volume_restore_options[];

/** volume_restore_run() - start a restore and show its progress, or cancel one. The restore does not depend on
 * the client. Return: as command.run. */
int volume_restore_run(struct cli *cli, const struct args *args, struct sw_err *err);
/** volume_restores_run() - list the current and recent restores. Return: as command.run. */
int volume_restores_run(struct cli *cli, const struct args *args, struct sw_err *err);

#endif

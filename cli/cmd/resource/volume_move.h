/* SPDX-License-Identifier: Apache-2.0
 * volume_move.h - the commands "volume move" and "volume moves". */
#ifndef SWARM_CLI_CMD_RESOURCE_VOLUME_MOVE_H
#define SWARM_CLI_CMD_RESOURCE_VOLUME_MOVE_H

#include "cli/cmd/command.h"

extern const struct option volume_move_options[];

/** volume_move_run() - start a move and show its progress, or cancel one. The move does not depend
 * on the client. Return: as command.run. */
int volume_move_run(struct cli *cli, const struct args *args, struct sw_err *err);
/** volume_moves_run() - list the current and recent moves. Return: as command.run. */
int volume_moves_run(struct cli *cli, const struct args *args, struct sw_err *err);

/** volume_move_warn_drain() - print to standard error what the drain of @node (an ID or name) means
 * for its volumes, if anything. Errors are ignored. */
void volume_move_warn_drain(struct cli *cli, const char *node);

#endif

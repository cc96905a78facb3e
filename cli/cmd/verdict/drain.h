/* SPDX-License-Identifier: Apache-2.0
 * drain.h - "node update --availability drain --wait". */
#ifndef SWARM_CLI_CMD_VERDICT_DRAIN_H
#define SWARM_CLI_CMD_VERDICT_DRAIN_H

#include "cli/cmd/command.h"

/** drain_record() - call it before the node @name is drained, because the tasks that then stop may be
 * deleted at once. @out: returned, for drain_wait() and json_decref(). */
[[nodiscard]] int drain_record(struct cli *cli, const char *name, json_t **out, struct sw_err *err);

/** drain_wait() - wait until the node @id has no task and no volume to move, and the replacements of
 * the tasks in @recorded (borrowed) run, and print the result. Return: the exit status, 0 or 1. */
[[nodiscard]] int drain_wait(struct cli *cli, const struct args *args, const char *id,
                             json_t *recorded);

#endif

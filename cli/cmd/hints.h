/* SPDX-License-Identifier: Apache-2.0
 * hints.h - advice after a mistyped command, or one that sees only a single node.
 *
 * Hints go to standard error and never change the exit status. There are none if the program is
 * called as "docker". */
#ifndef SWARM_CLI_CMD_HINTS_H
#define SWARM_CLI_CMD_HINTS_H

#include "cli/cmd/command.h"

/** hint_command() - suggest commands for the unknown @word. @group is NULL at the top level. */
void hint_command(const struct cli *cli, const struct command *group, const char *word);

/** hint_option() - suggest one of the @n @options, if args_parse() has failed with @err because of an
 * unknown one. */
void hint_option(const struct cli *cli, const struct option *options, size_t n,
                 const struct sw_err *err);

/** hint_note_error() - record that @err was reported, for hint_after_command(). */
void hint_note_error(const struct sw_err *err);

/** hint_after_command() - name the command for the whole cluster, if @c has not found its operand or
 * has listed one node of several. It may send requests, and ignores their errors.
 * @group:  NULL at the top level
 * @status: the exit status of @c */
void hint_after_command(struct cli *cli, const struct command *group, const struct command *c,
                        const struct args *args, int status);

#endif

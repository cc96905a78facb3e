/* SPDX-License-Identifier: Apache-2.0
 * complete.h - shell completion, generated from the command tables.
 *
 * "swarm completion SHELL" prints a script that calls "swarm __complete WORD...", where the last
 * word is the one to complete. The output has the format of Docker's client, so Docker's scripts
 * work too: one line "value TAB description" per candidate, followed by ":4", or by ":0" if the
 * shell should also complete file names. */
#ifndef SWARM_CLI_CMD_COMPLETE_H
#define SWARM_CLI_CMD_COMPLETE_H

#include "cli/cmd/command.h"

#define COMPLETE_WORD "__complete"

/** complete_words() - print the candidates for the last word of @argv. May query the daemon for
 * object names, with a timeout of a few seconds. Return: the exit status. */
[[nodiscard]] int complete_words(struct cli *cli, char *const *argv, size_t argc);
[[nodiscard]] int complete_run_script(struct cli *cli, const struct args *args, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * program.h - other programs of this machine that the command line asks for something. */
#ifndef SWARM_CLI_CLIENT_PROGRAM_H
#define SWARM_CLI_CLIENT_PROGRAM_H

#include <sys/types.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define PROGRAM_ABSENT 127 /* exit status: it is not in $PATH */

/** program_start() - @argv runs beside us and ends with us at the latest. Its messages are ours.
 * @in, @out: returned, the other ends of its standard input and output; close(2)
 * Return: its process id; -errno. */
pid_t program_start(const char *const *argv, int *in, int *out, struct sw_err *err);
/** program_stop() - end it and wait for that. */
void program_stop(pid_t pid);
/** program_ask() - run @argv to its end, with @input to read. It may ask the user for a passphrase.
 * @variable: "NAME=value" that it gets, too; NULL: none
 * @output: appended. Return: its exit status; SW_E_DEADLINE after five minutes; -errno. */
int program_ask(const char *const *argv, const char *variable, const char *input,
                struct sw_buf *output, struct sw_err *err);

#endif

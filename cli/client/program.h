/* SPDX-License-Identifier: Apache-2.0
 * program.h - run local helper programs, such as credential helpers and ssh-agent. */
#ifndef SWARM_CLI_CLIENT_PROGRAM_H
#define SWARM_CLI_CLIENT_PROGRAM_H

#include <sys/types.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define PROGRAM_ABSENT 127 /* exit status if the program could not be executed */

/**
 * program_start() - run @argv in the background
 * @in, @out: returned; pipes to its standard input and from its standard output; close(2) both
 *
 * The child shares our standard error and receives SIGTERM when this process exits.
 *
 * Return: its process ID; -errno.
 */
pid_t program_start(const char *const *argv, int *in, int *out, struct sw_err *err);
/** program_stop() - kill the child and reap it. */
void program_stop(pid_t pid);
/**
 * program_ask() - run @argv to completion, with @input as its standard input
 * @variable: an additional environment variable, "NAME=value"; may be NULL
 * @output:   its standard output is appended
 *
 * The timeout is long because the program may prompt the user for a passphrase.
 *
 * Return: its exit status; SW_E_DEADLINE after five minutes or 1 MiB of output; -errno.
 */
int program_ask(const char *const *argv, const char *variable, const char *input,
                struct sw_buf *output, struct sw_err *err);

#endif

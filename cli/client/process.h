/* SPDX-License-Identifier: Apache-2.0
 * process.h - a child process with pipes for all three standard streams, and a deadline.
 *
 * Input and output flow at the same time, so both may be large. Unlike with common/io/run.h, the
 * child ends with this process, and its output is seen while it runs. All calls block. */
#ifndef SWARM_CLI_CLIENT_PROCESS_H
#define SWARM_CLI_CLIENT_PROCESS_H

#include <sys/types.h>

#include "cli/base/mem.h"
#include "cli/client/watchdog.h"
#include "common/base/err.h"

#define PROCESS_ABSENT  127 /* exit status if the program could not be executed */
#define PROCESS_RUNNING 256 /* see process_io.until */
#define PROCESS_FDS     4   /* descriptors that a running process takes here */

struct process { /* initialize with PROCESS_INIT */
    pid_t pid;
    int in, out, errors; /* our ends of the pipes */
    struct watchdog watchdog;
};
#define PROCESS_INIT                                                                               \
    {                                                                                              \
        .in = -1, .out = -1, .errors = -1                                                          \
    }

struct process_options {
    const char *variable; /* an additional environment variable, "NAME=value"; may be NULL */
    bool no_terminal;     /* it cannot prompt on our terminal, and Ctrl-C does not reach it */
    bool share_errors;    /* it writes to our standard error; on_error_line() is not called */
    bool errors_terminal; /* its standard error is a pseudoterminal, if one is available */
};

struct process_io {
    const struct sw_buf *input; /* borrowed; followed by EOF. NULL leaves standard input open */
    struct sw_buf *output;      /* standard output is appended */
    const char *until;          /* stop waiting once the output contains this; may be NULL */
    void (*on_error_line)(void *arg, const char *line); /* without the line ending */
    void *arg;
    size_t max_bytes; /* of output; 0: 256 MiB */
    unsigned timeout_s;
};

/** process_start() - run @argv (borrowed, NULL-terminated). The child receives SIGTERM when this
 * process exits.
 * Return: 0; -errno. */
[[nodiscard]] int process_start(struct process *p, const char *const *argv,
                                struct process_options o, struct sw_err *err);

/** process_wait() - exchange data with the child until it exits.
 * Return: its exit status, or 128 plus a signal number; PROCESS_RUNNING; SW_E_DEADLINE; -EFBIG
 * after too much output. */
[[nodiscard]] int process_wait(struct process *p, const struct process_io *io, struct sw_err *err);

/** process_fini() - terminate the child if it still runs, and reap it. Usable with SW_CLEANUP(). */
void process_fini(struct process *p);

/**
 * process_ask() - run @argv to completion, with @input as its standard input
 * @variable: as in struct process_options
 * @output:   its standard output is appended; it shares our standard error
 *
 * The timeout is long because the program may prompt the user for a passphrase.
 *
 * Return: its exit status; SW_E_DEADLINE after five minutes or 1 MiB of output; -errno.
 */
[[nodiscard]] int process_ask(const char *const *argv, const char *variable, const char *input,
                              struct sw_buf *output, struct sw_err *err);

#endif

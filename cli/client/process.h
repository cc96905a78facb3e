/* SPDX-License-Identifier: Apache-2.0
 * process.h - a child process with pipes for all three standard streams, and a deadline.
 *
 * Unlike client/program.h, input and output flow at the same time, so both may be large. All calls
 * block. */
#ifndef SWARM_CLI_CLIENT_PROCESS_H
#define SWARM_CLI_CLIENT_PROCESS_H

#include <sys/types.h>

#include "cli/base/mem.h"
#include "common/base/err.h"

#define PROCESS_ABSENT  127 /* exit status if the program could not be executed */
#define PROCESS_RUNNING 256 /* see process_io.until */

struct process { /* initialize with PROCESS_INIT */
    pid_t pid;
    int in, out, errors; /* our ends of the pipes */
};
#define PROCESS_INIT                                                                               \
    {                                                                                              \
        0, -1, -1, -1                                                                              \
    }

struct process_io {
    const struct sw_buf *input; /* borrowed; followed by EOF. NULL leaves standard input open */
    struct sw_buf *output;      /* standard output is appended */
    const char *until;          /* stop waiting once the output contains this; may be NULL */
    void (*on_error_line)(void *arg, const char *line); /* without the line ending */
    void *arg;
    unsigned timeout_s;
};

/** process_start() - run @argv (borrowed). The child receives SIGTERM when this process exits.
 * @terminal: it may prompt on our terminal; otherwise it has none, and Ctrl-C does not reach it
 * Return: 0; -errno. */
int process_start(struct process *p, const struct strv *argv, bool terminal, struct sw_err *err);

/** process_wait() - exchange data with the child until it exits.
 * Return: its exit status, or 128 plus a signal number; PROCESS_RUNNING; SW_E_DEADLINE; -EFBIG
 * after 256 MiB of output. */
int process_wait(struct process *p, const struct process_io *io, struct sw_err *err);

/** process_fini() - terminate the child if it still runs, and reap it. Usable with SW_CLEANUP(). */
void process_fini(struct process *p);

#endif

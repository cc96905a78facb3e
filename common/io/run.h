/* SPDX-License-Identifier: Apache-2.0
 * run.h - run a program to its end, with a timeout.
 *
 * The program writes to files in memory rather than to pipes. It therefore never waits for us, it
 * can finish after our process has ended, and a process that it leaves behind delays nothing. It
 * inherits the signal mask and the ignored signals of the calling thread. */
#ifndef SWARM_COMMON_IO_RUN_H
#define SWARM_COMMON_IO_RUN_H

#include <stddef.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define SW_RUN_SIGNALED 256 /* added to the number of the signal that ended the program */

struct sw_run_options {      /* all borrowed for the call */
    const char *const *argv; /* NULL-terminated */
    const char *path;        /* NULL: argv[0]. A name without a slash is looked up in PATH */
    const char *const *env;  /* NULL: inherited */
    const char *input;       /* text for standard input; NULL: @input_fd is used */
    int input_fd;            /* 0: standard input is inherited; -1: /dev/null */
    struct sw_buf *output;   /* standard output is appended; NULL: /dev/null */
    struct sw_buf *errors;   /* the same for standard error; may be equal to @output */
    size_t max_bytes;        /* for each of the two; 0: no limit */
    unsigned timeout_ms;
};

/**
 * sw_run() - start a program and wait for it. Blocks; any thread.
 *
 * A program that exceeds a limit gets SIGKILL. It is reaped before this returns, however long that
 * takes: a command that is blocked in the kernel can still take effect, and must not do so after a
 * later one. The output up to @max_bytes is appended in every case; see sw_buf_failed().
 *
 * Return: its exit status, or SW_RUN_SIGNALED plus a signal; SW_E_DEADLINE; -EFBIG if it wrote more
 * than @max_bytes; -errno if it could not be started.
 * syscalls: clone, execve, memfd_create, pidfd_open, poll, kill, wait4
 */
[[nodiscard]] int sw_run(const struct sw_run_options *o, struct sw_err *err);

#endif

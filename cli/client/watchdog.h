/* SPDX-License-Identifier: Apache-2.0
 * watchdog.h - a child process that ends with its parent, even if that gets SIGKILL.
 *
 * A second child, the watchdog, reads a pipe that the parent keeps open. At EOF it sends SIGTERM to
 * the first. Unlike PR_SET_PDEATHSIG, this is portable and covers set-group-ID programs (ssh-agent). */
#ifndef SWARM_CLI_CLIENT_WATCHDOG_H
#define SWARM_CLI_CLIENT_WATCHDOG_H

#include <sys/types.h>

struct watchdog { /* initialize with {0} */
    pid_t pid;
    int fd; /* our end of the pipe, if @pid is set */
};

/** watchdog_fork() - fork(2) a child that gets SIGTERM when this process ends.
 * @w: set on success; release with watchdog_stop()
 * Return: as fork(2). */
[[nodiscard]] pid_t watchdog_fork(struct watchdog *w);

/** watchdog_stop() - end and reap the watchdog, if there is one. Call it as soon as the child is
 * reaped, because its PID may be reused. */
void watchdog_stop(struct watchdog *w);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * foreground.h - run a container attached to our standard streams: "run", "start --attach" and
 * "attach". */
#ifndef SWARM_CLI_CMD_CONTAINER_FOREGROUND_H
#define SWARM_CLI_CMD_CONTAINER_FOREGROUND_H

#include "cli/cmd/command.h"

struct foreground {
    const char *id;
    bool in, out, err; /* the streams to attach */
    bool tty;
    bool signals;     /* forward our signals to the container */
    bool auto_remove; /* AutoRemove is set; wait for the removal */
    const char *keys; /* detach keys; "" means ctrl-p,ctrl-q */
    bool runs;        /* the container is already running */
};

/**
 * foreground() - attach, start the container unless @f->runs, and relay its streams until it exits
 * @status: its exit status; unchanged if the user detached
 *
 * Return: 0; TERMINAL_DETACHED; < 0 with @err filled.
 */
[[nodiscard]] int foreground(struct cli *cli, const struct foreground *f, int *status,
                             struct sw_err *err);

#endif

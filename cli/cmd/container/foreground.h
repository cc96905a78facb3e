/* SPDX-License-Identifier: Apache-2.0
 * foreground.h - a container whose streams are ours while it runs: run, start --attach, attach. */
#ifndef SWARM_CLI_CMD_CONTAINER_FOREGROUND_H
#define SWARM_CLI_CMD_CONTAINER_FOREGROUND_H

#include "cli/cmd/command.h"

struct foreground {
    const char *id;
    bool in, out, err; /* the streams that are wanted */
    bool tty;
    bool signals;     /* those that we get go to it */
    bool goes;        /* the daemon removes it when it has ended: wait for that */
    const char *keys; /* that leave it running; "": ctrl-p,ctrl-q */
    bool runs;        /* it was started before */
};

/** foreground() - attach, start unless it @f->runs, pass everything on until it ends
 * @status: its exit status; untouched when it was left
 * Return: 0; TERMINAL_DETACHED; < 0 with @err filled. */
int foreground(struct cli *cli, const struct foreground *f, int *status, struct sw_err *err);

#endif

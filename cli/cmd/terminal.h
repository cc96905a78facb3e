/* SPDX-License-Identifier: Apache-2.0
 * terminal.h - the user's terminal, or his pipes, at the stdio of a process. */
#ifndef SWARM_CLI_CMD_TERMINAL_H
#define SWARM_CLI_CMD_TERMINAL_H

#include "cli/client/hijack.h"
#include "cli/cmd/command.h"

struct terminal {
    struct hijack *h;
    bool in;            /* pass on what is typed */
    bool tty;           /* the process has a terminal: its output is raw, ours too */
    const char *resize; /* "/exec/ID/resize": told our terminal's size; may be NULL */
    const char *kill;   /* "/containers/ID/kill": gets the signals that we get; NULL: they end us */
    const char *keys;   /* that leave the process; "" stands for ctrl-p,ctrl-q */
    bool again;         /* it ran before: have its shell show the prompt once more */
};
#define TERMINAL_DETACHED      1 /* by its keys */
#define TERMINAL_DETACHED_TEXT "read escape sequence"

/** terminal_keys() - the option --detach-keys, or else what config.json says. Returned. */
char *terminal_keys(const struct args *args);
/** terminal_check() - Return: 0; SW_E_INVALID: a terminal is wanted and there is none. */
int terminal_check(bool in, bool tty, struct sw_err *err);
/** terminal_hold_signals() - those for @s->kill wait from now on until terminal_run() passes them on. */
void terminal_hold_signals(const struct terminal *s);
/** terminal_run() - until the process ends or the user leaves. Return: 0, TERMINAL_DETACHED. */
int terminal_run(struct cli *cli, const struct terminal *s, struct sw_err *err);

#endif

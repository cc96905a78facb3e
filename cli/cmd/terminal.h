/* SPDX-License-Identifier: Apache-2.0
 * terminal.h - connect the user's terminal or pipes to the standard streams of a remote process. */
#ifndef SWARM_CLI_CMD_TERMINAL_H
#define SWARM_CLI_CMD_TERMINAL_H

#include "cli/client/hijack.h"
#include "cli/cmd/command.h"

struct terminal {
    struct hijack *h;
    bool in;            /* forward standard input */
    bool tty;           /* the process has a TTY: no multiplexing, and our terminal is raw */
    const char *resize; /* API path for size changes ("/exec/ID/resize"); may be NULL */
    const char *kill;   /* API path to forward signals to; NULL: they terminate us */
    const char *keys;   /* detach keys; "" means ctrl-p,ctrl-q, and NULL none */
    bool redraw;        /* already running: force a resize, so that it redraws its prompt */
    uint64_t *n_output; /* if not NULL, the bytes of output are added to it */
};
#define TERMINAL_DETACHED      1 /* the user typed the detach keys */
#define TERMINAL_DETACHED_TEXT "read escape sequence"

/** terminal_keys() - the value of --detach-keys, or else "detachKeys" from config.json. Release
 * with sw_free(). */
char *terminal_keys(const struct args *args);
/** terminal_check() - Return: 0; SW_E_INVALID if @in and @tty are set but stdin is not a
 * terminal. */
[[nodiscard]] int terminal_check(bool in, bool tty, struct sw_err *err);
/** terminal_hold_signals() - block the signals to be forwarded, so that they stay pending until
 * terminal_run() delivers them. */
void terminal_hold_signals(const struct terminal *s);
/** terminal_run() - relay the streams until the process ends or the user detaches.
 * Return: 0; TERMINAL_DETACHED; < 0 on errors. */
[[nodiscard]] int terminal_run(struct cli *cli, const struct terminal *s, struct sw_err *err);

#endif

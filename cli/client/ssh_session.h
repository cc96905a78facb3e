/* SPDX-License-Identifier: Apache-2.0
 * ssh_session.h - starts the ssh processes of the proxy (ssh_proxy.h), and chooses the control
 * master that they use. Runs in the proxy process, where all signals are blocked. */
#ifndef SWARM_CLI_CLIENT_SSH_SESSION_H
#define SWARM_CLI_CLIENT_SSH_SESSION_H

#include <sys/types.h>

#include "cli/base/mem.h"
#include "cli/client/ssh.h"
#include "cli/client/ssh_persist.h"

#define SSH_NO_STATUS (-1) /* ssh was killed, or has not exited */

struct ssh_target {           /* the strings are borrowed */
    const char *destination;  /* valid for ssh_add_destination() */
    const char *command;      /* for the remote shell */
    const char *control_path; /* becomes a link to our own master; "" if there can be none */
    int cancel_fd;            /* a login is abandoned when this becomes readable */
    struct ssh_policy policy;
    /* Set by ssh_log_in(): */
    struct strv options;
    bool prints_text;    /* the remote shell prints something before it runs the command */
    bool has_keepalive;  /* the user's configuration says when a connection counts as lost */
    bool forbids_master; /* it says "ControlMaster no" or "ControlPath none" */
    char *config;        /* the output of "ssh -G", or NULL */
    struct ssh_proxy_log *proxy_log; /* only during a login */
    char *master;                    /* the socket of our own master, or NULL */
    char *link;   /* its name for later commands (ssh_persist.h); NULL if it gets none */
    bool is_kept; /* it has got that name, so it is not stopped */
};

struct ssh_session {
    pid_t pid;
    int fd;     /* ssh's standard input and output; non-blocking */
    int errors; /* a file that collects its standard error, or -1 */
    struct ssh_account account;
    /* For mux_open_first(): */
    size_t sent;
    struct sw_buf received;
};

enum ssh_login {
    SSH_LOGIN_FAILED,
    SSH_LOGIN_MUX,   /* the session carries the protocol of mux.h */
    SSH_LOGIN_PLAIN, /* each connection needs ssh_start_plain() */
};

/**
 * ssh_log_in() - log in and offer multiplexing; ssh may prompt on the terminal for five minutes
 * @first:  borrowed; the first connection. With SSH_LOGIN_MUX, @out->sent bytes were read from it.
 * @out:    with SSH_LOGIN_MUX, returned; release with ssh_session_end()
 * @status: with SSH_LOGIN_FAILED, ssh's exit status or SSH_NO_STATUS; the reason has been printed
 */
enum ssh_login ssh_log_in(struct ssh_target *t, int first, struct ssh_session *out, int *status);

/** ssh_session_end() - close the session. @wait_ms and the result are those of ssh_stop(). */
[[nodiscard]] int ssh_session_end(struct ssh_session *s, int wait_ms);

/** ssh_start_plain() - run the command with the socket @fd (borrowed) as its input and output.
 * @new_login: do not use the control master
 * Return: the child's PID; < 0 if it cannot be started. */
[[nodiscard]] pid_t ssh_start_plain(const struct ssh_target *t, int fd, bool new_login);

/** ssh_stop() - reap the child @pid, and terminate it if it has not exited after @wait_ms.
 * Return: its exit status; SSH_NO_STATUS. */
[[nodiscard]] int ssh_stop(pid_t pid, int wait_ms);

/** ssh_retire_master() - let no later login use our own control master. Its sessions continue. */
void ssh_retire_master(struct ssh_target *t);

/** ssh_log_out() - stop our own control master unless it is kept, and release what @t owns. */
void ssh_log_out(struct ssh_target *t);

#endif

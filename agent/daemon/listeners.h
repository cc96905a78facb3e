/* SPDX-License-Identifier: Apache-2.0
 * listeners.h - serve the API on the additional addresses given by --host. */
#ifndef SWARM_AGENT_DAEMON_LISTENERS_H
#define SWARM_AGENT_DAEMON_LISTENERS_H

#include "agent/daemon/agent.h"

struct listeners; /* opaque */
struct tls_supervisor;

struct listeners_with { /* all borrowed; they must outlive the listeners */
    uv_loop_t *loop;
    struct http_server *http;      /* already listens on the main API socket */
    struct http_server *read_only; /* already listens on the read-only socket */
    struct socket_holder *holder;  /* opens the unix:// addresses */
};

/**
 * listeners_open() - listen on all --host addresses
 * @out:    returned, unless there is nothing to listen on; release with listeners_close()
 * @with:   copied
 * @o:      borrowed
 * @socket: path of the main API socket, which is skipped if --host names it too
 *
 * If the addresses come from daemon.json, a failure is only logged.
 *
 * Return: 0; SW_E_INVALID for a bad address or TLS file; -errno.
 */
[[nodiscard]] int listeners_open(struct listeners **out, const struct listeners_with *with,
                                 const struct agent_options *o, const char *socket,
                                 struct sw_err *err);
void listeners_renew(struct listeners *h); /* reload the TLS files; NULL is legal */
/** listeners_tls() - borrowed until listeners_close(); NULL if no address uses TLS or @h is NULL. */
const struct tls_supervisor *listeners_tls(const struct listeners *h);
void listeners_close(struct listeners *h);

#endif

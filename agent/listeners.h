/* SPDX-License-Identifier: Apache-2.0
 * listeners.h - where the API is besides its own socket: what --host names. */
#ifndef SWARM_AGENT_LISTENERS_H
#define SWARM_AGENT_LISTENERS_H

#include "agent/agent.h"

struct listeners; /* opaque */
struct http_server;

/**
 * listeners_open() - listen at all of them
 * @out:    returned, release with listeners_close()
 * @http:   borrowed, must outlive it; listens on @socket already
 * @o:      borrowed
 * @socket: the API's own, which may be named once more
 *
 * Return: 0; SW_E_INVALID: an address, or a file for TLS, in words; -errno.
 */
int listeners_open(struct listeners **out, uv_loop_t *loop, struct http_server *http,
                   const struct agent_options *o, const char *socket, struct sw_err *err);
void listeners_renew(struct listeners *h); /* read the files for TLS again */
void listeners_close(struct listeners *h);

#endif

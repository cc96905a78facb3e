/* SPDX-License-Identifier: Apache-2.0
 * server.h - answers HAProxy's connections. README.md has the protocol and the limits. */
#ifndef SWARM_AGENT_HTTPS_HTPASSWD_SERVER_H
#define SWARM_AGENT_HTTPS_HTPASSWD_SERVER_H

#include "common/base/err.h"

struct uv_loop_s;

/** htpasswd_serve() - run @loop and serve the non-blocking socket @listener.
 * Return: -errno, and only if it cannot begin. syscalls: accept4, sendto, clone */
[[nodiscard]] int htpasswd_serve(struct uv_loop_s *loop, int listener, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * cert_loop.h - run the planner of manager/https/certs on the leader.
 *
 * It runs once HTTPS has been enabled at some time. Loop thread only. */
#ifndef SWARM_MANAGER_HTTPS_ACME_CERT_LOOP_H
#define SWARM_MANAGER_HTTPS_ACME_CERT_LOOP_H

#include "manager/leader/node_request.h"
#include "manager/leader/runner.h"

struct cert_loop; /* opaque */

struct cert_loop_options { /* all borrowed */
    struct view *view;
    const struct node_conns *conns;
};

extern const struct leader_loop_ops cert_loop_ops;

/** cert_loop_new() - the state for cert_loop_ops. @o is copied. */
struct cert_loop *cert_loop_new(struct leader_loop *loop, const struct cert_loop_options *o);
/** cert_loop_want() - whether a route needs a certificate for @host. This is forgotten when the leadership
 * ends. */
void cert_loop_want(struct cert_loop *c, const char *host, bool wanted);

#endif

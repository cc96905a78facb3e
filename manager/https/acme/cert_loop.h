/* SPDX-License-Identifier: Apache-2.0
 * cert_loop.h - run the planner of manager/https/certs on the leader.
 *
 * Until HTTPS is enabled for the first time, there is no timer and no observer. Loop thread only. */
#ifndef SWARM_MANAGER_HTTPS_ACME_CERT_LOOP_H
#define SWARM_MANAGER_HTTPS_ACME_CERT_LOOP_H

#include "manager/leader/node_request.h"
#include "manager/leader/proposer.h"

struct cert_loop; /* opaque */

struct cert_loop_options { /* all borrowed */
    struct uv_loop_s *loop;
    struct view *view;
    struct proposer *proposer;
    const struct node_conns *conns;
    bool (*is_leader)(void *arg);
    void *arg;
};

/** cert_loop_new() - @o is copied. Release the result with cert_loop_free(). */
struct cert_loop *cert_loop_new(const struct cert_loop_options *o);
/** cert_loop_stop() - cancel all work, and start none from now on. */
void cert_loop_stop(struct cert_loop *c);
/** cert_loop_free() - call it after cert_loop_stop(), when the proposer has nothing pending. */
void cert_loop_free(struct cert_loop *c);

/** cert_loop_changed() - the cluster object has changed, or this manager has gained or lost the leadership.
 * Like cert_loop_want(), it may be called from an observer of the view. */
void cert_loop_changed(struct cert_loop *c);
/** cert_loop_want() - whether a route needs a certificate for @host. This is forgotten when the leadership
 * ends. */
void cert_loop_want(struct cert_loop *c, const char *host, bool wanted);

#endif

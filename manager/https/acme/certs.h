/* SPDX-License-Identifier: Apache-2.0
 * certs.h - run the planner of manager/https/certs on the leader.
 *
 * Until HTTPS is enabled for the first time, there is no timer and no observer. Loop thread only. */
#ifndef SWARM_MANAGER_HTTPS_ACME_CERTS_H
#define SWARM_MANAGER_HTTPS_ACME_CERTS_H

#include "common/rpc/rpc.h"
#include "manager/leader/proposer.h"

struct certs; /* opaque */

struct certs_options { /* all borrowed */
    struct uv_loop_s *loop;
    struct view *view;
    struct proposer *proposer;
    bool (*is_leader)(void *arg);
    /** agent_conn() - a connection to a manager's swarmd; NULL if there is none.
     * @attempts: how often the work has failed so far */
    struct sw_rpc_conn *(*agent_conn)(void *arg, uint32_t attempts);
    void *arg;
};

/** certs_new() - @o is copied. Release the result with certs_free(). */
struct certs *certs_new(const struct certs_options *o);
/** certs_stop() - cancel all work, and start none from now on. */
void certs_stop(struct certs *c);
/** certs_free() - call it after certs_stop(), when the proposer has nothing pending. */
void certs_free(struct certs *c);

/** certs_changed() - the cluster object has changed, or this manager has gained or lost the leadership.
 * Like certs_want(), it may be called from an observer of the view. */
void certs_changed(struct certs *c);
/** certs_want() - whether a route needs a certificate for @host. This is forgotten when the leadership
 * ends. */
void certs_want(struct certs *c, const char *host, bool wanted);

#endif

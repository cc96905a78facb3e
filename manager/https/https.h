/* SPDX-License-Identifier: Apache-2.0
 * https.h - the leader's loop for HTTPS routes: it supplies the proxies and stores each route's status.
 *
 * Every manager has one struct https. It has no timer and does not observe the view unless this
 * manager leads a cluster in which HTTPS has been enabled at some time. Loop thread only. */
#ifndef SWARM_MANAGER_HTTPS_HTTPS_H
#define SWARM_MANAGER_HTTPS_HTTPS_H

#include "manager/leader/node_request.h"
#include "manager/leader/proposer.h"
#include "manager/view/view.h"

struct sw_turn_queue;
struct https; /* opaque */

struct https_options { /* all borrowed */
    struct uv_loop_s *loop;
    struct sw_turn_queue *turns; /* may be NULL */
    struct view *view;
    struct proposer *proposer;
    const struct node_conns *conns;
    /** want_certificate() - @host has got its first, or lost its last route that uses HTTPS. After an
     * election, it is called for all hosts. */
    void (*want_certificate)(void *arg, const char *host, bool wanted);
    /** Functions of manager/api/control that add updates of services to @x: of the proxy if it is too
     * small for @n_backends, and of @s if it has routes but is not on the ingress network. */
    void (*resize_proxy)(const struct view *v, size_t n_backends, struct txn *x);
    void (*attach_service)(const struct view *v, const struct view_service *s, struct txn *x);
    void *arg;
};

/** https_new() - @o is copied. Release the result with https_free(). */
struct https *https_new(const struct https_options *o);
/** https_stop() - cancel all work, and start none from now on. */
void https_stop(struct https *h);
/** https_free() - call it after https_stop(), when the proposer has nothing pending. */
void https_free(struct https *h);

/** https_set_leader() - this manager has gained or lost the leadership. */
void https_set_leader(struct https *h, bool leading);
/** https_cluster_changed() - the cluster object has changed. An observer of the view may call it. */
void https_cluster_changed(struct https *h);
/** https_on_session() - @node has opened a session. */
void https_on_session(struct https *h, uint64_t node);
/** https_node_is_current() - true if @node has acknowledged all routes and certificates. */
bool https_node_is_current(const struct https *h, uint64_t node);

#endif

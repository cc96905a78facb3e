/* SPDX-License-Identifier: Apache-2.0
 * https.h - the leader's loop for HTTPS routes: it supplies the proxies and stores each route's status.
 *
 * It runs once HTTPS has been enabled at some time. Loop thread only. */
#ifndef SWARM_MANAGER_HTTPS_HTTPS_H
#define SWARM_MANAGER_HTTPS_HTTPS_H

#include "manager/leader/node_request.h"
#include "manager/leader/runner.h"
#include "manager/view/view.h"

struct https; /* opaque */

struct https_options { /* all borrowed */
    struct view *view;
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

extern const struct leader_loop_ops https_loop_ops;

/** https_new() - the state for https_loop_ops. @o is copied. */
struct https *https_new(struct leader_loop *loop, const struct https_options *o);

/** https_on_session() - @node has opened a session. */
void https_on_session(struct https *h, uint64_t node);
/** https_node_is_current() - true if @node has acknowledged all routes and certificates. */
bool https_node_is_current(const struct https *h, uint64_t node);
/** https_port_is_suspect() - true if the last probe of some proxy has not reached @port of @service, or if that
 * is not known. */
bool https_port_is_suspect(const struct https *h, uint64_t service, uint32_t port);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * proxy_service.h - the specification and the condition of the built-in service swarm-proxy. Pure. */
#ifndef SWARM_MANAGER_HTTPS_POLICY_PROXY_SERVICE_H
#define SWARM_MANAGER_HTTPS_POLICY_PROXY_SERVICE_H

#include "common/base/buf.h"
#include "common/base/strs.h"
#include "manager/view/view.h"

/** proxy_service_spec() - the specification for @settings with room for @n_backends. It keeps the
 * restart counter and the format of @was, which may be NULL, and never has fewer backends.
 * Return: release it with pb_free(). */
Swarm__V1__ServiceSpec *proxy_service_spec(const Swarm__V1__HttpsSettings *settings,
                                           const Swarm__V1__ServiceSpec *was, size_t n_backends);
/** proxy_service_has_room() - true if @spec need not be replaced for @n_backends. */
bool proxy_service_has_room(const Swarm__V1__ServiceSpec *spec, size_t n_backends);
/** proxy_service_protect() - refuse a user's change of @s if it is the built-in service.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int proxy_service_protect(const Swarm__V1__Service *s, struct sw_err *err);

struct proxy_condition {
    size_t live;       /* tasks that have not ended */
    size_t serving;    /* those that run, and are neither stopping nor on a node that is down */
    const char *error; /* of the newest task that has one, or ""; borrowed from the view */
};

/** proxy_service_condition() - of the proxy's tasks on @node, or on all nodes if that is 0. */
struct proxy_condition proxy_service_condition(const struct view *v, uint64_t node);
/** proxy_service_error() - why no proxy serves on @node, or on any node if that is 0. Release it with
 * sw_free(). Return: "" if no cause is known. */
char *proxy_service_error(const struct view *v, uint64_t node);
/** proxy_service_count_nodes() - how many active nodes can run the proxy. */
size_t proxy_service_count_nodes(const struct view *v);
/** proxy_service_has_no_node() - true if all nodes that could run the proxy are drained or down. A paused
 * one keeps its proxy. */
bool proxy_service_has_no_node(const struct view *v);
/** proxy_service_warn() - append a warning if fewer than two active nodes can run the proxy. */
void proxy_service_warn(const struct view *v, struct sw_strs *out);
/** proxy_service_warn_last() - append a warning if @n has the only proxy that would stay, and giving it
 * the specification @next (NULL: removing it) stops that proxy or prevents its replacement. */
void proxy_service_warn_last(const struct view *v, const struct view_node *n,
                             const Swarm__V1__NodeSpec *next, struct sw_strs *out);
/** proxy_task_serves() - true if @t, a task of any service, gets new connections. */
bool proxy_task_serves(const struct view_task *t);

#endif

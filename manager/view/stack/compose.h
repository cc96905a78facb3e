/* SPDX-License-Identifier: Apache-2.0
 * compose.h - what the label swarm.compose means for the end of a task. Pure.
 *
 * The restart policy governs only the program's own exit. Without a policy, status 0 is final, and a failure is
 * restarted. The label also gives the tasks Compose's DNS names, and connections before they are healthy
 * (manager/dispatcher/tables.c). */
#ifndef SWARM_MANAGER_VIEW_STACK_COMPOSE_H
#define SWARM_MANAGER_VIEW_STACK_COMPOSE_H

#include "manager/view/view.h"

/** compose_applies() - true if @spec, which may be NULL, has the label. */
bool compose_applies(const Swarm__V1__ServiceSpec *spec);
/** compose_ends_on_success() - true if @task, a version of @spec, has no restart policy and status 0 is final. */
bool compose_ends_on_success(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__TaskSpec *task);
/** compose_may_complete() - true if a task of @spec is not restarted after an exit with status 0. */
bool compose_may_complete(const Swarm__V1__ServiceSpec *spec);
/** compose_must_keep_running() - true if @t, a task of @spec that has exited with status 0 and is not restarted, is still needed by its
 * clients. With a restart policy that allows the exit, only a published port or a route shows that. False without the label. */
bool compose_must_keep_running(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Task *t);
/** compose_replaces() - true if @t has not ended by its program's own exit, and is replaced whatever the policy. */
bool compose_replaces(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Task *t);
/** compose_is_server() - true if @t has a published port or a route, or it or its predecessor has listened. */
bool compose_is_server(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Task *t);

typedef bool compose_node_fn(const void *arg, const Swarm__V1__Node *node);

/** compose_has_lost_replica() - true if a replica of @s has ended for good, other than by completing a job that
 * is no server. It reads all tasks of @s. For a global service, only nodes that @is_eligible accepts count. */
bool compose_has_lost_replica(const struct view_service *s, compose_node_fn *is_eligible,
                              const void *arg);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * predicates.h - the mode of a service, whether a task is live, and the state of a node.
 *
 * Every argument is borrowed. Each predicate is false for NULL. */
#ifndef SWARM_MANAGER_VIEW_PREDICATES_H
#define SWARM_MANAGER_VIEW_PREDICATES_H

#include <stdbool.h>
#include <stdint.h>

#include "manager/view/status.h"
#include "manager/view/view.h"

/* ---- services -------------------------------------------------------------------------------- */

/** mode_is_replicated() - a replicated service, not a job. Only then is @spec->replicated valid. */
static inline bool mode_is_replicated(const Swarm__V1__ServiceSpec *spec)
{
    return spec != NULL && spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_REPLICATED;
}

/** mode_is_replicated_job() - a job whose tasks have slots, counted from 0. */
static inline bool mode_is_replicated_job(const Swarm__V1__ServiceSpec *spec)
{
    return spec != NULL && spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_REPLICATED_JOB;
}

/** mode_is_global() - a global service or a global job: one task for each node, and no slots. */
static inline bool mode_is_global(const Swarm__V1__ServiceSpec *spec)
{
    return spec != NULL && (spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_GLOBAL ||
                            spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_GLOBAL_JOB);
}

/** mode_is_job() - a replicated job or a global job: its tasks run to completion. */
static inline bool mode_is_job(const Swarm__V1__ServiceSpec *spec)
{
    return spec != NULL && (spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_REPLICATED_JOB ||
                            spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_GLOBAL_JOB);
}

/** mode_replicas() - the replicas of a replicated service; 0 in any other mode. */
static inline uint64_t mode_replicas(const Swarm__V1__ServiceSpec *spec)
{
    return mode_is_replicated(spec) ? spec->replicated->replicas : 0;
}

/** endpoint_needs_ingress() - @e has a route or a port in ingress mode. */
static inline bool endpoint_needs_ingress(const Swarm__V1__EndpointSpec *e)
{
    for (size_t i = 0; e != NULL && i < e->n_ports; i++) {
        if (e->ports[i]->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS)
            return true;
    }
    return e != NULL && e->routed;
}

/* ---- tasks ----------------------------------------------------------------------------------- */

/** task_is_live() - @t has not been told to stop and has not ended. It need not have started. */
static inline bool task_is_live(const Swarm__V1__Task *t)
{
    return t != NULL && status_wanted(t) && !status_ended(t);
}

static inline bool task_has_failed(const Swarm__V1__Task *t)
{
    return status_state(t) == SWARM__V1__TASK_STATE__TASK_FAILED ||
           status_state(t) == SWARM__V1__TASK_STATE__TASK_REJECTED;
}

/** task_ended_by_itself() - false if @t has not ended, was told to stop, or ended because its node
 * or machine stopped. */
static inline bool task_ended_by_itself(const Swarm__V1__Task *t)
{
    Swarm__V1__TaskState s = status_state(t);

    return s == SWARM__V1__TASK_STATE__TASK_COMPLETE || s == SWARM__V1__TASK_STATE__TASK_FAILED ||
           s == SWARM__V1__TASK_STATE__TASK_REJECTED;
}

/* ---- nodes ----------------------------------------------------------------------------------- */

/** view_node_msg() - the message of @node, or NULL. */
static inline const Swarm__V1__Node *view_node_msg(const struct view_node *node)
{
    return node != NULL ? node->n : NULL;
}

/** node_hostname() - borrowed from @n; "" until the node has described itself. */
static inline const char *node_hostname(const Swarm__V1__Node *n)
{
    return n != NULL && n->description != NULL ? n->description->hostname : "";
}

/** node_peer_addr() - borrowed from @n; "" until the node has described itself. */
static inline const char *node_peer_addr(const Swarm__V1__Node *n)
{
    return n != NULL && n->description != NULL ? n->description->peer_addr : "";
}

/** view_node_name() - how messages name @node, which must exist: its hostname, or else its id. */
static inline const char *view_node_name(const struct view_node *node)
{
    return node->n->description != NULL ? node->n->description->hostname : node->o->id;
}

/** node_state() - UNKNOWN if @n has no status. */
static inline Swarm__V1__NodeState node_state(const Swarm__V1__Node *n)
{
    return n != NULL && n->status != NULL ? n->status->state : SWARM__V1__NODE_STATE__NODE_UNKNOWN;
}

#define NODE_REASON(name) SWARM__V1__NODE_STATUS__REASON__##name

/** node_reason() - OTHER if @n has no status. */
static inline Swarm__V1__NodeStatus__Reason node_reason(const Swarm__V1__Node *n)
{
    return n->status != NULL ? n->status->reason : NODE_REASON(OTHER);
}

/** node_is_ready() - the state is READY, whatever the availability. */
static inline bool node_is_ready(const Swarm__V1__Node *n)
{
    return node_state(n) == SWARM__V1__NODE_STATE__NODE_READY;
}

/** node_is_disconnected() - @n has no session, but keeps its tasks. */
static inline bool node_is_disconnected(const Swarm__V1__Node *n)
{
    return node_state(n) == SWARM__V1__NODE_STATE__NODE_DISCONNECTED;
}

/** node_is_down() - the leader has marked @n as down. Not the opposite of node_is_ready(). */
static inline bool node_is_down(const Swarm__V1__Node *n)
{
    return node_state(n) == SWARM__V1__NODE_STATE__NODE_DOWN;
}

/** node_availability() - ACTIVE if @n has no specification. */
static inline Swarm__V1__NodeAvailability node_availability(const Swarm__V1__Node *n)
{
    return n != NULL && n->spec != NULL ? n->spec->availability
                                        : SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE;
}

/** node_is_active(), node_is_paused(), node_is_drained() - the availability, whatever the state. */
static inline bool node_is_active(const Swarm__V1__Node *n)
{
    return n != NULL && node_availability(n) == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE;
}

static inline bool node_is_paused(const Swarm__V1__Node *n)
{
    return node_availability(n) == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE;
}

static inline bool node_is_drained(const Swarm__V1__Node *n)
{
    return node_availability(n) == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN;
}

#endif

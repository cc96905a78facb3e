/* SPDX-License-Identifier: Apache-2.0
 * problem.h - the problems that keep this node from doing its work.
 *
 * Any part of the agent sets a problem when it finds one and clears it when the cause is gone. Both
 * calls are idempotent, cannot fail and may be made from any thread. The list is process-wide, like
 * the log. agent/cluster/member reports it to the leader in the node's description. */
#ifndef SWARM_AGENT_BASE_PROBLEM_PROBLEM_H
#define SWARM_AGENT_BASE_PROBLEM_PROBLEM_H

#include <stdbool.h>
#include <stdint.h>

#include "swarm/v1/objects.pb-c.h"

/* The new tasks that a problem prevents. Running tasks are never stopped because of a problem. */
#define PROBLEM_WARNING  0u /* none */
#define PROBLEM_TASKS    ((unsigned)SWARM__V1__NODE_PROBLEM__PREVENTS__TASKS)
#define PROBLEM_OVERLAYS ((unsigned)SWARM__V1__NODE_PROBLEM__PREVENTS__OVERLAYS)
#define PROBLEM_INGRESS  ((unsigned)SWARM__V1__NODE_PROBLEM__PREVENTS__INGRESS)
#define PROBLEM_NETWORK  ((unsigned)SWARM__V1__NODE_PROBLEM__PREVENTS__NETWORK)
/* Prevents none, but makes the node the last choice for tasks on overlay networks. */
#define PROBLEM_AVOID_OVERLAYS ((unsigned)SWARM__V1__NODE_PROBLEM__PREVENTS__AVOID_OVERLAYS)

#define PROBLEM_MAX         16  /* reported at one time; at most half of them concern a network */
#define PROBLEM_MESSAGE_MAX 319 /* bytes */
#define PROBLEM_HOLD_S      5   /* a cleared problem is still reported for this long */
#define PROBLEM_HOLD_MAX_S  320 /* the hold time doubles up to this if the problem keeps returning */
#define PROBLEM_REWORD_S    60  /* minimum time between two reported messages of one problem */

/**
 * problem_set() - record a problem, or update its message
 * @kind:     copied; a fixed name such as "disk-full", at most 31 bytes
 * @network:  the key of the network that it concerns, or 0; (@kind, @network) identifies a problem
 * @prevents: PROBLEM_* bits
 * @format:   the message for the operator: the cause and, if known, the remedy; cut at 319 bytes
 *
 * If the list is full, the problem is not recorded until a later call finds room.
 */
void problem_set(const char *kind, uint64_t network, unsigned prevents, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/** problem_complete() - the message of this problem of the whole node now has details that took time
 * to find. It is reported without waiting for PROBLEM_REWORD_S, but only once while the problem lasts. */
void problem_complete(const char *kind);
/** problem_clear() - the cause is gone. Does nothing if the problem is not set. */
void problem_clear(const char *kind, uint64_t network);
/** problem_is_set() - true between problem_set() and problem_clear(). */
bool problem_is_set(const char *kind, uint64_t network);

/** problem_publish() - bring the reported list up to date, and log the changes. Call it regularly.
 * @mono_ns: the monotonic clock. @now_ns: the wall clock, for NodeProblem.since_ns.
 * Return: true if the reported list has changed. */
bool problem_publish(int64_t mono_ns, int64_t now_ns);
/** problem_publish_exact() - the same for one problem of the whole node, but without a hold time. It is
 * never combined into "more-problems", so problem_describe() lists it exactly if it is set now. */
void problem_publish_exact(const char *kind, int64_t mono_ns, int64_t now_ns);
/** problem_describe() - add the reported list to @d. Problems beyond the limits are combined into
 * one of the kind "more-problems". */
void problem_describe(Swarm__V1__NodeDescription *d);
/** problem_reset() - forget all problems and their history. */
void problem_reset(void);

#endif

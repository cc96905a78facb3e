/* SPDX-License-Identifier: Apache-2.0
 * exclusive.h - the control loop that grants the leases of exclusive tasks. README.md has the rules.
 *
 * Pure; one thread. All times are nanoseconds of the leader's monotonic clock. */
#ifndef SWARM_MANAGER_SERVICE_EXCLUSIVE_EXCLUSIVE_H
#define SWARM_MANAGER_SERVICE_EXCLUSIVE_EXCLUSIVE_H

#include "manager/view/txn.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct exclusive; /* opaque */

/** exclusive_new() - the state of a manager that became the leader at @now_ns. @v: borrowed.
 * Return: release with exclusive_free(). */
struct exclusive *exclusive_new(const struct view *v, int64_t now_ns);
void exclusive_free(struct exclusive *e);

/** exclusive_note() - follow a change that the view has applied. */
void exclusive_note(struct exclusive *e, const struct view_change *c);

/** exclusive_step() - add the leases that end and begin to @x, and the services whose default has changed.
 * Return: the time from now until the next step is due; 0 if none is. */
int64_t exclusive_step(struct exclusive *e, int64_t now_ns, struct txn *x);

/**
 * exclusive_answer() - answer @request, which is borrowed, of the node with the key @node
 * @reply: from pb_new(); filled in. A task may be in neither list, and its node then asks again.
 *
 * A quorum must have confirmed the leadership after @request arrived.
 *
 * Return: true if a step is due.
 */
bool exclusive_answer(struct exclusive *e, uint64_t node,
                      const Swarm__V1__TaskLeaseRequest *request, int64_t now_ns,
                      Swarm__V1__TaskLeaseReply *reply);

#endif

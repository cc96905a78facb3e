/* SPDX-License-Identifier: Apache-2.0
 * status.h - what nodes report of their tasks, on its way into the store.
 *
 * Only the newest status of a task is kept; at most one batch is under way, so batches grow with
 * the load, up to 600 statuses. A status that goes backward, or says nothing new, is dropped.
 *
 * A node's writes are bounded. A status is truncated to 4 KiB, plus its task's ports. A change to a
 * later state is written at once, because a task has few states and the managers decide how many
 * tasks there are. Everything else, such as a new message in the same state, is rate limited per
 * node (write_limit.h). */
#ifndef SWARM_MANAGER_DISPATCHER_STATUS_H
#define SWARM_MANAGER_DISPATCHER_STATUS_H

#include "common/io/turn_queue.h"
#include "manager/leader/proposer.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct uv_loop_s;
struct status_queue; /* opaque */

/** status_queue_new() - all arguments are borrowed; @turns may be NULL. */
struct status_queue *status_queue_new(struct uv_loop_s *loop, struct sw_turn_queue *turns,
                                      struct view *view, struct proposer *proposer);
void status_queue_free(struct status_queue *q); /* asynchronous as every uv handle */
/** status_queue_add() - @node reported @r (borrowed). Of a task of another node: dropped. */
void status_queue_add(struct status_queue *q, uint64_t node, const Swarm__V1__TaskStatusReport *r);
/** status_queue_mark_restarting() - a reboot has interrupted @task, so a status RUNNING that waits to be
 * written must not make it healthy. Return: true if such a status has already been proposed, and so may
 * still be stored as it was. */
bool status_queue_mark_restarting(struct status_queue *q, uint64_t task);
/** status_queue_look() - release the statuses that the rate limit now allows. Call it a few times
 * per second. */
void status_queue_look(struct status_queue *q);
/** status_queue_clear() - leadership is gone: nodes will report again to the next leader. */
void status_queue_clear(struct status_queue *q);

#endif

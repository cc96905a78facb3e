/* SPDX-License-Identifier: Apache-2.0
 * turn_queue.h - run the long jobs of a loop one at a time.
 *
 * A job that does a few milliseconds of work per callback is harmless alone. Several of them add up
 * in each turn, and a request that needs ten turns then waits for all of them ten times.
 *
 * The turns (turn.h) that share a queue run in the order in which they were asked, one per turn of
 * the loop. Each is followed by SW_TURN_QUEUE_GAP turns without any, in which the short callbacks
 * that it has delayed can follow each other. The order does not depend on a clock, so it is
 * reproducible. Loop thread only. */
#ifndef SWARM_COMMON_IO_TURN_QUEUE_H
#define SWARM_COMMON_IO_TURN_QUEUE_H

#include "common/io/turn.h"

/* Enough for a request to get from one socket to the next. An empty turn takes microseconds. */
#define SW_TURN_QUEUE_GAP 5

struct sw_turn_queue; /* opaque */

/**
 * sw_turn_queue_new() - create an empty queue
 * @loop: borrowed, must outlive the queue by one turn
 *
 * Return: release with sw_turn_queue_free()
 */
struct sw_turn_queue *sw_turn_queue_new(struct uv_loop_s *loop);
/** sw_turn_queue_free() - the queue keeps working until its last turn has ended. NULL is legal. */
void sw_turn_queue_free(struct sw_turn_queue *q);
/** sw_turn_share() - from now on, @t runs through @q. Call it at most once, before @t is asked.
 * @q: may be NULL, which changes nothing. */
void sw_turn_share(struct sw_turn *t, struct sw_turn_queue *q);

#endif

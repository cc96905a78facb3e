/* SPDX-License-Identifier: Apache-2.0
 * pull_queue.h - whose turn it is to get an image, when many nodes want one that few or none have.
 *
 * How it works: a node that lacks an image opens a stream and names it; it is answered when its turn
 * has come. As long as no node has the image, one at a time gets it from the registry. Then each
 * node that has it serves two others, and these the next. Whoever got it ends its stream, and counts
 * until its description says so. Whoever gets it from a registry says now and then that it moves, by an
 * empty message; one that has said nothing for a while keeps nobody waiting.
 *
 * A failure lets twice as many try at once: a registry that is silent for one node may answer others, and
 * all are to hear the truth soon. A stream that breaks gives its turn back, and a new leader begins with
 * an empty list: that costs a pull more, never one less. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_PULL_QUEUE_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_PULL_QUEUE_H

#include "common/rpc/rpc.h"
#include "manager/dispatcher/dispatcher.h"

struct pull_queue; /* opaque */

/** pull_queue_new() - all borrowed. @d: for dispatcher_description(). Return: 0; -ENOMEM. */
int pull_queue_new(struct pull_queue **out, struct uv_loop_s *loop, struct view *view,
                   const struct dispatcher *d, struct sw_err *err);
/** pull_queue_free() - after the server whose streams these are. */
void pull_queue_free(struct pull_queue *all);

/** pull_queue_on_open() - a node's stream (METHOD_IMAGE_TURN). */
void pull_queue_on_open(struct sw_rpc_stream *s, struct pull_queue *all);

/** pull_queue_review() - a node has described itself anew. */
void pull_queue_review(struct pull_queue *all);

#endif

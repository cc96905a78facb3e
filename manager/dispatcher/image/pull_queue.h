/* SPDX-License-Identifier: Apache-2.0
 * pull_queue.h - limit concurrent pulls when many nodes need an image that few or none have.
 *
 * How it works. A node that lacks an image opens a stream and names the image. It gets a reply when
 * it may start. While no node has the image, one node at a time pulls it from the registry. After
 * that, each node that has it serves two others, so the image spreads exponentially. A node ends
 * its stream when it has the image, and keeps its slot until its description lists the image. A
 * node that pulls from a registry reports progress with empty messages; one that has been silent
 * for a while no longer holds up the others.
 *
 * Each failure doubles the number of nodes that may try at once. A registry that does not answer
 * one node may answer others, and all should learn the outcome soon. A broken stream releases its
 * slot, and a new leader starts with an empty queue. Either can cause an extra pull, but never
 * prevents one. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_PULL_QUEUE_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_PULL_QUEUE_H

#include "common/rpc/rpc.h"
#include "manager/dispatcher/dispatcher.h"

struct pull_queue; /* opaque */

/** pull_queue_new() - all arguments are borrowed; @d knows which nodes have an image. */
struct pull_queue *pull_queue_new(struct uv_loop_s *loop, struct view *view,
                                  const struct dispatcher *d);
/** pull_queue_free() - call it after the server that owns the streams has been freed. */
void pull_queue_free(struct pull_queue *all);

/** pull_queue_on_open() - accept a node's METHOD_IMAGE_TURN stream. */
void pull_queue_on_open(struct sw_rpc_stream *s, struct pull_queue *all);

/** pull_queue_review() - re-evaluate the queue soon, because a node's description has changed. */
void pull_queue_review(struct pull_queue *all);

#endif

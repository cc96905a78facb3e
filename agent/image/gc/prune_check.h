/* SPDX-License-Identifier: Apache-2.0
 * prune_check.h - find the images that "image prune" must keep, because a service refers to them.
 *
 * The leader is asked, because a service may have been created or removed a moment ago, and because
 * the node's description may lack images. For an image without an answer, image.needed decides.
 * Loop thread only. */
#ifndef SWARM_AGENT_IMAGE_GC_PRUNE_CHECK_H
#define SWARM_AGENT_IMAGE_GC_PRUNE_CHECK_H

#include "agent/image/peer/locate.h"

struct prune_check; /* opaque */

/**
 * prune_check_start() - ask about the unused images. The first request that fails, or is not
 *                       answered within five seconds, ends the check.
 * @swarm: borrowed
 * @done:  runs once, never from within this call; it may free the check
 *
 * Return: release with prune_check_free().
 */
struct prune_check *prune_check_start(const struct image_swarm *swarm, void (*done)(void *arg),
                                      void *arg);
/** prune_check_free() - also cancels the check, whose callback then does not run. */
void prune_check_free(struct prune_check *c);
/** prune_check_keeps() - whether @img must stay. Call it after the callback has begun. */
bool prune_check_keeps(const struct prune_check *c, const struct image *img);

#endif

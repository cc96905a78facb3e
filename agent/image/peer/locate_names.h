/* SPDX-License-Identifier: Apache-2.0
 * locate_names.h - this node's names of images, as a manager tells them to the leader.
 *
 * The leader sees by itself that a name is new, gone, or has another image. What it can't see is
 * kept here, in memory: that a user gave a name again to the image that had it, which is to win over
 * what another manager gave meanwhile, and that a name was only taken over, which is not.
 * One loop thread. */
#ifndef SWARM_AGENT_IMAGE_PEER_LOCATE_NAMES_H
#define SWARM_AGENT_IMAGE_PEER_LOCATE_NAMES_H

#include "agent/image/image.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct image_names; /* opaque */

/** image_names_new() - @images: borrowed. @engine: its id, copied. Return: 0; -ENOMEM. */
int image_names_new(struct image_names **out, const struct image_store *images, const char *engine,
                    struct sw_err *err);
void image_names_free(struct image_names *all);

/** image_names_given(), image_names_taken_over() - an image here has just got @name, from a user or
 * from the swarm. Without memory that is forgotten. */
void image_names_given(struct image_names *all, const char *name);
void image_names_taken_over(struct image_names *all, const char *name);

/** image_names_list() - @arg: the names. Return: pb_free(); NULL: memory is gone. */
Swarm__V1__ImageNames *image_names_list(void *arg);

#endif

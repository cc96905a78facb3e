/* SPDX-License-Identifier: Apache-2.0
 * locate_names.h - the list of image tags that a manager node reports to the leader.
 *
 * By comparing reports, the leader sees when a tag is added, removed or moved to another image. Two
 * facts are not visible that way, and are kept here in memory. A user may set a tag again on the
 * image that already has it; this must override a tag set on another manager in the meantime. And a
 * tag may merely have been copied from the swarm; this must not override anything. Use it on the
 * loop thread only. */
#ifndef SWARM_AGENT_IMAGE_PEER_LOCATE_NAMES_H
#define SWARM_AGENT_IMAGE_PEER_LOCATE_NAMES_H

#include "agent/image/image.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct image_names; /* opaque */

/** image_names_new() - @images is borrowed; @engine, the engine ID, is copied. */
struct image_names *image_names_new(const struct image_store *images, const char *engine);
void image_names_free(struct image_names *all);

/** image_names_given(), image_names_taken_over() - record that a local image has just received the
 * tag @name from a user, or from the swarm. If memory runs out, nothing is recorded. */
void image_names_given(struct image_names *all, const char *name);
void image_names_taken_over(struct image_names *all, const char *name);

/** image_names_list() - build the report; @arg is the struct image_names.
 * Return: a message for pb_free(). */
Swarm__V1__ImageNames *image_names_list(void *arg);

#endif

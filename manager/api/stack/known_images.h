/* SPDX-License-Identifier: Apache-2.0
 * known_images.h - the VOLUMEs of the images that a stack's revisions have. Pure.
 *
 * The leader has no images. A deploy brings their VOLUMEs along if its manager knows them, and the record keeps these, so that
 * a rollback is checked as the deploy of those files would be. */
#ifndef SWARM_MANAGER_API_STACK_KNOWN_IMAGES_H
#define SWARM_MANAGER_API_STACK_KNOWN_IMAGES_H

#include "manager/api/stack/request.h"

/** known_images_find() - the entry for the image of @spec in the record of its stack, borrowed from @v; or NULL. */
const Swarm__V1__StackImage *known_images_find(const struct view *v,
                                               const Swarm__V1__ServiceSpec *spec);
/** known_images_commit() - add the images of @r to the record @edit. Only if there is a new one, it reads all revisions, and drops
 * the images that none has. */
void known_images_commit(const struct stack_request *r, Swarm__V1__Stack *edit);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * prefetch.h - when an update begins, ask the nodes of the old tasks to fetch the new images.
 *
 * The requests wait until some node has the image. The first new task therefore pulls it from its
 * registry as it would anyway, and a name that does not exist causes no request. Each node is asked
 * once, and a failure is only logged: the task fetches what is missing when its turn comes, or joins
 * a transfer that is still in progress. An update that is paused or replaced asks no further node.
 *
 * A fetched image is kept and released like that of any task (keep.h, release.h). Nothing is stored:
 * a new leader begins again. Loop thread only. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_PREFETCH_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_PREFETCH_H

#include "manager/dispatcher/dispatcher.h"
#include "manager/dispatcher/image/inventory.h"

struct sw_timer;
struct prefetch; /* opaque */

/** prefetch_new() - all arguments are borrowed. @step is started when prefetch_step() is due. */
struct prefetch *prefetch_new(struct dispatcher *d, const struct inventory *inv,
                              struct sw_timer *step);
/** prefetch_free() - cancels the requests in progress. The nodes finish their transfers. */
void prefetch_free(struct prefetch *p);
/** prefetch_note() - call it after inventory_note(). */
void prefetch_note(struct prefetch *p, const struct view_change *c);
/** prefetch_step() - call it when the inventory has changed. It does a bounded amount of work. */
void prefetch_step(struct prefetch *p);
/** prefetch_is_pulling() - true while @node has been asked to pull an image of @service from its
 * registry. */
bool prefetch_is_pulling(const struct prefetch *p, uint64_t node, uint64_t service);

#endif

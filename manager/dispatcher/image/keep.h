/* SPDX-License-Identifier: Apache-2.0
 * keep.h - tell nodes which of their images the services need (METHOD_KEEP_IMAGES), and learn from
 * the replies which of those a registry has. Loop thread only. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_KEEP_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_KEEP_H

#include "manager/dispatcher/dispatcher.h"
#include "manager/dispatcher/image/inventory.h"

struct sw_timer;
struct keep_calls; /* opaque */

/** keep_calls_new() - all arguments are borrowed. @step is started when keep_calls_step() is due. */
struct keep_calls *keep_calls_new(struct dispatcher *d, struct inventory *inv,
                                  struct sw_timer *step);
/** keep_calls_free() - cancels the calls in progress. */
void keep_calls_free(struct keep_calls *all);
/** keep_calls_step() - call a bounded number of the inventory's outdated nodes. */
void keep_calls_step(struct keep_calls *all);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * manager_kept_volumes.h - tell each node which of the anonymous volumes that it keeps it shall delete.
 * See agent/cluster/mounts/README.md. */
#ifndef SWARM_MANAGER_DAEMON_MANAGER_KEPT_VOLUMES_H
#define SWARM_MANAGER_DAEMON_MANAGER_KEPT_VOLUMES_H

struct dispatcher;
struct kept_volumes; /* opaque */
struct view;

/** kept_volumes_new() - register the topic. @v and @d are borrowed. Release the result with
 * kept_volumes_free(), after @d. */
struct kept_volumes *kept_volumes_new(const struct view *v, struct dispatcher *d);
void kept_volumes_free(struct kept_volumes *k); /* NULL is legal */

#endif

/* SPDX-License-Identifier: Apache-2.0
 * backups.h - when the volumes of a node were last backed up. Pure. */
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_BACKUPS_H
#define SWARM_MANAGER_STATUS_VISUALIZER_BACKUPS_H

#include <jansson.h>

#include "manager/view/view.h"

/** backups_put() - set the member "backups" of @node, the JSON of the node with @key, unless there is no
 * schedule. Each element has "name", and where they apply "saved" (ms), "failed" and
 * "excluded" (1). */
void backups_put(json_t *node, const struct view *v, uint64_t key);
/** backups_visit_nodes() - call @visit with the key of each node whose "backups" depend on @c. */
void backups_visit_nodes(const struct view *v, const struct view_change *c,
                         void (*visit)(void *arg, uint64_t key), void *arg);

#endif

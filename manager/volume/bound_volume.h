/* SPDX-License-Identifier: Apache-2.0
 * bound_volume.h - volumes that were created with the option "bind", and that a mount only names.
 *
 * Such a mount is a folder (folder.h), but only the nodes know its path. The record "@/VOLUME" lists the paths that
 * they report, in its field image_volumes. It keeps a path for as long as a service has data there, so that the
 * removal of a node does not turn the mount into a new, empty volume.
 *
 * A node's report never gives driver options to another node. A task therefore needs a node that has the volume. Pure. */
#ifndef SWARM_MANAGER_VOLUME_BOUND_VOLUME_H
#define SWARM_MANAGER_VOLUME_BOUND_VOLUME_H

#include "manager/volume/batch.h"
#include "manager/volume/holders.h"
#include "manager/volume/record.h"

/** bound_volume_is_record() - true if @name is that of such a record. */
static inline bool bound_volume_is_record(const char *name)
{
    return name[0] == '@' && name[1] == '/';
}

/** bound_volume_path_on() - the path to which @node (may be NULL) has bound @volume, borrowed; or NULL. */
const char *bound_volume_path_on(const struct view_node *node, const char *volume);

/** bound_volume_path() - the path for which @volume stands in @slot, borrowed; NULL if it is an ordinary volume there.
 * @node is that of the task, or NULL. What it reports comes first. */
const char *bound_volume_path(const struct view *v, const char *volume, struct volume_slot slot,
                              const struct view_node *node);

/** bound_volume_may_be() - true if @m, a mount of a service with these annotations, only names a volume that may
 * stand for the folder @name. */
bool bound_volume_may_be(const struct view *v, const Swarm__V1__Annotations *service,
                         const Swarm__V1__Mount *m, const char *name);

/** bound_volume_forget() - drop the paths of the record @name that are no longer needed. */
void bound_volume_forget(struct volume_batch *b, const struct volume_holders *h, const char *name);

#endif

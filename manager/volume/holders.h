/* SPDX-License-Identifier: Apache-2.0
 * holders.h - an index from the name of a volume to the nodes that report one with local data.
 * Private to this folder and manager/migrate. Pure. */
#ifndef SWARM_MANAGER_VOLUME_HOLDERS_H
#define SWARM_MANAGER_VOLUME_HOLDERS_H

#include "manager/view/txn.h"

/* Nodes report paths with their templates expanded. For each folder with a template, volume_holders_of() therefore
 * returns the nodes that were added with this name: all that have a written folder. */
#define VOLUME_HOLDERS_TEMPLATE "/{{"

struct volume_holders { /* {0} is empty */
    struct sw_map by_name;
};

void volume_holders_fini(struct volume_holders *h);
/** volume_holders_add(), volume_holders_remove() - the node with the key @node has begun or ceased to report @name, which is copied. */
void volume_holders_add(struct volume_holders *h, const char *name, uint64_t node);
void volume_holders_remove(struct volume_holders *h, const char *name, uint64_t node);
/** volume_holders_of() - set @nodes to their keys, ascending and borrowed until the next change.
 * Return: their number. */
size_t volume_holders_of(const struct volume_holders *h, const char *name, const uint64_t **nodes);

#endif

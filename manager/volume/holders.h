/* SPDX-License-Identifier: Apache-2.0
 * holders.h - an index from the name of a volume to the nodes that report one with local data, and from
 * a machine to its node. Private to this folder and manager/migrate. Pure. */
#ifndef SWARM_MANAGER_VOLUME_HOLDERS_H
#define SWARM_MANAGER_VOLUME_HOLDERS_H

#include "manager/view/txn.h"

/* Nodes report paths with their templates expanded. For each folder with a template, volume_holders_of() therefore
 * returns the nodes that were added with this name: all that have a written folder. */
#define VOLUME_HOLDERS_TEMPLATE "/{{"

struct volume_holders { /* {0} is empty */
    struct sw_map by_name;
    struct sw_map by_machine; /* NodeDescription.machine_id -> the highest key of a node with it */
};

void volume_holders_fini(struct volume_holders *h);
/** volume_holders_add(), volume_holders_remove() - the node with the key @node has begun or ceased to report @name, which is copied. */
void volume_holders_add(struct volume_holders *h, const char *name, uint64_t node);
void volume_holders_remove(struct volume_holders *h, const char *name, uint64_t node);
/** volume_holders_of() - set @nodes to their keys, ascending and borrowed until the next change.
 * Return: their number. */
size_t volume_holders_of(const struct volume_holders *h, const char *name, const uint64_t **nodes);
/** volume_holders_note_machine() - the node with the key @node has the machine_id @machine, which may be 0. */
void volume_holders_note_machine(struct volume_holders *h, uint64_t machine, uint64_t node);
/** volume_holders_is_former() - true if the node with the key @node may be a former one, and @machine has joined
 * again, even as a node that was removed since. */
bool volume_holders_is_former(const struct volume_holders *h, const struct view *v,
                              uint64_t machine, uint64_t node);
/** volume_holders_rejoined() - the node as which @machine has joined again, if the node with the key @node is a former
 * one; otherwise NULL. */
const struct view_node *volume_holders_rejoined(const struct volume_holders *h,
                                                const struct view *v, uint64_t machine,
                                                uint64_t node);
/** volume_holders_forget_former() - remove the last reports of such former nodes in @x. They are outdated, but only the
 * machine's newer node shows that, and it may be removed first. Return: true if there were any. */
bool volume_holders_forget_former(const struct volume_holders *h, const struct view *v,
                                  struct txn *x);

#endif

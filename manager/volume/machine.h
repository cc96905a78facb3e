/* SPDX-License-Identifier: Apache-2.0
 * machine.h - the copies of a machine that joins again pass to its new node. Pure. */
#ifndef SWARM_MANAGER_VOLUME_MACHINE_H
#define SWARM_MANAGER_VOLUME_MACHINE_H

#include "manager/volume/batch.h"

struct volume_join {
    const struct view_node *node; /* may exist only in the transaction */
    uint64_t former;              /* the key of the node that it replaces; 0: none */
    bool is_copy;                 /* its disk is a copy of another machine's */
};

/**
 * volume_machine_join() - edit the records in @b for @join
 *
 * The copies of the machine pass to the node. If it is a copy, what it has of volumes with a home is recorded as
 * diverged, so that no task waits for a choice. This reads all records, and edits as many as fit into one
 * transaction. The tracker passes on the rest.
 *
 * Return: true if the node now has a copy.
 */
bool volume_machine_join(struct volume_batch *b, const struct volume_join *join);

/** volume_machine_unite() - @node now runs on the disk that was listed as the node @second. Of two copies of a volume
 * one remains: that of @second if a user has chosen it. */
void volume_machine_unite(struct volume_batch *b, uint64_t second, const struct view_node *node);

/** volume_machine_node() - the present node of the machine that has, or had, @copy; NULL if it has none. */
const struct view_node *volume_machine_node(const struct view *v,
                                            const Swarm__V1__VolumeCopy *copy);

#endif

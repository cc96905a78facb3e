/* SPDX-License-Identifier: Apache-2.0
 * volume_nodes.h - record the node on which each slot of a service last ran with its local volumes.
 * Pure.
 *
 * How it works. Nodes report their volumes, but that is not enough: after a failover two nodes have
 * a volume of the same name, and a removed node reports nothing. A Volume object is therefore
 * written when a task of a replicated service has started. A task that its node rejected leaves no
 * data and is not recorded. The object outlives the tasks and the service, and is deleted when both
 * the service and the data are gone. Managers of earlier builds keep these objects without updating
 * them; the next leader that supports them corrects them from the tasks. */
#ifndef SWARM_MANAGER_VOLUME_VOLUME_NODES_H
#define SWARM_MANAGER_VOLUME_VOLUME_NODES_H

#include "manager/view/txn.h"

struct volume_nodes {  /* pending work; {0} is none */
    uint64_t *started; /* keys of the tasks to record */
    size_t n, cap;
    bool sweep; /* a service or a node's volume may have been removed */
    bool sweeping;
    uint64_t swept; /* while sweeping: the key of the last record that was checked */
};

void volume_nodes_fini(struct volume_nodes *h);
/** volume_nodes_has_run() - true if the task's process has started, and so may have written
 * data. */
bool volume_nodes_has_run(const Swarm__V1__Task *t);
/** volume_nodes_note() - note that a task with local volumes has run. */
void volume_nodes_note(struct volume_nodes *h, uint64_t task);
/** volume_nodes_step() - add some of the noted changes to @x. */
void volume_nodes_step(struct volume_nodes *h, const struct view *v, struct txn *x);
/** volume_nodes_has_work() - true if another step is needed. */
bool volume_nodes_has_work(const struct volume_nodes *h);
/** volume_nodes_find() - the record for the slot of @t, borrowed from the view, or NULL. */
const Swarm__V1__Volume *volume_nodes_find(const struct view *v, const struct view_task *t);
/** volume_nodes_transfer() - record in @x, without a txn_mark(), that the volumes of @move have gone
 * from the node with the key @from to @to. */
void volume_nodes_transfer(const struct view *v, const Swarm__V1__VolumeMove *move, uint64_t from,
                           const struct view_node *to, struct txn *x);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * volume_nodes.h - where each slot of a service last ran with its local volumes.
 *
 * How it works. Nodes say which volumes they have, but after a failover two have one of the same
 * name, and a removed node says nothing. So a Volume object is written when a task of a replicated
 * service has started: one that its node rejected leaves no data, and ties nothing to that node.
 * The object outlives tasks and service, and goes when both the service and the data are gone.
 * Managers that know nothing of this carry the objects along; the next leader that does corrects
 * them from the tasks. Pure. */
#ifndef SWARM_MANAGER_SCHEDULER_VOLUME_NODES_H
#define SWARM_MANAGER_SCHEDULER_VOLUME_NODES_H

#include "manager/view/txn.h"

struct volume_nodes {  /* {0}: nothing to do */
    uint64_t *started; /* keys of tasks to look at */
    size_t n, cap;
    bool sweep; /* a service or a node's volume may have gone */
};

void volume_nodes_fini(struct volume_nodes *h);
/** volume_nodes_has_run() - a process of it has had its volumes. */
bool volume_nodes_has_run(const Swarm__V1__Task *t);
/** volume_nodes_note() - a task with local volumes has run. Return: 0 or -ENOMEM. */
int volume_nodes_note(struct volume_nodes *h, uint64_t task);
/** volume_nodes_step() - write what was noted. Return: 0 or -ENOMEM. */
int volume_nodes_step(struct volume_nodes *h, const struct view *v, struct txn *x);
/** volume_nodes_find() - of the slot of @t. Return: borrowed from the view; NULL: none. */
const Swarm__V1__Volume *volume_nodes_find(const struct view *v, const struct view_task *t);

#endif

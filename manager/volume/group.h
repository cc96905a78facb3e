/* SPDX-License-Identifier: Apache-2.0
 * group.h - choose a copy for a task that no data of its own ties to a node. Private to this folder. Pure.
 *
 * The label swarm.volume-group names volumes. The task goes to a current copy of one of them, to one
 * with data if possible. Without the label, only its own unwritten project volumes count. The client
 * computes the groups, because the service that connects two others may be created last. */
#ifndef SWARM_MANAGER_VOLUME_GROUP_H
#define SWARM_MANAGER_VOLUME_GROUP_H

#include "manager/volume/placement.h"

struct volume_group_search { /* all borrowed */
    const struct volume_question *q;
    const struct volume_batch *records;
    const struct volume_holders *holders;
    const struct sw_strs *names; /* the volumes of the group and of the task */
    uint64_t former;             /* the node on which the slot has last used them, or 0 */
};

/** volume_group_choose() - set name, record, copy, node and is_bound of @best. The caller decides whether the
 * task can go there now. Return: false if there is no such copy; @best is then unchanged. */
bool volume_group_choose(const struct volume_group_search *s, struct volume_need *best);

#endif

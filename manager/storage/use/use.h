/* SPDX-License-Identifier: Apache-2.0
 * use.h - a user's decision which copy of a volume is current. README.md has the rules. Pure. */
#ifndef SWARM_MANAGER_STORAGE_USE_USE_H
#define SWARM_MANAGER_STORAGE_USE_USE_H

#include "common/base/strs.h"
#include "manager/view/txn.h"

struct volume_use_request { /* the strings are borrowed */
    const char *volume;
    uint64_t node;    /* key of the node with the chosen copy */
    const char *from; /* hostname of the copy to replace, if replicas have several; or NULL */
    int64_t now_ns;
    bool empty; /* the volumes that the node lacks start empty there */
};

/**
 * volume_use() - make a copy the current one, together with the other volumes of its users
 * @x:     gets the changes, without a txn_mark(); NULL: only check
 * @notes: on success, gets a line for each service that changes its copy or cannot follow, for each
 *         outdated copy, and if no service uses the volume
 *
 * Return: 0; SW_E_NOT_FOUND if the node has no such volume; SW_E_CONFLICT during a move;
 * SW_E_PRECONDITION with the reason and the next step.
 */
[[nodiscard]] int volume_use(const struct view *v, const struct volume_use_request *request,
                             struct txn *x, struct sw_strs *notes, struct sw_err *err);

#endif

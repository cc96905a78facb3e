/* SPDX-License-Identifier: Apache-2.0
 * check.h - predict what a new specification of a service means for its data. Pure. */
#ifndef SWARM_MANAGER_STORAGE_CHECK_CHECK_H
#define SWARM_MANAGER_STORAGE_CHECK_CHECK_H

#include "common/base/strs.h"
#include "manager/view/view.h"

struct volume_preview { /* all borrowed */
    const struct view *view;
    const struct view_service *service; /* NULL if it is being created */
    const Swarm__V1__ServiceSpec *next; /* has a container, but need not be valid */
    bool rollback;
    int64_t now_ns;
};

/** volume_preview_warn() - add a line to @out for each copy that the service would switch to, wait
 * for or leave, and for each volume of another service that it would not share. It examines 64 slots
 * and 32 volumes of each, and stops after about 8 lines. */
void volume_preview_warn(const struct volume_preview *request, struct sw_strs *out);

/** volume_preview_evicts() - true if the new constraints exclude the node of a task that has not
 * ended. */
bool volume_preview_evicts(const struct volume_preview *request);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * slot_volumes.h - which anonymous volume belongs to which replica. Pure.
 *
 * A node's report has no slots, and names one volume for all running tasks of a service. The names are
 * therefore derived from the tasks. */
#ifndef SWARM_MANAGER_STATUS_WHY_SLOT_VOLUMES_H
#define SWARM_MANAGER_STATUS_WHY_SLOT_VOLUMES_H

#include <jansson.h>

#include "manager/view/view.h"

/** why_slot_volumes() - if @s has several replicas and data in anonymous volumes, append a note for each of
 * those volumes to the array @notes. */
void why_slot_volumes(const struct view_service *s, json_t *notes);

#endif

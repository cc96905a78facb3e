/* SPDX-License-Identifier: Apache-2.0
 * volumes.h - the other copies of a volume that a task waits for, and the next step. Pure. */
#ifndef SWARM_MANAGER_STATUS_WHY_VOLUMES_H
#define SWARM_MANAGER_STATUS_WHY_VOLUMES_H

#include "common/base/buf.h"
#include "manager/service/scheduler/inspect.h"

/** why_volume_advice() - append a note as in notes.h to @out. Nothing is appended if the task waits
 * for no local volume, or for one that is being moved. */
void why_volume_advice(const struct view *v, const struct inspect_volume *awaited,
                       struct sw_buf *out);
/** why_volume_start_now() - likewise, a note on how to end that wait of a task of @s at once, at the
 * cost of its data. Nothing is appended if that is not possible. */
void why_volume_start_now(const struct view *v, const struct view_service *s,
                          const struct inspect_volume *awaited, struct sw_buf *out);

#endif

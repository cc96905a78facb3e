/* SPDX-License-Identifier: Apache-2.0
 * volumes.h - the other copies of a volume that a task waits for, and the next step. Pure. */
#ifndef SWARM_MANAGER_STATUS_WHY_VOLUMES_H
#define SWARM_MANAGER_STATUS_WHY_VOLUMES_H

#include "common/base/buf.h"
#include "manager/service/scheduler/inspect.h"

/** why_volume_advice() - append to @out, which is empty, the other copies of the volume that a task waits for, and how
 * to continue with other data if its node is down. The task's error has the command that ends the wait. */
void why_volume_advice(const struct view *v, const struct inspect_volume *awaited,
                       struct sw_buf *out);

#endif

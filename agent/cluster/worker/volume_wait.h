/* SPDX-License-Identifier: Apache-2.0
 * volume_wait.h - delays the start of a task while a stopping task still writes to its volume.
 *
 * The managers order the tasks of one slot. They do not relate a removed service to a new one, and
 * they cannot see the processes of a node that was unreachable, so the node makes the final check.
 *
 * 1. Only named volumes that both tasks mount read-write are considered. A bind mount counts as
 *    such a volume between tasks whose services have the same name. Unless it is a system path, it
 *    also does if the stopping task is being removed, as after a rename. A slot volume counts
 *    under its name even while it is anonymous, and is then awaited until it has been examined.
 * 2. A task waits only for tasks that were already stopping when it became ready to start. Those
 *    wait for nothing, so there is no deadlock.
 * 3. It waits until the other container has exited, and at most until that task's stop grace period
 *    and VOLUME_WAIT_KILL_MS have passed.
 * 4. It does not wait if the volume is shared on purpose. That is assumed if another task of its
 *    service is running with the volume (a replica, or the old task of a start-first update), or if
 *    an earlier task of its service ran at the same time as the stopping task. The second reason
 *    does not apply to a predecessor in its own slot.
 *
 * Nothing is stored: the state is rebuilt from the tasks when swarmd restarts. Private to the
 * folder; loop thread only. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_VOLUME_WAIT_H
#define SWARM_AGENT_CLUSTER_WORKER_VOLUME_WAIT_H

#include <stdbool.h>

#include "common/base/err.h"
#include "swarm/v1/container.pb-c.h"

#define VOLUME_WAIT_KILL_MS 5000 /* for SIGKILL to take effect after the grace period */

struct unit;
struct volume_user; /* opaque: the writable volumes of one task */

/**
 * volume_wait_add() - register the writable volumes and bind mounts of a task, in place of any earlier ones
 * @u:    borrowed; u->volumes is set if there are any. Release with volume_wait_remove()
 * @spec: its container, with templates expanded; the names are copied
 */
void volume_wait_add(struct unit *u, const Swarm__V1__ContainerConfig *spec);

/** volume_wait_remove() - unregister @u and wake the tasks that wait for it. */
void volume_wait_remove(struct unit *u);

/** volume_wait_update() - note whether @u has begun to stop or has exited. Tasks that waited for it
 * are run in a later loop iteration. */
void volume_wait_update(struct unit *u);

/** volume_wait_check() - call before task_step(): if @u is about to start, block or unblock it. */
void volume_wait_check(struct unit *u);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * tracker.h - stores the host name of each task that has run with the volumes that it can write to, and deletes
 * the names of volumes that are gone. host_name.h has the model.
 *
 * It runs inside a step of the scheduler. A new leader replays all tasks, so those that an earlier release has
 * started keep their names. Pure. */
#ifndef SWARM_MANAGER_VOLUME_HOST_NAME_TRACKER_H
#define SWARM_MANAGER_VOLUME_HOST_NAME_TRACKER_H

#include "manager/volume/tracker.h"

struct host_name_tracker { /* {0} is a new one; the members are private */
    struct keys tasks;
    struct keys proposed; /* the tasks of the last step, which is repeated if that is refused */
    bool wants_sweep, sweeping;
    uint64_t swept; /* while sweeping: the key of the last resource that was checked */
};

/** host_name_tracker_fini() - free its memory and leave it as new. */
void host_name_tracker_fini(struct host_name_tracker *t);
/** host_name_tracker_note() - an applied change of any object but a task. */
void host_name_tracker_note(struct host_name_tracker *t, const struct view_change *c);
/** host_name_tracker_note_task() - likewise for a task that may have a mount or a VOLUME. Either may be NULL. */
void host_name_tracker_note_task(struct host_name_tracker *t, const Swarm__V1__Task *before,
                                 const Swarm__V1__Task *after);
/** host_name_tracker_retry() - a transaction of the last step was refused. */
void host_name_tracker_retry(struct host_name_tracker *t);
/** host_name_tracker_step() - do a bounded part of the noted work, in the step that @volumes has begun.
 * Return: true if another step is needed. */
bool host_name_tracker_step(struct host_name_tracker *t, const struct volume_tracker *volumes);

#endif

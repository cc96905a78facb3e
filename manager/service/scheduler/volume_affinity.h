/* SPDX-License-Identifier: Apache-2.0
 * volume_affinity.h - ask manager/volume where a task must run, and tell it what the filters say. Pure. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_VOLUME_AFFINITY_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_VOLUME_AFFINITY_H

#include "manager/service/scheduler/filter.h"
#include "manager/volume/placement.h"

/** volume_affinity_find() - volume_place() for @t, a pending task of f->spec. A task that already has
 * its node may run anywhere. Release @out with volume_answer_fini(). */
void volume_affinity_find(const struct volume_tracker *volumes, const struct filter_run *f,
                          const struct view_task *t, int64_t now_ns, struct volume_answer *out);

#endif

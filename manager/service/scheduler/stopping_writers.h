/* SPDX-License-Identifier: Apache-2.0
 * stopping_writers.h - keeps a task pending while a task that is being stopped still writes to the
 * same data, possibly from another node. Pure.
 *
 * The orchestrator orders the tasks of one slot, and a node orders the tasks that write to one of
 * its own volumes (agent/cluster/worker/volume_wait.h). Neither covers a service that is removed and
 * created again, or scaled to zero and back, if its data is on a file server. This file does:
 *
 *   The mount is read-write and                   The new task waits for a stopping task
 *   a volume with a driver or driver options      of any service that has this volume
 *   a bind mount                                  with this path, of a service of the same name, or of
 *                                                 a removed one unless it is a system path
 *   either, and its source is a template          of the same service name and slot
 *
 * In the first two cases it does not wait if its service has another task on a node, because the
 * data is then shared on purpose. It does not wait for a task on a node that is down, and never for
 * longer than that task's stop grace period plus STOPPING_WRITERS_LIMIT_NS. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_STOPPING_WRITERS_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_STOPPING_WRITERS_H

#include "common/base/buf.h"
#include "common/base/map.h"
#include "manager/service/scheduler/filter.h"

#define STOPPING_WRITERS_LIMIT_NS (60 * 1000000000ll)

struct stopping_writers {    /* {0} is empty */
    struct sw_map by_task;   /* task key -> struct writer */
    struct sw_map by_source; /* see source_key() -> struct source */
    int64_t deadline_ns;     /* the earliest time at which a wait expires; 0: none */
};

/** stopping_writers_fini() - free the index. @w belongs to the caller, and is empty afterwards. */
void stopping_writers_fini(struct stopping_writers *w);

/** stopping_writers_note() - follow a change of a task. @after is NULL if it was deleted. @specs
 * and @nodes must include the change already. */
void stopping_writers_note(struct stopping_writers *w, const struct specs *specs,
                           const struct nodes *nodes, uint64_t task, const Swarm__V1__Task *after);

/** stopping_writers_check() - true if @t, a pending task of f->spec, has to wait, with the reason appended to @why. */
bool stopping_writers_check(struct stopping_writers *w, const struct filter_run *f,
                            const struct view_task *t, int64_t now_ns, struct sw_buf *why);

/** stopping_writers_expire() - true, once, if a wait has expired, so that the pending tasks must be
 * checked again. */
bool stopping_writers_expire(struct stopping_writers *w, int64_t now_ns);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * unit_end.c - between the end of a container and the status that ends its task, find out where it has written.
 *
 * Nothing is stored for this. After a restart of swarmd the task has not ended, so its container is stopped again. */
#include "agent/cluster/worker/unit.h"
#include "common/base/time.h"

#define POLL_MS 5

struct query {
    struct unit *u;
    struct sw_strs written;
    bool complete;
};

static void ask(void *arg, const struct worker_task *t)
{
    struct query *q = arg;
    const struct worker_options *o = &q->u->w->o;

    q->complete = o->find_written(o->arg, t, q->u->stopped_ns, &q->written);
}

static void examine(struct unit *u)
{
    const Swarm__V1__TaskState state = task_status(u->task)->state;
    struct query q = { .u = u, .complete = true };

    if (state >= SWARM__V1__TASK_STATE__TASK_STARTING && u->w->o.find_written != NULL)
        unit_visit(u, ask, &q);
    if (unit_writes_end(u) && q.complete) {
        slot_volumes_end(u, &q.written);
        for (size_t i = 0; i < q.written.n; i++)
            task_add_written(u->task, q.written.v[i]);
        task_on_stopped(u->task, 0, NULL);
    } else {
        sw_timer_start(&u->examination, POLL_MS);
    }
    sw_strs_fini(&q.written);
}

void unit_on_examination(void *arg)
{
    examine(arg);
    unit_run(arg);
}

void unit_on_stopped(struct unit *u)
{
    u->stopped_ns = sw_mono_ns();
    if (task_stops_for_restart(u->task) ||
        task_status(u->task)->state > SWARM__V1__TASK_STATE__TASK_RUNNING)
        task_on_stopped(u->task, 0, NULL);
    else
        examine(u);
}

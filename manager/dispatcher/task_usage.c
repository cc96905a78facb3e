/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/task_usage.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/dispatcher/session.h"

void dispatcher_request_usage(struct dispatcher *d, uint64_t node, uint64_t task)
{
    struct session *s = sw_map_get(&d->by_node, node);
    struct task_usage *u = s != NULL && s->up ? &s->usage : NULL;

    if (u == NULL || u->queue.n == TASK_USAGE_QUEUE_MAX)
        return;
    keys_push(&u->queue, task);
    if (u->requested == 0)
        outbox_wake(s);
}

void task_usage_clear(struct task_usage *u)
{
    keys_fini(&u->queue);
    *u = (struct task_usage){ 0 };
}

void task_usage_fill(struct task_usage *u, Swarm__V1__SessionDown *down)
{
    size_t n = SW_MIN(u->queue.n, (size_t)TASK_USAGE_PER_REQUEST);

    if (n == 0 || u->requested > 0)
        return;
    down->sample = sw_calloc(n, sizeof(*down->sample));
    down->n_sample = u->requested = n;
    for (size_t i = 0; i < n; i++)
        (void)keys_pop(&u->queue, &down->sample[i]);
}

void task_usage_on_report(struct session *s, const Swarm__V1__TaskUsageReport *report)
{
    const struct dispatcher_options *o = &s->d->o;
    size_t requested = s->usage.requested;

    if (requested == 0)
        return;
    s->usage.requested = 0;
    if (s->usage.queue.n > 0)
        outbox_wake(s);
    if (report->n_tasks <= requested && o->on_usage != NULL)
        o->on_usage(o->arg, s->node, report);
}

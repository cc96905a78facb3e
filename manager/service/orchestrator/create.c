/* SPDX-License-Identifier: Apache-2.0
 * create.c - a new task object. */
#include <string.h>

#include "common/base/alloc.h"
#include "manager/service/orchestrator/step.h"
#include "proto/pb.h"

/* The task keeps a copy, so that a change of the default affects only later tasks. */
static void set_default_log_driver(Swarm__V1__Task *t, const Swarm__V1__Cluster *c)
{
    if (c != NULL && c->spec != NULL && c->spec->default_log_driver != NULL)
        t->default_log_driver = pb_clone(c->spec->default_log_driver);
}

/* A release that crashes at its start passes the ports on to its restarts and to the rollback. */
static void set_awaited_ports(Swarm__V1__Task *t, const struct view_task *replaced)
{
    const Swarm__V1__TaskStatus *s = replaced != NULL ? replaced->t->status : NULL;
    const uint32_t *ports;
    size_t n;

    if (s == NULL)
        return;
    ports = s->running_ns != 0 ? s->listening : replaced->t->awaited_ports;
    n = s->running_ns != 0 ? s->n_listening : replaced->t->n_awaited_ports;
    if (n == 0)
        return;
    t->awaited_ports = memcpy(sw_calloc(n, sizeof(*ports)), ports, n * sizeof(*ports));
    t->n_awaited_ports = n;
}

void task_create(struct orch_step *x, const struct svc *s, const struct task_plan *plan)
{
    Swarm__V1__Task *t = pb_new(&swarm__v1__task__descriptor);

    if (t == NULL ||
        status_write(t, SWARM__V1__TASK_STATE__TASK_NEW, x->now_ns, "created", "") < 0) {
        pb_free(t);
        x->o->stale = true;
        return;
    }
    t->service = s->key;
    t->slot = plan->slot;
    t->node = plan->node;
    t->spec_version = plan->spec_version != 0 ? plan->spec_version : s->msg->spec_version;
    t->desired = s->dependencies != NULL || s->files != NULL ? SWARM__V1__TASK_STATE__TASK_READY
                                                             : plan->desired;
    t->start_after_ns = (uint64_t)plan->start_after_ns;
    t->replaces = plan->replaces;
    t->by_update = plan->by_update;
    t->moved = plan->moved;
    if (s->msg->job_status != NULL)
        t->job_iteration = s->msg->job_status->iteration;
    set_default_log_driver(t, view_cluster(x->view));
    set_awaited_ports(t, view_task(x->view, plan->replaces));
    (void)txn_create(x->txn, VIEW_TASK, t);
}

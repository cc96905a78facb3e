/* SPDX-License-Identifier: Apache-2.0
 * create.c - a new task object. */
#include "manager/service/orchestrator/predecessor.h"
#include "manager/service/orchestrator/step.h"
#include "proto/pb.h"

/* The task keeps a copy, so that a change of the default affects only later tasks. */
static void set_default_log_driver(Swarm__V1__Task *t, const Swarm__V1__Cluster *c)
{
    if (c != NULL && c->spec != NULL && c->spec->default_log_driver != NULL)
        t->default_log_driver = pb_clone(c->spec->default_log_driver);
}

void task_create(struct orch_step *x, struct svc *s, const struct task_plan *plan)
{
    Swarm__V1__Task *t = pb_new(&swarm__v1__task__descriptor);

    status_write(t, SWARM__V1__TASK_STATE__TASK_NEW, x->now_ns, "created", "");
    t->service = s->key;
    t->slot = svc_is_global(s) ? 0 : plan->slot;
    t->node = svc_is_global(s) ? plan->slot : plan->node;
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
    predecessor_pass_on(x, s, plan->slot, t);
    container_continue(x, s, plan->slot, t);
    (void)txn_create(x->txn, VIEW_TASK, t);
}

void slot_create_task(struct slot_eval *v, struct task_plan plan)
{
    plan.slot = v->slot->id;
    task_create(v->x, v->svc, &plan);
    v->created = true;
    v->slot->class = SLOT_LIVE;
}

/* SPDX-License-Identifier: Apache-2.0
 * create.c - a new task object. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/service/project_labels.h"
#include "manager/service/orchestrator/step.h"
#include "manager/view/service_labels.h"
#include "manager/view/stack/port_handover.h"
#include "proto/pb.h"

#define EXAMPLES_MAX 64 /* tasks that find_example() looks at */

/* The task keeps a copy, so that a change of the default affects only later tasks. */
static void set_default_log_driver(Swarm__V1__Task *t, const Swarm__V1__Cluster *c)
{
    if (c != NULL && c->spec != NULL && c->spec->default_log_driver != NULL)
        t->default_log_driver = pb_clone(c->spec->default_log_driver);
}

/* Return: a recent task of the current specification that has reported its ports, or NULL. */
static const struct view_task *find_example(struct orch_step *x, struct svc *s)
{
    const struct sw_labels labels = service_labels_only(s->msg->spec->annotations);
    const struct view_service *vs = view_service(x->view, s->key);
    unsigned n = 0;

    if (vs == NULL || sw_label_get(&labels, SW_LABEL_LISTEN_TIMEOUT) == NULL)
        return NULL;
    for (struct sw_list *l = vs->tasks.prev; l != &vs->tasks && n++ < EXAMPLES_MAX; l = l->prev) {
        const struct view_task *vt = sw_list_entry(l, struct view_task, of_service);

        if (vt->t->status != NULL && vt->t->status->n_listening > 0 && relation_is_clean(x, s, vt))
            return vt;
    }
    return NULL;
}

/* A task of the same specification knows them best, as in a rollback or after the first replica of an update. A
 * release that crashes at its start passes on the ports that it has awaited. A renamed service has those of its former name. */
static void set_awaited_ports(struct orch_step *x, struct svc *s, Swarm__V1__Task *t)
{
    const struct view_task *from =
        t->spec_version == s->msg->spec_version ? find_example(x, s) : NULL;
    const Swarm__V1__TaskStatus *status;
    const Swarm__V1__StackHandover *handover;
    const uint32_t *ports = nullptr;
    size_t n = 0;

    if (from == NULL)
        from = view_task(x->view, t->replaces);
    if (from != NULL && from->t->status != NULL) {
        status = from->t->status;
        ports = status->running_ns != 0 ? status->listening : from->t->awaited_ports;
        n = status->running_ns != 0 ? status->n_listening : from->t->n_awaited_ports;
    } else if ((handover = stack_handover_to(x->view, s->msg)) != nullptr) {
        ports = handover->listening;
        n = handover->n_listening;
    }
    if (n == 0)
        return;
    t->awaited_ports = memcpy(sw_calloc(n, sizeof(*ports)), ports, n * sizeof(*ports));
    t->n_awaited_ports = n;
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
    set_awaited_ports(x, s, t);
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

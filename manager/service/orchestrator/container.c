/* SPDX-License-Identifier: Apache-2.0
 * container.c - a new task of a project continues with the files of its slot's last container, unless the
 * specification has changed.
 *
 * This only sets Task.replica. The scheduler prefers that node, and drops the files if the task cannot run there. The
 * node keeps a container for as long as its task exists, so the reaper spares that task. */
#include "common/base/alloc.h"
#include "manager/service/orchestrator/step.h"
#include "manager/view/spec_compare.h"
#include "manager/view/stack/compose.h"
#include "manager/volume/host_name/host_name.h"
#include "manager/volume/local_volume.h"
#include "proto/pb.h"

static bool keeps_containers(const struct svc *s)
{
    return s->msg != nullptr && !svc_is_job(s) && compose_applies(s->msg->spec);
}

/* A later task that has failed to start has not replaced the one that was running. One that has become RUNNING has,
 * unless the earlier one is still wanted. */
static int rank(const struct orch_step *x, const struct entry *e)
{
    if (e->t == nullptr || e->t->desired >= SWARM__V1__TASK_STATE__TASK_REMOVE ||
        !local_volume_task_has_run(e->t))
        return 0;
    if (status_wanted(e->vt->t) && !slot_node_dead(x, e->t))
        return 3;
    return e->t->status->running_ns != 0 ? 2 : 1;
}

static struct entry *find_last(const struct orch_step *x, struct entry *e, uint32_t n)
{
    struct entry *last = nullptr;

    for (uint32_t i = 0; i < n; i++) {
        if (rank(x, &e[i]) >= (last != nullptr ? rank(x, last) : 1))
            last = &e[i];
    }
    return last;
}

/* True if a task of @version differs from @old at most by restarts, and by where it may run. */
static bool is_same_container(const Swarm__V1__Service *s, const struct view_task *old,
                              uint64_t version)
{
    const Swarm__V1__EndpointSpec *endpoint = nullptr;
    const Swarm__V1__TaskSpec *had = view_task_spec(old, &endpoint);
    const uint64_t forced = s->spec->task->force_update;
    Swarm__V1__TaskSpec restarted;

    if (old->t->spec_version == version)
        return true;
    if (version != s->spec_version || had == nullptr || had->force_update > forced ||
        forced - had->force_update > s->restarts)
        return false;
    restarted = *had;
    restarted.force_update = forced;
    return spec_same_endpoint(endpoint, s->spec->endpoint) &&
           spec_is_current_but_placement(&restarted, s->spec);
}

void container_continue(struct orch_step *x, const struct svc *s, uint64_t slot_id,
                        Swarm__V1__Task *t)
{
    const struct slot *slot = keeps_containers(s) ? cache_slot(s, slot_id) : nullptr;
    SW_CLEANUP(sw_free_ptr) struct entry *e = nullptr;
    const uint32_t n = slot != nullptr ? slot_entries(x, slot, &e) : 0;
    const struct entry *last = find_last(x, e, n);
    const Swarm__V1__TaskReplica *had;
    char name[HOST_NAME_BYTES];

    if (last == nullptr || (t->node != 0 && t->node != last->t->node) ||
        !is_same_container(s->msg, last->vt, t->spec_version))
        return;
    had = last->t->replica;
    t->replica = pb_new(&swarm__v1__task_replica__descriptor);
    t->replica->node = last->t->node;
    pb_set_string(&t->replica->first_task,
                  had != nullptr && had->first_task[0] != '\0' ? had->first_task : last->vt->o->id);
    if (host_name_of_task(last->vt, name))
        pb_set_string(&t->replica->hostname, name);
}

void container_mark_evidence(struct slot_eval *v)
{
    bool may_continue;
    struct entry *last;

    if (!keeps_containers(v->svc))
        return;
    may_continue = v->created || v->msg->stopped_ns != 0;
    for (uint32_t i = 0; i < v->n; i++)
        may_continue |= status_wanted(v->e[i].t);
    last = may_continue ? find_last(v->x, v->e, v->n) : nullptr;
    if (last != nullptr)
        last->evidence = true;
}

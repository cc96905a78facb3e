/* SPDX-License-Identifier: Apache-2.0
 * succeed.c - how a new task takes over from the previous one in its slot.
 *
 * Whatever the cause (an update, a drained node, a changed label), the old task is told to stop
 * only after the new one has made enough progress:
 *
 *   start-first  the new task is running
 *   stop-first   the new task is READY, with its image, volumes and networks. It then waits
 *                until the old one has ended
 *   in place     the new task needs what the old one holds (a host-mode port, the node's memory,
 *                the network's last address), so the order is stop-first whatever the service says */
#include "common/rules/service/project_labels.h"
#include "common/rules/service/volume.h"
#include "common/rules/service/volume_name.h"
#include "manager/service/orchestrator/dependency.h"
#include "manager/service/orchestrator/left_network.h"
#include "manager/service/orchestrator/project_files.h"
#include "manager/service/orchestrator/step.h"
#include "manager/view/service_labels.h"
#include "manager/view/slot_mount.h"
#include "manager/view/stack/compose.h"
#include "manager/view/stack/migration.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/replicated/tasks.h"

static bool is_prepared(const Swarm__V1__Task *t)
{
    return status_state(t) >= SWARM__V1__TASK_STATE__TASK_READY && !status_ended(t);
}

static bool is_placed(const Swarm__V1__Task *t)
{
    return status_state(t) >= SWARM__V1__TASK_STATE__TASK_ASSIGNED;
}

bool succeed_is_stuck(const struct entry *next)
{
    return !is_placed(next->t) && next->t->status != NULL && next->t->status->err[0] != '\0';
}

void succeed_for_address(struct slot_eval *v, struct entry *next)
{
    Swarm__V1__Task *t;

    if (status_state(next->t) >= SWARM__V1__TASK_STATE__TASK_PENDING || !succeed_is_stuck(next) ||
        next->t->in_place)
        return;
    t = txn_edit_task(v->x->txn, next->vt);
    t->in_place = true;
    next->t = t;
}

/* A node does not report a VOLUME that is replicated, because the task has a mount there. */
static bool has_image_volume(const struct entry *e, const struct sw_labels *labels)
{
    const Swarm__V1__TaskData *data = e->t->status != NULL ? e->t->status->data : NULL;
    const Swarm__V1__TaskSpec *spec = view_task_spec(e->vt, NULL);
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;

    for (size_t i = 0; data != NULL && i < data->n_image_volumes; i++) {
        if (sw_slot_volume_applies(labels, data->image_volumes[i]) &&
            sw_mount_is_data(labels, data->image_volumes[i]))
            return true;
    }
    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (slot_mount_is_added(c->mounts[i]))
            return true;
    }
    return false;
}

/* A scheduler that another service depends on must not run twice. Without the label, no ports are reported. */
static bool takes_requests(const struct svc *s, const struct entry *old)
{
    const Swarm__V1__Annotations *a = s->msg->spec->annotations;

    return compose_is_server(s->msg->spec, old->t) || view_label(a, SW_LABEL_EXPOSE) != nullptr ||
           !status_watches_ports(a);
}

bool succeed_starts_first(const struct svc *s, const struct entry *old)
{
    struct sw_labels labels;

    if (!update_start_first(s))
        return false;
    labels = service_labels_only(s->msg->spec->annotations);
    return (!has_image_volume(old, &labels) && takes_requests(s, old)) ||
           !sw_setting_value(SW_LABEL_DEFAULT_ORDER, sw_label_get(&labels, SW_LABEL_DEFAULT_ORDER));
}

/* The leader accepts no deploy while a step runs, but one may start before the next deploy's task is prepared. */
static bool is_running_step(const struct slot_eval *v, const struct entry *old)
{
    const Swarm__V1__StackMember *m = !old->clean && stack_task_is_under_way(old->vt)
                                          ? stack_member(v->x->view, v->msg)
                                          : nullptr;

    return m != nullptr && m->spec_version == v->msg->spec_version &&
           stack_is_step(v->x->view, v->msg);
}

bool succeed_may_stop(const struct slot_eval *v, const struct entry *old, const struct entry *next)
{
    if (!old->leaves && status_state(next->t) < SWARM__V1__TASK_STATE__TASK_STARTING &&
        is_running_step(v, old))
        return false;
    if (!is_placed(old->t))
        return true;
    if (status_current_state(next->t) == SWARM__V1__TASK_STATE__TASK_RUNNING)
        return !left_network_keeps(v, old, next);
    if (old->t->desired != SWARM__V1__TASK_STATE__TASK_READY && dependency_is_unmet(v, next))
        return false;
    if (next->t->in_place)
        return !is_placed(next->t) || is_prepared(next->t);
    return !succeed_starts_first(v->svc, old) && is_prepared(next->t);
}

bool succeed_may_return(const struct orch_step *x, const struct svc *s, const struct entry *old)
{
    return slot_node_dead(x, old->t) && status_wanted(old->t) && is_placed(old->t) &&
           !status_ended(old->t) &&
           (!old->clean || local_data_any(x->view, s->msg, view_task_spec(old->vt, NULL)) ||
            replicated_mounts_any(view_task_spec(old->vt, NULL)));
}

/* Return: the time until which a replacement waits for @old, which has been told to stop. A node
 * kills the task after its grace period; a node that fails to must not keep the service down
 * forever. */
static int64_t longest_wait(const struct slot_eval *v, const struct entry *old)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(old->vt, NULL);
    int64_t grace =
        status_longest_stop_ns(view_task_service(old->vt), spec != NULL ? spec->container : NULL);
    int64_t stop_requested_ns =
        old->t->desired != old->vt->t->desired ? v->x->now_ns : (int64_t)old->t->meta->updated_ns;

    return step_later(step_later(stop_requested_ns, grace), ORCH_OLD_TASK_LIMIT_NS);
}

/* Return: true when @e must not start yet because of @old, an earlier task of the slot. */
static bool is_in_the_way(struct slot_eval *v, const struct entry *old, const struct entry *e)
{
    int64_t until;

    if (old->t->meta->key >= e->t->meta->key)
        return false;
    if (succeed_may_return(v->x, v->svc, old))
        return !is_placed(e->t) || e->t->node == old->t->node;
    if (slot_is_over(v->x, old->t))
        return false;
    /* until it is placed, it may still turn out to be in place */
    if (succeed_starts_first(v->svc, old) && !e->t->in_place)
        return status_wanted(old->t) && !is_placed(e->t);
    if (status_wanted(old->t))
        return true; /* @old is told to stop once @e is prepared */
    until = longest_wait(v, old);
    if (until <= v->x->now_ns)
        return false;
    cache_wake_slot(v->x->o, v->slot, until);
    return true;
}

void promote(struct slot_eval *v, struct entry *e)
{
    if (e->t->desired != SWARM__V1__TASK_STATE__TASK_READY || slot_is_delayed(v, e->t) ||
        dependency_holds(v, e))
        return;
    for (uint32_t i = 0; i < v->n; i++) {
        if (is_in_the_way(v, &v->e[i], e))
            return;
    }
    if (!project_files_hold(v, e))
        slot_desire(v->x, e, slot_running(v->svc));
}

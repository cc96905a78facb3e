/* SPDX-License-Identifier: Apache-2.0
 * volume_move.c - stops the tasks whose volumes are about to be moved, have their home elsewhere, or are held
 * (manager/volume).
 *
 * The replacement is created in the same transaction, and the scheduler holds it until the volumes
 * can be used again. It is not a restart: no restart policy, delay or limit applies. */
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/service/orchestrator/step.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/view/predicates.h"
#include "manager/volume/host_name/host_name.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/policy.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/tasks.h"
#include "manager/volume/usage.h"
#include "proto/pb.h"

/* Whether a task may stay on a drained or excluded node also depends on the labels of other services. */
#define RECHECK_NS (5 * SW_NS_PER_S)

void volume_move_watch_drain(struct slot_eval *v)
{
    for (uint32_t i = 0; i < v->n; i++) {
        const struct view_node *node = v->e[i].vt->node;

        if (task_is_live(v->e[i].t) && node != NULL &&
            (node_is_drained(node->n) || !constraint_match(&v->svc->constraints, node->n)) &&
            volume_drain_keeps_task(v->x->view, v->e[i].vt))
            cache_wake_slot(v->x->o, v->slot, step_later(v->x->now_ns, RECHECK_NS));
    }
}

static void stop_with_note(struct slot_eval *v, struct entry *e, const char *note, uint64_t move)
{
    Swarm__V1__Task *t = txn_edit_task(v->x->txn, e->vt);

    if (t->volume == NULL)
        t->volume = pb_new(&swarm__v1__task_volume__descriptor);
    pb_set_string(&t->volume->note, note);
    t->volume->left = false;
    t->volume->stopped_by_move = move;
    t->desired = SWARM__V1__TASK_STATE__TASK_SHUTDOWN;
    e->t = t;
}

/* True if the scheduler wants @t on another node (move.c), but it may still write to a home without data. */
static bool leaves_home(const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };

    if (t->t->move_to != 0 && t->service != NULL && volume_policy_follows(t->service->s->spec))
        local_data_of(v, t, &data);
    for (size_t i = 0; i < data.n; i++) {
        if (volume_copy_of(volume_record(v, data.names[i]),
                           (struct volume_slot){ t->service->o->name, t->t->slot }) != NULL)
            return true;
    }
    return false;
}

/* Return: true if @e was told to stop. */
static bool stop_if_needed(struct slot_eval *v, struct entry *e)
{
    const Swarm__V1__VolumeMove *move = moving_volume_of_task(v->x->view, e->vt);
    SW_CLEANUP(sw_free_ptr) char *note = NULL;

    if (move != NULL && !moving_volume_stops_tasks(move))
        move = NULL;
    if (move != NULL)
        note =
            sw_asprintf("stopped to move volume %s to %s", move->volumes[0], move->target_hostname);
    else
        note = volume_usage_stop_reason(v->x->view, e->vt);
    if (note == NULL)
        note = replicated_task_stop_reason(v->x->view, e->vt);
    if (note == NULL)
        note = host_name_stop_reason(v->x->view, e->vt);
    if (note == NULL && leaves_home(v->x->view, e->vt))
        note = sw_strdup("stopped to run on another node");
    if (note == NULL)
        return false;
    stop_with_note(v, e, note, move != NULL ? move->id : 0);
    return true;
}

void volume_move_withdraw_run(struct slot_eval *v, struct entry *e)
{
    SW_CLEANUP(sw_free_ptr) char *note = NULL;

    if (task_is_live(e->t) && status_state(e->t) < SWARM__V1__TASK_STATE__TASK_STARTING &&
        view_count(v->x->view, VIEW_VOLUME) > 0)
        note = volume_usage_stop_reason(v->x->view, e->vt);
    if (note != NULL)
        stop_with_note(v, e, note, 0);
}

bool volume_move_evaluate(struct slot_eval *v)
{
    struct task_plan plan = { .desired = SWARM__V1__TASK_STATE__TASK_READY, .moved = true };
    struct entry *stopped = NULL;
    bool replaced = false;

    if (moving_volume_at(v->x->view, 0) == NULL && view_count(v->x->view, VIEW_VOLUME) == 0 &&
        !replicated_volumes_exist(v->x->view))
        return false;
    for (uint32_t i = 0; i < v->n; i++) {
        struct entry *e = &v->e[i];

        if (!task_is_live(e->t))
            continue;
        if (!stop_if_needed(v, e))
            replaced = true;
        else if (slot_is_better(e, stopped))
            stopped = e;
    }
    if (stopped == NULL || replaced)
        return false;
    stopped->leaves = true; /* so it keeps its version while a failed update is paused */
    plan.replaces = stopped->vt->o->key;
    plan.spec_version = replicated_task_is_converted(v->x->view, stopped->vt)
                            ? v->msg->spec_version
                            : update_restart_version(v, stopped);
    slot_create_task(v, plan);
    return true;
}

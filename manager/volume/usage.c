/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/usage.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/node/release.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/decide.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
#include "manager/volume/restored.h"
#include "manager/volume/unknown_image.h"
#include "proto/pb.h"

/* For each copy of the volume, so that restarts rewrite a large record less often. */
#define USED_RESOLUTION_NS (60 * SW_NS_PER_S)
#define REPORT_DELAY_NS    (30 * SW_NS_PER_S) /* more than the rate limit of descriptions causes */
#define PATHS_MAX          64
#define SERVICE_CHARS_MAX  201 /* also for "/VOLUME" (bound_volume.h) */

bool volume_usage_add_path(struct volume_batch *b, const char *service, const char *target)
{
    SW_CLEANUP(sw_free_ptr) char *name = local_volume_paths_name(service);
    const Swarm__V1__Volume *known = volume_batch_get(b, name);
    Swarm__V1__Volume *record;

    if (target[0] != '/' || strlen(service) > SERVICE_CHARS_MAX ||
        (known != NULL &&
         (known->n_image_volumes >= PATHS_MAX ||
          volume_names_include(known->image_volumes, known->n_image_volumes, target))))
        return false;
    record = volume_batch_edit(b, name);
    pb_add(&record->n_image_volumes, &record->image_volumes, sw_strdup(target));
    return true;
}

/* A path that the service has left is in use again once an image has that VOLUME. */
static void note_image(struct volume_batch *b, const struct view_task *vt, const Swarm__V1__Task *t)
{
    const Swarm__V1__ServiceSpec *spec = vt->service->s->spec;
    const Swarm__V1__TaskSpec *own = view_task_spec(vt, NULL);
    SW_CLEANUP(sw_free_ptr) char *name = local_volume_paths_name(spec->annotations->name);
    const Swarm__V1__Volume *known = volume_batch_get(b, name);
    SW_CLEANUP(sw_strs_fini) struct sw_strs lacks = { 0 };
    Swarm__V1__Volume *record;

    if (known == NULL || known->n_image_lacks == 0 || own == NULL ||
        strcmp(own->container->image, spec->task->container->image) != 0)
        return;
    for (size_t i = 0; i < known->n_image_lacks; i++) {
        if (!local_volume_is_of_image(t, known->image_lacks[i]))
            sw_strs_add(&lacks, known->image_lacks[i]);
    }
    if (lacks.n == known->n_image_lacks && strcmp(known->image, own->container->image) == 0)
        return;
    record = volume_batch_edit(b, name);
    pb_set_string(&record->image, own->container->image);
    while (record->n_image_lacks > 0)
        sw_free(record->image_lacks[--record->n_image_lacks]);
    for (size_t i = 0; i < lacks.n; i++)
        pb_add(&record->n_image_lacks, &record->image_lacks, sw_strdup(lacks.v[i]));
}

/* ---- from a task to the records -------------------------------------------------------------- */

struct usage { /* of one volume by one task */
    struct volume_batch *batch;
    const struct volume_holders *holders;
    const struct view_task *vt;
    const Swarm__V1__Task *task;
    const char *name;
    unsigned flags;
    bool has_written; /* says its last status */
};

/* True if the task has not started, while another one of its slot may be writing on another node. */
static bool has_started_sibling(const struct usage *u)
{
    if (status_state(u->task) >= SWARM__V1__TASK_STATE__TASK_STARTING)
        return false;
    sw_list_each(l, &u->vt->service->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        if (t->t->slot == u->task->slot && t->node != u->vt->node &&
            !volume_node_is_down(t->node) && !status_ended(t->t) && !unknown_image_holds(t->t) &&
            t->t->desired >= SWARM__V1__TASK_STATE__TASK_RUNNING &&
            status_state(t->t) > status_state(u->task))
            return true;
    }
    return false;
}

/*
 * A task can run where the record has no home for it: the leader did not know of its image's VOLUME, a label kept it
 * from following the volume, or 1.9 placed it. The assignment then counts as the decision. If the slot has a
 * home elsewhere, the task is stopped instead, and what it may have written holds the volume.
 */
static void note_place(const struct usage *u)
{
    const struct view *v = u->batch->view;
    const Swarm__V1__ServiceSpec *spec = u->vt->service->s->spec;
    const struct volume_slot slot = { u->vt->service->o->name, u->task->slot };
    const Swarm__V1__Volume *known = volume_batch_get(u->batch, u->name);
    const Swarm__V1__VolumeClaim *claim = local_volume_claim(u->task, u->name);
    const Swarm__V1__VolumeCopy *home =
        claim != NULL ? volume_home_for(known, spec, slot.number) : volume_copy_of(known, slot);
    const bool is_away = home != NULL && home->node != u->task->node;
    Swarm__V1__Volume *record;
    Swarm__V1__VolumeCopy *here;

    /* A mount without a source has left an empty home. The task's VOLUME has the same name, but an ID that its node chooses. */
    if (claim == NULL && home != NULL && !is_away && (u->flags & LOCAL_OF_SLOT) &&
        !home->has_data && !home->listed && home->id != 0)
        volume_copy_on(volume_batch_edit(u->batch, u->name), u->task->node)->id = 0;
    if (is_away ? claim != NULL || !(u->flags & LOCAL_ORDINARY) || !task_is_live(u->task)
                : volume_copy_of(known, slot) != NULL)
        return;
    if (folder_is_exempt(u->vt->node, u->name) || (claim == NULL && has_started_sibling(u)))
        return;
    record = volume_inventory_open(u->batch, u->holders, u->name);
    here = volume_edit_add_copy(record, view_node(v, u->task->node), u->batch->now_ns);
    if (is_away) {
        if (here->n_users == 0 && !here->has_data) {
            here->has_data = true;
            here->slot = volume_slot_key(spec, slot.number);
        }
        return;
    }
    if (here->n_users == 0) {
        volume_decide_home(u->batch, record, here);
        here->id = here->listed || claim == NULL ? volume_copy_id(here) : claim->id;
        here->slot = volume_slot_key(spec, slot.number);
        here->since_ns = u->task->meta->created_ns;
        if (claim != NULL && claim->token != 0)
            here->token = claim->token;
    }
    volume_edit_bind(NULL, here, slot);
    if (u->flags & LOCAL_ORDINARY) {
        here->has_data = true;
        here->ties_when_written = false;
    }
}

/* A new leader sees the task history again, in which the home may have been replaced or emptied since. */
static void note_run(const struct usage *u)
{
    const Swarm__V1__Volume *known = volume_batch_get(u->batch, u->name);
    const Swarm__V1__Volume *stored = volume_record(u->batch->view, u->name);
    const Swarm__V1__VolumeCopy *home = volume_copy_on(known, u->task->node);
    const Swarm__V1__VolumeClaim *claim = local_volume_claim(u->task, u->name);
    const uint64_t at_ns = u->task->status->applied_ns;
    /* Other code compares the last use with the creation of the service. */
    const uint64_t created_ns = u->vt->service != NULL ? u->vt->service->s->meta->created_ns : 0;
    Swarm__V1__VolumeCopy *edit;

    if (home == NULL || home->n_users == 0)
        return;
    /* A status has the time of the wall clock, which may have been set back. */
    if (status_ended(u->task) && at_ns < home->since_ns &&
        (stored == NULL || u->task->meta->version < stored->meta->version) &&
        (claim == NULL || claim->token != home->token))
        return;
    if ((!u->has_written || home->has_data || known->ties_nothing) &&
        home->used_ns >= SW_MAX(created_ns, 1) &&
        at_ns <= home->used_ns + known->n_copies * (uint64_t)USED_RESOLUTION_NS &&
        u->task->desired != SWARM__V1__TASK_STATE__TASK_REMOVE)
        return;
    edit = volume_copy_on(volume_batch_edit(u->batch, u->name), u->task->node);
    edit->has_data |= u->has_written && !known->ties_nothing;
    edit->used_ns = SW_MAX(edit->used_ns, SW_MAX(at_ns, 1));
}

/* A copy that was moved or restored may vanish before its node has listed it. From now on, the list decides. */
static void note_rejection(const struct usage *u)
{
    const Swarm__V1__VolumeCopy *home =
        volume_copy_on(volume_batch_get(u->batch, u->name), u->task->node);

    if (home != NULL && home->written && !home->listed && !folder_is_name(u->name) &&
        u->task->meta->created_ns > home->since_ns + REPORT_DELAY_NS)
        volume_copy_on(volume_batch_edit(u->batch, u->name), u->task->node)->listed = true;
}

size_t volume_usage_apply(struct volume_batch *b, const struct volume_holders *h,
                          const struct view_task *vt, const Swarm__V1__Task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
    SW_CLEANUP(local_volumes_fini) struct local_volumes written = { 0 };
    const bool has_run =
        local_volume_task_has_run(t) || status_state(t) == SWARM__V1__TASK_STATE__TASK_ORPHANED;
    size_t n_copies = 0;

    if (vt->node == NULL || t->slot > VOLUME_SLOTS_MAX ||
        (unknown_image_holds(t) && !has_run && !status_ended(t)) ||
        (vt->service != NULL && !volume_policy_follows(vt->service->s->spec)))
        return 0;
    if (vt->service != NULL && t->status != NULL && t->status->running_ns != 0)
        note_image(b, vt, t);
    local_data_of(b->view, vt, &volumes);
    local_data_written_by(b->view, vt, t->status, &written);
    for (size_t i = 0; i < volumes.n; i++) {
        const struct usage u = { .batch = b,
                                 .holders = h,
                                 .vt = vt,
                                 .task = t,
                                 .name = volumes.names[i],
                                 .flags = volumes.flags[i],
                                 .has_written = local_volumes_has(&written, volumes.names[i]) };
        const Swarm__V1__NodeVolume *reported = local_volume_on(vt->node, u.name);
        const Swarm__V1__Volume *record;

        /* The status of a short task may be the first that the leader hears of its image's VOLUME. Later on,
         * the absence of a home means that a user has removed the volume. */
        const bool has_just_written =
            u.has_written && t->status != NULL && local_volume_claim(t, u.name) == NULL &&
            b->now_ns < (int64_t)t->status->applied_ns + USED_RESOLUTION_NS;

        if (vt->service != NULL && (u.flags & LOCAL_WRITABLE) &&
            !volume_restored_is_withdrawn(b->view, t) && (reported == NULL || !reported->mounted) &&
            (task_is_live(t) || has_just_written ||
             (!status_ended(t) && local_volume_claim(t, u.name) == NULL &&
              !volume_node_is_down(vt->node))))
            note_place(&u);
        if (t->status != NULL && (has_run || u.has_written))
            note_run(&u);
        else if (status_state(t) == SWARM__V1__TASK_STATE__TASK_REJECTED)
            note_rejection(&u);
        record = volume_batch_get(b, u.name);
        /* So that it is compared with the node, or with a label that has changed. */
        if (record != NULL &&
            (status_ended(t) || ((u.flags & LOCAL_WRITABLE) &&
                                 record->ties_nothing != ((u.flags & LOCAL_NOT_DATA) != 0))))
            (void)volume_batch_edit(b, u.name);
        n_copies += record != NULL ? record->n_copies : 0;
    }
    return n_copies;
}

/* ---- from the records to a task -------------------------------------------------------------- */

char *volume_usage_stop_reason(const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
    const Swarm__V1__ServiceSpec *spec = t->service != NULL ? t->service->s->spec : NULL;

    if (t->node == NULL || spec == NULL || !volume_policy_follows(spec))
        return NULL;
    if (volume_restored_is_withdrawn(v, t->t))
        return sw_strdup("stopped because it had not started when the swarm was restored");
    if (unknown_image_has_volume(t->t))
        return sw_strdup(
            "stopped because its image has a VOLUME, whose data may be on another node");
    local_data_of(v, t, &volumes);
    for (size_t i = 0; i < volumes.n; i++) {
        const char *name = volumes.names[i];
        const Swarm__V1__Volume *record = volume_record(v, name);
        const uint64_t key = volume_slot_key(spec, t->t->slot);
        const Swarm__V1__VolumeCopy *home =
            volume_copy_of(record, (struct volume_slot){ t->service->o->name, t->t->slot });
        const Swarm__V1__NodeVolume *reported;
        const Swarm__V1__VolumeCopy *holder;

        /* A reader may have been placed before the volume had a home. A writer without a claim is about to be bound. */
        if (home == NULL && key == 0 &&
            (!(volumes.flags[i] & LOCAL_WRITABLE) || local_volume_claim(t->t, name) != NULL))
            home = volume_home_for(record, spec, t->t->slot);
        if (home == NULL && key == 0 && !(volumes.flags[i] & LOCAL_WRITABLE) &&
            volume_copy_lacks_data(record, volume_copy_on(record, t->t->node)) &&
            volume_policy_wait_ns(v, spec, record, NULL) == SW_LOST_VOLUME_WAIT)
            return sw_asprintf("stopped because another node has the data of volume %s", name);
        /* If the volume has vanished under a running task, that task may have the last open files. */
        if (home == NULL || (home->node == 0 && home->former_node == t->t->node) ||
            folder_is_exempt(t->node, name))
            continue;
        reported = home->node != t->t->node ? local_volume_on(t->node, name) : NULL;
        if (reported != NULL && reported->mounted) /* it cannot become the home */
            continue;
        if (home->node != t->t->node)
            return sw_asprintf("stopped because another copy of %s %s is now current",
                               folder_noun(name), name);
        if (home->leaving)
            return sw_asprintf("stopped because its tasks must leave %s together with %s %s",
                               home->hostname, folder_noun(name), name);
        holder = volume_home_holder(record, home);
        if (holder != NULL)
            return sw_asprintf("stopped because %s has other data in %s %s", holder->hostname,
                               folder_noun(name), name);
    }
    return NULL;
}

static size_t count_slots(const Swarm__V1__VolumeCopy *copy)
{
    size_t n = 0;

    for (size_t i = 0; i < copy->n_users; i++)
        n += copy->users[i]->n_slots;
    return n;
}

bool volume_usage_may_stop(const Swarm__V1__Volume *before, const Swarm__V1__Volume *after)
{
    for (size_t i = 0; i < after->n_copies; i++) {
        const Swarm__V1__VolumeCopy *is = after->copies[i];
        const Swarm__V1__VolumeCopy *was =
            before != NULL && i < before->n_copies ? before->copies[i] : NULL;

        /* A further home of a spread service stops nothing. */
        if (was == NULL ? after->n_copies > 1 && (is->n_users == 0 || is->slot == 0)
                        : is->node != was->node || count_slots(is) < count_slots(was) ||
                              (is->n_users > 0) != (was->n_users > 0))
            return true;
        if ((is->leaving && (was == NULL || !was->leaving)) ||
            (volume_copy_holds(is) && (was == NULL || !volume_copy_holds(was))))
            return true;
    }
    return before != NULL && after->n_copies < before->n_copies;
}

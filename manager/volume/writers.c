/* SPDX-License-Identifier: Apache-2.0
 * writers.c - see writers.h.
 *
 * A node adds the slot and epoch of each task that has started with write access to the copy's
 * identity. It keeps up to eight, among a service's first 64 slots.
 *
 * - An unbound slot needs the copy of its last run. In a restored cluster it is bound even while
 *   its task is pending. Until a task is placed there, a copy with a later run takes over, and
 *   constraints do not make it leave unless its policy is "new".
 * - In a restored cluster, the next task also goes to that copy if its slot is bound to one with
 *   which no task is known to have run, or with which only other slots have run.
 * - A copy whose writer is bound to another one is diverged, unless a user has chosen a copy
 *   since (chosen_epoch).
 * - A slot without such a copy waits for the nodes that have not reported since the restore, even
 *   if it has been assigned to another one. An unbound one with "wait" also needs a user's request
 *   (restored.h). deploy/docs/reference/volumes.md has the limits. */
#include "manager/volume/writers.h"

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/edit.h"
#include "manager/volume/project.h"
#include "manager/volume/restored.h"
#include "proto/pb_limits.h"

#define FNV_OFFSET 2166136261u
#define FNV_PRIME  16777619u

/* FNV-1a. The result is stored, so the function must not change. */
uint32_t volume_writer_hash(struct volume_slot slot)
{
    uint32_t hash = FNV_OFFSET;

    for (const char *c = slot.service; *c != '\0'; c++)
        hash = (hash ^ (uint8_t)*c) * FNV_PRIME;
    for (unsigned shift = 0; shift < 64; shift += 8)
        hash = (hash ^ (uint8_t)(slot.number >> shift)) * FNV_PRIME;
    return hash != 0 ? hash : 1;
}

const Swarm__V1__VolumeIdentity *volume_writers_identity_on(const struct view *v, const char *name,
                                                            uint64_t node)
{
    const Swarm__V1__NodeVolume *reported = local_volume_on(view_node(v, node), name);

    return reported != NULL ? reported->identity : NULL;
}

uint64_t volume_writer_epoch(const Swarm__V1__Volume *record,
                             const Swarm__V1__VolumeIdentity *identity, uint32_t slot_hash)
{
    uint64_t epoch = 0;

    for (size_t i = 0; identity != NULL && i < identity->n_writers; i++) {
        if (slot_hash == 0 || identity->writers[i]->slot_hash == slot_hash)
            epoch = SW_MAX(epoch, identity->writers[i]->epoch);
    }
    return record != NULL && epoch < record->chosen_epoch ? 0 : epoch;
}

bool volume_writers_have_service(const Swarm__V1__VolumeIdentity *identity, const char *service)
{
    for (struct volume_slot s = { service, 1 }; s.number <= VOLUME_WRITER_SLOT_MAX; s.number++) {
        if (volume_writer_epoch(NULL, identity, volume_writer_hash(s)) != 0)
            return true;
    }
    return false;
}

/* A node replaces only the oldest entry of a full list. */
static bool may_have_dropped(const Swarm__V1__VolumeIdentity *identity, uint64_t epoch)
{
    for (size_t i = 0; i < identity->n_writers; i++) {
        if (identity->writers[i]->epoch < epoch)
            return false;
    }
    return identity->n_writers >= VOLUME_WRITERS_MAX;
}

bool volume_writers_include(const Swarm__V1__VolumeIdentity *identity,
                            const Swarm__V1__VolumeIdentity *part)
{
    for (size_t i = 0; i < part->n_writers; i++) {
        const uint64_t epoch = volume_writer_epoch(NULL, identity, part->writers[i]->slot_hash);

        if (epoch < part->writers[i]->epoch && !may_have_dropped(identity, part->writers[i]->epoch))
            return false;
    }
    return true;
}

static bool is_choice_after(const Swarm__V1__VolumeStamp *stamp, uint64_t epoch)
{
    return stamp != NULL && !stamp->failover && stamp->epoch > epoch;
}

bool volume_writers_is_superseded(const Swarm__V1__Volume *record,
                                  const Swarm__V1__VolumeCopy *bound, uint64_t epoch)
{
    return epoch < record->chosen_epoch || is_choice_after(bound->stamp, epoch) ||
           (bound->identity != NULL && is_choice_after(bound->identity->stamp, epoch));
}

static uint64_t reported_lineage(const Swarm__V1__VolumeCopy *copy)
{
    return copy->stamp == NULL && copy->identity != NULL && copy->identity->stamp != NULL
               ? copy->identity->stamp->lineage
               : volume_copy_lineage(copy);
}

/* True if a user has given up the run with @epoch on @other. A choice that only a stamp shows has replaced the copies of
 * one lineage. Replicas on other copies have continued with their earlier epochs. */
static bool was_given_up(const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *bound,
                         const Swarm__V1__VolumeCopy *other, uint64_t epoch)
{
    return volume_writers_is_superseded(record, bound, epoch) &&
           (epoch < record->chosen_epoch || reported_lineage(bound) == reported_lineage(other));
}

void volume_writers_bind(Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *copy,
                         struct volume_slot slot, int64_t now_ns)
{
    volume_edit_bind(volume_copy_of(record, slot), copy, slot);
    volume_edit_new_epoch(record, copy, now_ns);
    copy->has_data = true;
}

bool volume_writers_is_tentative(const struct view *v, const Swarm__V1__VolumeCopy *bound,
                                 struct volume_slot slot)
{
    return view_cluster(v)->restored_ns != 0 && bound->used_ns == 0 &&
           volume_writer_epoch(NULL, bound->identity, volume_writer_hash(slot)) != 0;
}

/* Return: the copy with the last run of the slot with @hash, which may be @bound. */
static Swarm__V1__VolumeCopy *last_written(const Swarm__V1__Volume *record,
                                           Swarm__V1__VolumeCopy *bound, uint32_t hash)
{
    Swarm__V1__VolumeCopy *last = bound;

    for (size_t i = 0; i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *copy = record->copies[i];
        const uint64_t epoch = volume_writer_epoch(record, copy->identity, hash);

        if (copy->node != 0 && !copy->outdated &&
            epoch > volume_writer_epoch(NULL, last->identity, hash))
            last = copy;
    }
    return last;
}

/* True if the statuses of the tasks show that slot @number of @s has not run with @copy, which is on a node. */
static bool has_never_started(const struct view *v, const Swarm__V1__VolumeCopy *copy,
                              const struct view_service *s, uint64_t number)
{
    const struct view_node *node = view_node(v, copy->node);
    const uint64_t restored_ns = view_cluster(v)->restored_ns;
    /* Without a task of the slot, it is enough that a connected node has reported no run at all. */
    bool is_shown = copy->used_ns <= restored_ns && node_is_ready(node->n) &&
                    node->n->status->restored_ns == restored_ns;

    sw_list_each(l, &node->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_node)->t;

        if (t->service != s->o->key || t->slot != number)
            continue;
        if (!status_ended(t) || status_state(t) == SWARM__V1__TASK_STATE__TASK_ORPHANED ||
            local_volume_task_has_run(t))
            return false;
        is_shown = true;
    }
    return is_shown;
}

/* A copy that a release before 1.7 has written lists no writers, also after it is moved. */
static bool may_lack_writers(const struct view *v, const Swarm__V1__VolumeCopy *copy)
{
    const uint64_t restored_ns = view_cluster(v)->restored_ns;

    return copy->identity->n_writers == 0 &&
           (copy->since_ns < restored_ns ||
            (copy->used_ns > restored_ns && copy->identity->move != 0));
}

bool volume_writers_is_only_assigned(const struct view *v, const Swarm__V1__Volume *record,
                                     const Swarm__V1__VolumeCopy *bound, struct volume_slot slot)
{
    const Swarm__V1__VolumeIdentity *identity = bound->identity;
    const struct view_service *s;

    /* The task history is pruned and writers are reported late, so both must show that it has not run. A full
     * list may have dropped the slot. */
    if (view_cluster(v)->restored_ns == 0 || !bound->has_data ||
        view_node(v, bound->node) == NULL || identity == NULL ||
        identity->n_writers >= VOLUME_WRITERS_MAX || may_lack_writers(v, bound) ||
        volume_writer_epoch(NULL, identity, volume_writer_hash(slot)) != 0)
        return false;
    if (identity->requested || identity->imported_ns != 0 || volume_restored_is_unused(v, bound))
        return false;
    s = view_as_service(view_by_name(v, VIEW_SERVICE, slot.service));
    /* It may have run under a former name, and the services of a project stay together. */
    return s != NULL && s->s->n_renamed_from == 0 && !volume_record_is_of_project(v, record) &&
           !local_volume_is_follower(s->s->spec, record->name) &&
           has_never_started(v, bound, s, slot.number);
}

/* True if @slot was only assigned to @bound before a node reported a run that a restore has lost. If that copy has
 * replaced @bound, recognize.c handles it. */
static bool belongs_to_lost_run(const struct view *v, const Swarm__V1__Volume *record,
                                Swarm__V1__VolumeCopy *bound, struct volume_slot slot)
{
    const uint32_t hash = volume_writer_hash(slot);
    const Swarm__V1__VolumeCopy *own = last_written(record, bound, hash);

    return own != bound && own->used_ns == 0 &&
           (own->identity->stamp == NULL ||
            own->identity->stamp->lineage != volume_copy_lineage(bound)) &&
           !was_given_up(record, bound, own, volume_writer_epoch(NULL, own->identity, hash)) &&
           volume_writers_is_only_assigned(v, record, bound, slot);
}

/* Nothing diverges, so readers and jobs must be taken along if nobody has written to @bound. */
static void return_to_lost_run(const struct view *v, Swarm__V1__Volume *record,
                               Swarm__V1__VolumeCopy *bound, struct volume_slot slot,
                               int64_t now_ns)
{
    Swarm__V1__VolumeCopy *own = last_written(record, bound, volume_writer_hash(slot));

    volume_writers_bind(record, own, slot, now_ns);
    if (bound->identity->n_writers > 0 || volume_copy_has_writer(v, record, bound))
        return;
    for (size_t i = bound->n_users; i-- > 0;) {
        const struct view_service *s = volume_user_service(v, record, bound->users[i]);

        if (s != NULL && local_volume_is_follower(s->s->spec, record->name))
            volume_edit_bind_user(bound, i, own);
    }
}

/* True if @copy has come from a later move than @other. After a restore, its source may have been a stale copy. */
static bool may_be_stale(const struct view *v, const Swarm__V1__VolumeCopy *copy,
                         const Swarm__V1__VolumeCopy *other)
{
    if (copy->identity != NULL && copy->identity->move == other->identity->move)
        return false; /* last_move may be a move from @copy that was undone */
    return view_cluster(v)->restored_ns != 0 && volume_copy_id(copy) == volume_copy_id(other) &&
           other->n_users + other->n_departed == 0 && copy->last_move > other->identity->move;
}

/* Entries with one ID come from a move, a rejoin or a cloned machine, which recognize.c handles. */
static bool is_recorded(const Swarm__V1__Volume *record, uint64_t id, struct volume_slot slot)
{
    for (size_t i = 0; i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (volume_copy_id(copy) == id &&
            (volume_users_have(copy->users, copy->n_users, slot) ||
             volume_users_have(copy->departed, copy->n_departed, slot)))
            return true;
    }
    return false;
}

/* True if usage.c decides whether @slot has left @other: it is a job that follows a service, or the
 * status of its task there is still to come. */
static bool is_decided_by_tasks(const struct view *v, const Swarm__V1__Volume *record,
                                const Swarm__V1__VolumeCopy *other, struct volume_slot slot)
{
    const struct view_object *o = view_by_name(v, VIEW_SERVICE, slot.service);
    const struct view_node *node = view_node(v, other->node);

    if (o == NULL ||
        (local_volume_is_follower(view_as_service(o)->s->spec, record->name) &&
         volume_copy_has_replicas(v, record, volume_copy_of(record, slot), slot.service)))
        return true;
    return !volume_node_is_down(node) &&
           volume_node_has_slot(node, &(Swarm__V1__Task){ .service = o->key, .slot = slot.number });
}

/* Return: false if the slot was bound to another copy, which invalidates @slot and the users of @bound. */
static bool reconcile_slot(const struct view *v, Swarm__V1__Volume *record,
                           Swarm__V1__VolumeCopy *bound, struct volume_slot slot, int64_t now_ns)
{
    const uint32_t hash = volume_writer_hash(slot);

    if (view_cluster(v)->restored_ns != 0 && belongs_to_lost_run(v, record, bound, slot)) {
        return_to_lost_run(v, record, bound, slot, now_ns);
        return false;
    }
    /* A slot leaves a chosen copy only by a failover, which must be recorded as a divergence. */
    if (volume_writers_is_tentative(v, bound, slot) && !volume_copy_is_chosen(record, bound) &&
        last_written(record, bound, hash) != bound &&
        !local_volume_is_in_use(view_node(v, bound->node), record->name)) {
        volume_writers_bind(record, last_written(record, bound, hash), slot, now_ns);
        return false;
    }
    if (volume_writer_epoch(NULL, bound->identity, hash) != 0) {
        bound->has_data = true;
        bound->unwritten = false;
    }
    for (size_t i = 0; bound->has_data && i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *other = record->copies[i];
        const uint64_t epoch = volume_writer_epoch(record, other->identity, hash);

        if (epoch == 0 || other == bound || other->loss > VOLUME_LOSS(NODE_REMOVED) ||
            (other->outdated && epoch <= other->epoch) ||
            was_given_up(record, bound, other, epoch) ||
            (is_recorded(record, volume_copy_id(other), slot) && !may_be_stale(v, bound, other)) ||
            is_decided_by_tasks(v, record, other, slot))
            continue;
        /* Both have the same last run. The slot's next run will overwrite that evidence. */
        if (may_be_stale(v, bound, other) &&
            epoch == volume_writer_epoch(NULL, bound->identity, hash)) {
            other->outdated = true;
            other->epoch = SW_MAX(other->epoch, epoch);
            continue;
        }
        other->has_data = true;
        volume_edit_depart(other, slot, now_ns);
    }
    return true;
}

/* @hashes: those of all writers. Return: false if @bound has lost a slot, and must be examined again. */
static bool reconcile_users(const struct view *v, Swarm__V1__Volume *record,
                            Swarm__V1__VolumeCopy *bound, const struct sw_map *hashes,
                            int64_t now_ns)
{
    for (size_t i = 0; i < bound->n_users; i++) {
        const Swarm__V1__VolumeUser *user = bound->users[i];

        for (size_t k = 0; k < user->n_slots && k <= VOLUME_WRITER_SLOT_MAX; k++) {
            const struct volume_slot slot = { user->service, user->slots[k] };

            if (sw_map_get(hashes, volume_writer_hash(slot)) != NULL &&
                volume_copy_of(record, slot) == bound &&
                !reconcile_slot(v, record, bound, slot, now_ns))
                return false;
        }
    }
    return true;
}

void volume_writers_reconcile(const struct view *v, Swarm__V1__Volume *record, int64_t now_ns)
{
    SW_CLEANUP(sw_map_fini) struct sw_map hashes = { 0 };

    for (size_t i = 0; i < record->n_copies; i++) {
        const Swarm__V1__VolumeIdentity *identity = record->copies[i]->identity;

        for (size_t k = 0; identity != NULL && k < identity->n_writers; k++)
            sw_map_set(&hashes, identity->writers[k]->slot_hash, record);
    }
    for (size_t i = 0; hashes.len > 0 && i < record->n_copies; i++) {
        while (!reconcile_users(v, record, record->copies[i], &hashes, now_ns))
            continue;
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/restored.h"

#include <string.h>

#include "common/base/time.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/batch.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/placement.h"
#include "manager/volume/policy.h"
#include "manager/volume/project.h"
#include "manager/volume/recognize.h"
#include "manager/volume/record.h"
#include "manager/volume/writers.h"
#include "proto/pb.h"

/* Machines that joined after the backup must be joined again by hand, which can take days. */
#define REJOIN_NS (SW_NS_PER_S * 86400 * 7)

/* The copy was last used before the cluster existed. The margin exceeds the resolution of used_ns, so
 * that the first task changes it. */
static uint64_t before_cluster_ns(const struct view *v)
{
    return view_cluster(v)->meta->created_ns - 86400 * SW_NS_PER_S;
}

bool volume_restored_is_unused(const struct view *v, const Swarm__V1__VolumeCopy *copy)
{
    return copy != NULL && copy->used_ns == before_cluster_ns(v);
}

void volume_restored_add_user(Swarm__V1__VolumeCopy *copy, struct volume_slot slot)
{
    if (!volume_users_have(copy->users, copy->n_users, slot))
        volume_edit_bind(NULL, copy, slot);
}

static Swarm__V1__Volume *edit_record(struct volume_batch *b,
                                      const Swarm__V1__RestoreVolume *volume)
{
    char name[FOLDER_NAME_BYTES];

    return volume_batch_edit(b, volume->mount != NULL ? folder_name(volume->mount->host_path, name)
                                                      : volume->name);
}

static void bind(struct volume_batch *b, const Swarm__V1__RestoreVolume *volume)
{
    const Swarm__V1__VolumeCopy *former = volume->copy;
    Swarm__V1__Volume *record = edit_record(b, volume);
    Swarm__V1__VolumeCopy *copy =
        volume_edit_add_copy(record, view_node(b->view, volume->target), b->now_ns);

    copy->has_data = true;
    copy->outdated = former->outdated;
    copy->used_ns = before_cluster_ns(b->view);
    for (size_t i = 0; i < former->n_users; i++) {
        for (size_t k = 0; k < former->users[i]->n_slots; k++) {
            const struct volume_slot slot = { former->users[i]->service,
                                              former->users[i]->slots[k] };

            if (volume_copy_of(record, slot) != copy)
                volume_edit_bind(volume_copy_of(record, slot), copy, slot);
        }
    }
    for (size_t i = 0; i < former->n_departed; i++) {
        for (size_t k = 0; k < former->departed[i]->n_slots; k++)
            volume_edit_depart(
                copy,
                (struct volume_slot){ former->departed[i]->service, former->departed[i]->slots[k] },
                b->now_ns);
    }
}

static bool is_saved(const Swarm__V1__RestoreVolume *volume)
{
    return volume->state == SWARM__V1__RESTORE_VOLUME__STATE__SAVED;
}

static bool is_missing(const Swarm__V1__RestoreVolume *volume)
{
    return volume->state == SWARM__V1__RESTORE_VOLUME__STATE__MISSING;
}

/* True if other slots get the name of volume number @i on its machine. */
static bool name_is_taken(const Swarm__V1__Restore *r, size_t i)
{
    const Swarm__V1__RestoreVolume *volume = r->volumes[i];

    for (size_t k = 0; is_missing(volume) && k < r->n_volumes; k++) {
        const Swarm__V1__RestoreVolume *other = r->volumes[k];

        if (other->target == volume->target && other->copy->n_users > 0 &&
            (is_saved(other) || (is_missing(other) && k < i)) &&
            strcmp(other->name, volume->name) == 0)
            return true;
    }
    return volume->displaced;
}

static bool may_share(const Swarm__V1__ServiceSpec *spec, const char *name)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (strcmp(c->mounts[i]->source, name) == 0 &&
            folder_mount_use(spec->annotations, c->mounts[i]) == SW_MOUNT_SHARED)
            return true;
    }
    return local_volume_is_follower(spec, name);
}

static Swarm__V1__VolumeCopy *add_lost_copy(const struct volume_batch *b, Swarm__V1__Volume *record,
                                            const char *hostname)
{
    Swarm__V1__VolumeCopy *copy = pb_new(&swarm__v1__volume_copy__descriptor);

    pb_set_string(&copy->hostname, hostname);
    copy->loss = VOLUME_LOSS(NODE_REMOVED);
    copy->has_data = true;
    copy->since_ns = (uint64_t)b->now_ns;
    copy->used_ns = before_cluster_ns(b->view);
    pb_add(&record->n_copies, &record->copies, copy);
    return copy;
}

/* Without a binding, these slots would write to the other copy as soon as their hold is released. */
static void bind_to_lost_copy(struct volume_batch *b, const Swarm__V1__RestoreVolume *volume)
{
    Swarm__V1__Volume *record = edit_record(b, volume);
    Swarm__V1__VolumeCopy *copy = NULL;

    for (size_t i = 0; i < volume->copy->n_users; i++) {
        const Swarm__V1__VolumeUser *user = volume->copy->users[i];
        const struct view_service *s = volume_user_service(b->view, record, user);

        for (size_t k = 0; s != NULL && !may_share(s->s->spec, record->name) && k < user->n_slots;
             k++) {
            const struct volume_slot slot = { user->service, user->slots[k] };

            if (copy == NULL)
                copy = add_lost_copy(b, record, volume->hostname);
            if (volume_copy_of(record, slot) != copy)
                volume_edit_bind(volume_copy_of(record, slot), copy, slot);
        }
    }
}

void volume_restored_bind(const struct view *v, const Swarm__V1__Restore *r, int64_t now_ns,
                          struct txn *x)
{
    struct volume_batch b = { .view = v, .now_ns = now_ns };

    for (size_t i = 0; i < r->n_volumes; i++) {
        const Swarm__V1__RestoreVolume *volume = r->volumes[i];
        const Swarm__V1__VolumeCopy *copy = volume->copy;

        if (volume->mount != NULL && !volume->mount->followed)
            continue;
        if (copy->n_users > 0 && !copy->no_data && name_is_taken(r, i))
            bind_to_lost_copy(&b, volume);
        else if (is_saved(volume) && !volume->displaced &&
                 (copy->n_users + copy->n_departed > 0 || copy->outdated))
            bind(&b, volume);
    }
    volume_batch_write(&b, x, false);
}

static bool waits(const struct view *v, const struct view_task *t)
{
    return t->service != NULL &&
           volume_policy_wait_ns(v, t->service->s->spec, NULL, NULL) == SW_LOST_VOLUME_WAIT;
}

bool volume_restored_needs_request(const struct view *v, const struct view_task *t)
{
    uint64_t restored_ns = view_cluster(v)->restored_ns;

    return restored_ns != 0 && t->t->meta->created_ns < restored_ns + REJOIN_NS && waits(v, t);
}

void volume_restored_require_volumes(const struct view *v, struct txn *x)
{
    sw_list_each(l, view_list(v, VIEW_TASK))
    {
        const struct view_task *t = view_as_task(sw_list_entry(l, struct view_object, link));
        const Swarm__V1__TaskVolume *placed = t->t->volume;

        if (placed == NULL || status_state(t->t) >= SWARM__V1__TASK_STATE__TASK_RUNNING)
            continue;
        for (size_t i = 0; i < placed->n_claims; i++) {
            Swarm__V1__TaskVolume *edit;

            if (placed->claims[i]->must_exist || folder_is_name(placed->claims[i]->name))
                continue;
            edit = txn_edit_task(x, t)->volume;
            edit->claims[i]->must_exist = waits(v, t);
            if (edit->expected[0] == '\0') /* the volumes of a task move together */
                pb_set_string(&edit->expected, placed->claims[i]->name);
        }
    }
}

/* ---- the placement of a task ----------------------------------------------------------------- */

static struct volume_slot slot_of(const struct volume_question *q)
{
    return (struct volume_slot){ q->task->service->o->name, q->task->t->slot };
}

bool volume_restored_has_unbound_writer(const struct volume_question *q,
                                        const struct volume_need *n)
{
    return view_cluster(q->view)->restored_ns != 0 &&
           local_volume_is_read_only(q->task->service->s->spec, n->name) &&
           (n->copy == NULL || n->copy->n_users + n->copy->n_departed == (n->is_bound ? 1 : 0)) &&
           volume_writer_epoch(NULL, volume_writers_identity_on(q->view, n->name, n->node), 0) != 0;
}

bool volume_restored_was_found(const struct volume_question *q, const Swarm__V1__VolumeCopy *copy)
{
    const struct view *v = q->view;

    if (!volume_recognize_predates_restore(v, copy) ||
        copy->epoch < view_cluster(v)->restored_ns / SW_NS_PER_MS)
        return false;
    sw_list_each(l, &view_node(v, copy->node)->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

        if (t->service == q->task->service &&
            t->t->meta->created_ns >= view_cluster(v)->restored_ns)
            return false;
    }
    return true;
}

bool volume_restored_has_lost_run(const struct volume_question *q, const struct volume_need *n)
{
    uint64_t restored_ns = view_cluster(q->view)->restored_ns;
    uint64_t epoch =
        volume_writer_epoch(NULL, volume_writers_identity_on(q->view, n->name, n->node),
                            volume_writer_hash(slot_of(q)));

    return n->was_written && restored_ns != 0 && epoch <= restored_ns / SW_NS_PER_MS;
}

bool volume_restored_has_run_elsewhere(const struct volume_question *q, const struct volume_need *n,
                                       const Swarm__V1__VolumeCopy *bound)
{
    if (view_cluster(q->view)->restored_ns == 0 ||
        local_volume_is_follower(q->task->service->s->spec, n->name))
        return false;
    for (size_t i = 0; i < n->record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = n->record->copies[i];

        if (copy != bound && copy->node != 0 && !copy->outdated && !copy->no_data &&
            volume_writer_epoch(n->record, copy->identity, volume_writer_hash(slot_of(q))) != 0)
            return true;
    }
    return false;
}

/* True if the last "volume use" chose not the wanted copy but another one, as for another replica. */
static bool was_another_chosen(const struct volume_need *n)
{
    for (size_t i = 0; i < n->record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = n->record->copies[i];

        if (copy != n->copy && volume_copy_is_chosen(n->record, copy))
            return true;
    }
    return false;
}

/* True if the copy that an unbound slot wants is right, whatever other nodes may report after a restore. */
static bool is_confirmed(const struct volume_tracker *t, const struct volume_question *q,
                         const struct volume_need *n)
{
    const Swarm__V1__VolumeIdentity *identity =
        volume_writers_identity_on(q->view, n->name, n->node);
    uint64_t restored_ns = view_cluster(q->view)->restored_ns;

    if (n->was_written)
        return true;
    if (n->hostname == NULL) /* also after "volume use", which was then meant for another replica */
        return false;
    if (n->record != NULL && n->record->chosen_epoch > restored_ns / SW_NS_PER_MS &&
        !was_another_chosen(n))
        return true;
    if (n->copy != NULL && n->copy->n_users > 0 &&
        ((n->copy->has_data && n->copy->since_ns < restored_ns) ||
         local_volume_is_follower(q->task->service->s->spec, n->name)))
        return true;
    /* If another replica has used it, the user did not create it for this one. */
    return identity != NULL &&
           (sw_map_get(&t->requested, identity->id) != NULL ||
            identity->imported_ns > restored_ns) &&
           !volume_writers_have_service(identity, slot_of(q).service);
}

/* True if a further replica can only share the copy of another one, so that no volume would be created. */
static bool can_only_share(const struct volume_question *q, const struct volume_need *n)
{
    bool found = false;

    if (n->hostname != NULL)
        return false;
    sw_list_each(l, view_list(q->view, VIEW_NODE))
    {
        const uint64_t node = sw_list_entry(l, struct view_object, link)->key;
        const Swarm__V1__VolumeCopy *copy = volume_copy_on(n->record, node);

        if (volume_question_fit(q, node).refusal != NULL)
            continue;
        if (copy == NULL || copy->n_users == 0)
            return false;
        found = true;
    }
    return found;
}

bool volume_restored_awaits_report(const struct volume_tracker *t, const struct volume_question *q,
                                   const struct volume_need *n, bool is_required,
                                   struct volume_need *out)
{
    const struct view *v = q->view;
    const Swarm__V1__ServiceSpec *spec = q->task->service->s->spec;
    const struct view_node *node = view_node(v, t->unreported.node);
    int64_t wait_ns = volume_policy_wait_ns(v, spec, NULL, NULL);

    /* Nodes create and delete project volumes all the time, so no request is needed for one. */
    if (node == NULL && volume_is_of_project(spec->task, n->name))
        return false;
    if ((node == NULL && !volume_restored_needs_request(v, q->task)) || wait_ns == 0 ||
        is_confirmed(t, q, n) || (node == NULL && !is_required && can_only_share(q, n)))
        return false;
    *out = (struct volume_need){
        .name = n->name,
        .record = n->record,
        .hostname =
            node != NULL ? view_node_name(node) : volume_unreported_manager(&t->unreported, v),
        .is_unreported = true,
        .verdict = VOLUME_WAIT,
        .why = node != NULL ? "has not connected since the restore"
                            : "has not rejoined since the restore",
        .wait_ns = wait_ns,
        .advice = n->hostname != NULL ? "to start with another copy, run \"swarm volume use\""
                                      : "to start empty, run \"swarm volume create\" on a node",
    };
    return true;
}

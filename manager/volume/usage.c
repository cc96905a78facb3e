/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/usage.h"

#include <assert.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/task_status.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
#include "manager/volume/project.h"
#include "manager/volume/rename.h"
#include "manager/volume/writers.h"
#include "proto/pb.h"

/* For each copy of the volume, so that restarts rewrite a large record less often. */
#define USED_RESOLUTION_NS  (60 * SW_NS_PER_S)
#define SMALL_RECORD_COPIES 16
#define TASKS_SEARCHED_MAX  256

struct usage { /* of one volume by one task */
    const struct view *view;
    const struct txn *txn; /* or NULL */
    int64_t now_ns;
    const struct view_service *service;
    const struct view_node *node; /* NULL if it was removed just after the task had run */
    const Swarm__V1__Task *task;
    struct volume_slot slot;
    bool read_only;
    bool of_project;
    bool is_replaced;             /* the next task of the slot is about to be placed */
    bool is_preferred;            /* a folder that is not awaited */
    Swarm__V1__VolumeClaim claim; /* borrows from the task */
    Swarm__V1__Volume *record;
    Swarm__V1__VolumeCopy *bound; /* the slot's current copy, or NULL */
    Swarm__V1__VolumeCopy *here;  /* the copy on the task's node, or NULL */
};

/* A task has no claims if an earlier leader placed it, or if it did not follow this volume then. The result has
 * no name in that case. */
static Swarm__V1__VolumeClaim claim_of(const Swarm__V1__Task *t, const char *name)
{
    Swarm__V1__VolumeClaim implied = SWARM__V1__VOLUME_CLAIM__INIT;

    for (size_t i = 0; t->volume != NULL && i < t->volume->n_claims; i++) {
        if (strcmp(t->volume->claims[i]->name, name) == 0)
            return *t->volume->claims[i];
    }
    implied.epoch = t->meta->created_ns / SW_NS_PER_MS + 1;
    implied.left =
        t->volume != NULL && t->volume->left && t->volume->n_claims == 0 && !folder_is_name(name);
    return implied;
}

static bool is_overruled(uint64_t epoch, const Swarm__V1__VolumeCopy *bound,
                         const Swarm__V1__VolumeCopy *here)
{
    if (bound != NULL)
        return bound != here && epoch <= bound->epoch;
    return here != NULL && here->outdated && epoch <= here->epoch;
}

bool volume_usage_is_overruled(const struct view *v, const struct view_task *t,
                               const Swarm__V1__Volume **record)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

    if (t->node == NULL || t->service == NULL ||
        !local_data_any(t->service->s, view_task_spec(t, NULL)) ||
        !volume_policy_follows(t->service->s->spec))
        return false;
    local_data_of(t, &volumes);
    for (size_t i = 0; i < volumes.n + volumes.n_preferred; i++) {
        const Swarm__V1__VolumeCopy *bound;

        *record = volume_record(v, volumes.names[i]);
        bound = volume_copy_of(*record, (struct volume_slot){ t->service->o->name, t->t->slot });
        /* If the volume has vanished under a running task, that task may have the last open files. */
        if (bound != NULL && bound->former_node == t->t->node)
            continue;
        /* Only a user's choice stops a task for the sake of a preferred folder. */
        if (i >= volumes.n && (bound == NULL || bound->epoch != (*record)->chosen_epoch))
            continue;
        if (is_overruled(claim_of(t->t, volumes.names[i]).epoch, bound,
                         volume_copy_on(*record, t->t->node)))
            return true;
    }
    return false;
}

uint64_t volume_usage_failed_node(const struct view *v, const struct view_task *t)
{
    const Swarm__V1__TaskVolume *placed = t->t->volume;

    /* The reason is stored only in the note, which is about the first volume that was left. */
    if (placed == NULL || !placed->left || t->service == NULL || local_volume_task_has_run(t->t) ||
        strstr(placed->note, ", which is down") == NULL)
        return 0;
    for (size_t i = 0; i < placed->n_claims; i++) {
        const char *name = placed->claims[i]->name;
        const Swarm__V1__VolumeCopy *bound;

        if (!placed->claims[i]->left)
            continue;
        bound = volume_copy_of(volume_record(v, name),
                               (struct volume_slot){ t->service->o->name, t->t->slot });
        /* A slot whose copy has no data may have wanted another one, whose node is still down. */
        if (bound == NULL || (bound->no_data && !folder_is_name(name)) ||
            (!bound->has_data && view_cluster(v)->restored_ns != 0))
            return 0;
        return bound->node != t->t->node ? bound->node : 0;
    }
    return 0;
}

bool volume_usage_may_overrule(const Swarm__V1__Volume *before, const Swarm__V1__Volume *after,
                               size_t i)
{
    const Swarm__V1__VolumeCopy *was = before->copies[i];
    const Swarm__V1__VolumeCopy *is = i < after->n_copies ? after->copies[i] : NULL;

    if (is == NULL || is->node != was->node || is->outdated != was->outdated)
        return true;
    if (was->n_users == 0) /* a task may be on its way there */
        return before->epoch != after->epoch;
    for (size_t k = 0; k < was->n_users; k++) {
        const Swarm__V1__VolumeUser *user = was->users[k];

        for (size_t n = 0; n < user->n_slots; n++) {
            if (!volume_users_have(is->users, is->n_users,
                                   (struct volume_slot){ user->service, user->slots[n] }))
                return true;
        }
    }
    return false;
}

/* The copy that a task was placed without. */
static Swarm__V1__VolumeCopy *left_copy(const struct usage *u)
{
    Swarm__V1__VolumeCopy *found = u->bound;

    for (size_t i = 0; u->bound == NULL && i < u->record->n_copies; i++) {
        Swarm__V1__VolumeCopy *copy = u->record->copies[i];

        if (copy != u->here && !copy->outdated &&
            volume_writer_epoch(u->record, copy->identity, volume_writer_hash(u->slot)) != 0)
            return copy;
        if (copy != u->here && !copy->outdated &&
            (found == NULL || (found->n_users == 0 && copy->n_users > 0)))
            found = copy;
    }
    return found;
}

enum user_rank { RANK_JOB, RANK_READER, RANK_WRITER };

/* Return: that of the most important replicas that use @copy. */
static enum user_rank rank_of(const struct view *v, const Swarm__V1__Volume *record,
                              const Swarm__V1__VolumeCopy *copy)
{
    if (volume_copy_has_writer(v, record, copy))
        return RANK_WRITER;
    return volume_copy_has_replicas(v, record, copy, "") ? RANK_READER : RANK_JOB;
}

static void rebind_from(const struct view *v, const Swarm__V1__Volume *record,
                        Swarm__V1__VolumeCopy *from, Swarm__V1__VolumeCopy *to, bool to_writer)
{
    const bool is_placeholder = to_writer && volume_copy_is_placeholder(v, record, from);

    for (size_t i = from->n_users; i-- > 0;) {
        const struct view_service *s = volume_user_service(v, record, from->users[i]);
        bool follows = from->n_departed > 0;
        const char *label;

        if (s == NULL || !local_volume_is_follower(s->s->spec, record->name))
            continue;
        label = view_label(s->s->spec->annotations, SW_LABEL_LOST_VOLUME);
        if (is_placeholder) /* further replicas keep such a copy, so that they stay spread */
            follows = mode_is_replicated_job(s->s->spec) ||
                      (from->users[i]->slots[0] == 1 &&
                       volume_users_find(to->users, to->n_users, s->o->name) == NULL);
        else if (label != NULL && sw_lost_volume_ns(label) == SW_LOST_VOLUME_WAIT)
            follows = false;
        else if (mode_is_replicated_job(s->s->spec) && view_cluster(v)->restored_ns != 0 &&
                 !folder_is_name(record->name))
            follows |= to_writer &&
                       record->chosen_epoch < from->epoch; /* the departure may have been lost */
        if (follows)
            volume_edit_bind_user(from, i, to);
    }
    if (is_placeholder && from->n_users == 0) {
        from->outdated = true;
        from->has_data = false;
        from->epoch = to->epoch;
    }
}

/* True if a task on @node (may be NULL) that has not ended would be listed as a writer of the volume @name. */
static bool has_unended_writer(const struct view_node *node, const char *name)
{
    if (node == NULL)
        return false;
    sw_list_each(l, &node->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_node)->t;

        if (!status_ended(t) && claim_of(t, name).slot_hash != 0)
            return true;
    }
    return false;
}

/* A writer whose runs a restore has lost is bound only when it gets a task, and it may have no replicas. Until then,
 * jobs leave a copy that nobody has written to, supplied or chosen for the copy with the last run. */
static void rebind_to_lost_run(const struct view *v, Swarm__V1__Volume *record, int64_t now_ns)
{
    Swarm__V1__VolumeCopy *to = NULL;
    uint64_t last = 0;

    for (size_t i = 0; i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *copy = record->copies[i];
        const uint64_t epoch = volume_writer_epoch(record, copy->identity, 0);

        if (epoch > last && copy->node != 0 && !copy->outdated && !copy->no_data) {
            to = copy;
            last = epoch;
        }
    }
    /* The run is not lost if the status of its task is still to come. */
    if (to == NULL || to->n_users > 0 || to->used_ns != 0 ||
        has_unended_writer(view_node(v, to->node), record->name))
        return;
    for (size_t i = 0; i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *from = record->copies[i];
        const Swarm__V1__VolumeIdentity *identity = from->identity;

        if (identity == NULL || identity->requested || identity->imported_ns != 0 ||
            from->stamp != NULL || volume_writers_is_superseded(record, from, last))
            continue;
        /* Nodes report in any order, so the jobs may have been bound to an earlier run. */
        if (identity->n_writers == 0 ||
            (to->n_departed == 0 && volume_writer_epoch(NULL, identity, 0) < last &&
             volume_writers_include(to->identity, identity)))
            rebind_from(v, record, from, to, true);
    }
    if (to->n_users > 0) {
        to->has_data = true;
        volume_edit_new_epoch(record, to, now_ns);
    }
}

void volume_usage_rebind_followers(const struct view *v, Swarm__V1__Volume *record, int64_t now_ns)
{
    Swarm__V1__VolumeCopy *to = NULL;
    enum user_rank best = RANK_READER;

    for (size_t i = 0; record->n_copies > 1 && i < record->n_copies; i++) {
        enum user_rank rank = rank_of(v, record, record->copies[i]);

        if (rank > best || (rank == best && (to == NULL || record->copies[i]->epoch > to->epoch))) {
            to = record->copies[i];
            assert(to != NULL);
            best = rank;
        }
    }
    if (to == NULL && view_cluster(v)->restored_ns != 0)
        rebind_to_lost_run(v, record, now_ns);
    /* A follower with a later epoch has left that copy because it cannot run there. */
    for (size_t i = 0; to != NULL && i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *from = record->copies[i];

        if (from->epoch < to->epoch && rank_of(v, record, from) < best)
            rebind_from(v, record, from, to, best == RANK_WRITER);
    }
}

static bool is_created_for_reader(const struct usage *u)
{
    return u->read_only && !u->here->has_data && !u->here->listed &&
           local_volume_list_is_complete(u->node);
}

/* The source of a move keeps its entry until the move ends, but a later task does not find that data. If a
 * restore has lost the commit of the move, only the node's list shows this. */
static bool was_moved_away(const struct usage *u)
{
    const Swarm__V1__VolumeCopy *copy = u->here;
    const Swarm__V1__NodeVolume *reported = local_volume_on(u->node, u->record->name);

    if (!copy->outdated || copy->identity == NULL)
        return false;
    if (copy->last_move > copy->identity->move)
        return true;
    if (reported == NULL)
        return u->node != NULL && local_volume_list_is_complete(u->node);
    return reported->identity != NULL && reported->identity->id != copy->identity->id;
}

/* True if a slot without data is bound to u->here before its task has run. */
static bool binds_at_assignment(const struct usage *u)
{
    if (u->claim.must_exist)
        return true;
    return !was_moved_away(u) &&
           (!u->here->has_data || u->here->unwritten || (u->slot.number == 1 && u->here->outdated));
}

/* A slot that leaves its data stays bound to it until the task runs, since the task may be rejected or
 * the node may return. Other slots are bound at once, so that services which share a new volume meet. */
static void on_assigned(struct usage *u)
{
    Swarm__V1__VolumeCopy *left;

    if (u->claim.name[0] == '\0')
        return;
    u->here = volume_edit_add_copy(u->record, u->node, u->now_ns);
    u->record->epoch = SW_MAX(u->record->epoch, u->claim.epoch);
    if (u->of_project && !u->claim.must_exist)
        volume_project_update(u->view, u->record, u->here);
    if (u->claim.left) {
        left = left_copy(u);
        if (left != NULL)
            left->successor = u->here->node;
    } else if (u->of_project && (u->bound != NULL ? u->bound : u->here)->no_data) {
        volume_edit_bind(u->bound, u->here, u->slot);
        u->here->epoch = SW_MAX(u->here->epoch, u->claim.epoch);
        /* The departure counts only if the node reports data there after all. */
        if (u->bound != NULL && !u->read_only)
            volume_edit_depart(u->bound, u->slot, u->now_ns);
    } else if ((u->bound == NULL || !u->bound->has_data) && binds_at_assignment(u)) {
        volume_edit_bind(u->bound, u->here, u->slot);
        u->here->has_data |= u->claim.must_exist;
        u->here->epoch = SW_MAX(u->here->epoch, u->claim.epoch);
        u->here->unwritten |= is_created_for_reader(u);
    } else if (u->bound != NULL && u->bound->unwritten) {
        u->here->unwritten |= is_created_for_reader(u);
    }
}

/* A new slot that need not have the data on its node is left unbound, so that it can go elsewhere after a rejection.
 * That ends if its task is replaced or stopped before the node has reported the outcome. */
static bool may_have_run_unbound(const struct usage *u)
{
    if (u->bound != NULL || u->here == NULL || u->read_only || u->claim.name[0] == '\0' ||
        u->claim.left)
        return false;
    if (was_moved_away(u))
        return false;
    /* After a restore, the nodes' lists of writers are newer than the task. */
    return u->here->has_data && (u->is_replaced || !status_wanted(u->task)) &&
           !status_ended(u->task) &&
           u->task->meta->created_ns >= view_cluster(u->view)->restored_ns;
}

/* True if a task of the slot continues with its current copy. */
static bool stays_in_use(const struct usage *u)
{
    const struct view_node *node = view_node(u->view, u->bound->node);

    if (volume_node_is_down(node))
        return false;
    sw_list_each(l, &node->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_node)->t;
        const Swarm__V1__Task *edited;

        if (t->service != u->task->service || t->slot != u->task->slot)
            continue;
        /* Scaling down stops both tasks of a start-first update in one step. */
        edited = u->txn != NULL ? txn_peek(u->txn, t->meta->key) : NULL;
        if (task_is_live(edited != NULL ? edited : t))
            return true;
    }
    return false;
}

/* True if no later task of the slot has run. Always false for a service with hundreds of tasks. */
static bool is_last_run(const struct usage *u)
{
    if (u->service->n_tasks > TASKS_SEARCHED_MAX)
        return false;
    sw_list_each(l, &u->service->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

        if (t->slot == u->task->slot && t->meta->key > u->task->meta->key &&
            local_volume_task_has_run(t))
            return false;
    }
    return true;
}

/* True if the task had an earlier volume than u->here. Its status alone cannot show that: it is stamped by the
 * wall clock, whereas entries and epochs use the clock of the loops, which does not follow a step back. */
static bool predates_copy(const struct usage *u)
{
    return u->task->status->applied_ns < u->here->since_ns &&
           u->claim.epoch < u->here->since_ns / SW_NS_PER_MS;
}

/* A new leader sees the task history again, in which a volume may have been removed or replaced since. */
static bool is_evidence(const struct usage *u)
{
    bool has_claim = u->claim.name[0] != '\0';

    /* In a start-first update, the task at the folder continues if this one does not become healthy. */
    if (u->is_preferred && u->bound != NULL && u->task->status->running_ns == 0)
        return false;
    if (task_is_live(u->task))
        return has_claim || u->bound == NULL || !volume_node_is_down(u->node);
    if (!has_claim && folder_is_name(u->record->name)) /* the label was added after the run */
        return u->bound == NULL && is_last_run(u);
    if (u->here == NULL)
        return false;
    if (has_claim && u->bound == NULL && !u->claim.left && u->claim.epoch < u->record->epoch &&
        u->read_only)
        return false; /* it has no data there, and later placements know better */
    if (has_claim)
        return !predates_copy(u) || u->claim.epoch > u->record->epoch;
    return u->bound == NULL && (u->here->n_users > 0 || !volume_has_current_copy(u->record));
}

/* Former names are not stored, so after a rename that of any removed service counts. So does that of a service
 * which waits to take the place of the task's. */
static bool may_be_former_name(const struct usage *u, const char *name)
{
    const struct view_service *s = view_as_service(view_by_name(u->view, VIEW_SERVICE, name));

    if (s == NULL)
        return u->service->s->n_renamed_from > 0;
    return rename_position(s->s, u->service->o->key) < s->s->n_renamed_from;
}

/* A rename may be undone. The former name must then neither return to @left nor forget it. */
static void depart_former_names(const struct usage *u, Swarm__V1__VolumeCopy *left)
{
    for (size_t i = left->n_users; i-- > 0;) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_strdup(left->users[i]->service);
        const struct volume_slot former = { name, u->slot.number };

        if (left != u->here && may_be_former_name(u, name) &&
            volume_users_have(&left->users[i], 1, former)) {
            volume_edit_bind(left, u->here, former);
            volume_edit_depart(left, former, u->now_ns);
        }
    }
}

static void on_run(struct usage *u)
{
    Swarm__V1__VolumeCopy *left = u->claim.left ? left_copy(u) : NULL;

    if (u->here == NULL)
        u->here = volume_edit_add_copy(u->record, u->node, u->now_ns);
    if (was_moved_away(u)) { /* the entry now stands for the task's volume */
        pb_free(sw_steal(u->here->identity));
        u->here->listed = false;
    }
    u->here->has_data = true;
    u->record->epoch = SW_MAX(u->record->epoch, u->claim.epoch);
    if (u->bound != NULL && !status_wanted(u->task) && stays_in_use(u)) {
        /* The node with the data came back just after this replacement had started. */
        if (!u->read_only)
            volume_edit_depart(u->here, u->slot, u->now_ns);
        volume_edit_new_epoch(u->record, u->bound, u->now_ns);
        return;
    }
    if (left == NULL && u->bound != NULL && u->bound->has_data && u->claim.name[0] != '\0' &&
        !u->claim.must_exist && !u->read_only)
        left = u->bound; /* its first task was reported only after this one had been placed */
    if (u->bound != NULL && u->bound->has_data && folder_is_name(u->record->name))
        left = u->bound; /* also if it was placed without the label, or by an earlier leader */
    if (u->here->n_users == 0 && u->claim.stamp != NULL)
        volume_edit_set_stamp(u->here, u->claim.stamp);
    volume_edit_bind(u->bound, u->here, u->slot);
    u->here->epoch = SW_MAX(u->here->epoch, u->claim.epoch);
    if (left != NULL && (!u->is_preferred || mode_replicas(u->service->s->spec) == 1)) {
        left->has_data |= left->listed;
        volume_edit_depart(left, u->slot, u->now_ns);
        depart_former_names(u, left);
        /* A follower that has joined that copy since the placement must follow too. */
        if (left->epoch >= u->here->epoch &&
            !local_volume_is_follower(u->service->s->spec, u->record->name))
            volume_edit_new_epoch(u->record, u->here, u->now_ns);
    }
}

static bool has_data_of(const Swarm__V1__VolumeCopy *copy, struct volume_slot slot)
{
    return volume_users_have(copy->users, copy->n_users, slot) ||
           volume_users_have(copy->departed, copy->n_departed, slot);
}

static void depart_copies_of(const struct usage *u, struct volume_slot former)
{
    for (size_t i = 0; i < u->record->n_copies; i++) {
        if (has_data_of(u->record->copies[i], former))
            volume_edit_depart(u->record->copies[i], u->slot, u->now_ns);
    }
}

/* The copies of a removed service may have diverged. A later service that writes to one of them lacks the
 * data in the others. It may or may not be the same one under another name, so the user has to choose. */
static void inherit_divergence(const struct usage *u)
{
    const Swarm__V1__Service *s = u->service->s;

    if (local_volume_is_follower(s->spec, u->record->name) ||
        (u->is_preferred && mode_replicas(s->spec) != 1) ||
        u->record->chosen_epoch >= s->meta->created_ns / SW_NS_PER_MS ||
        !volume_users_have(u->here->users, u->here->n_users, u->slot))
        return;
    for (size_t i = 0; i < u->record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *left = u->record->copies[i];

        if (left->departed_ns > s->meta->created_ns && s->n_renamed_from == 0)
            continue; /* both services ran at the same time */
        for (size_t k = 0; k < left->n_departed; k++) {
            const struct volume_slot former = { left->departed[k]->service, u->slot.number };

            if (view_by_name(u->view, VIEW_SERVICE, former.service) == NULL &&
                has_data_of(u->here, former))
                depart_copies_of(u, former);
        }
    }
}

static void note_time(const struct usage *u)
{
    const Swarm__V1__TaskStatus *status = u->task->status;
    uint64_t restored_ns = view_cluster(u->view)->restored_ns;
    uint64_t started_ns = status->running_ns != 0 ? status->running_ns : status->applied_ns;
    uint64_t at_ns =
        status_ended(u->task) && started_ns >= restored_ns ? status->applied_ns : started_ns;
    /* Other decisions compare the last use with these two times. A mere assignment stores the first (claims.c). */
    uint64_t mark_ns =
        SW_MAX(restored_ns, u->service != NULL ? u->service->s->meta->created_ns : 0);

    if (status_ended(u->task) && predates_copy(u) && u->here != u->bound)
        return;
    u->here->has_data |= !u->here->outdated;
    /* The time is otherwise found in the task history, which a task that is removed does not enter. */
    if (status_ended(u->task) && u->task->desired == SWARM__V1__TASK_STATE__TASK_REMOVE &&
        u->record->n_copies <= SMALL_RECORD_COPIES)
        u->here->used_ns = SW_MAX(u->here->used_ns, at_ns);
    if (at_ns > u->here->used_ns + u->record->n_copies * (uint64_t)USED_RESOLUTION_NS ||
        u->here->used_ns == 0 || (u->here->used_ns <= mark_ns && at_ns >= mark_ns))
        u->here->used_ns = at_ns;
}

/* An earlier leader noted a departure only in the task. Its source is known if the migration found just
 * one other copy. */
static void import_departure(const struct usage *u)
{
    for (size_t i = 0; u->record->n_copies == 2 && i < 2; i++) {
        Swarm__V1__VolumeCopy *copy = u->record->copies[i];

        if (copy->n_users == 0 && !copy->outdated && copy->since_ns == u->here->since_ns) {
            copy->has_data = true;
            volume_edit_depart(copy, u->slot, u->now_ns);
        }
    }
}

/* A writer whose tasks have all ended without running has no data in a new copy, even if a reader has run
 * there or the slot has left in the meantime. */
static void note_writer(const struct usage *u, bool has_run)
{
    if (has_run || status_state(u->task) == SWARM__V1__TASK_STATE__TASK_ORPHANED) {
        u->here->unwritten = false;
        return;
    }
    if (!status_ended(u->task) || (u->here->has_data && !u->here->unwritten) ||
        volume_node_is_down(u->node) || volume_node_has_slot(u->node, u->task))
        return;
    if (volume_copy_was_only_read(u->view, u->here))
        volume_edit_unbind(u->here, u->slot);
    volume_edit_accept(u->here, u->slot);
}

/* True if a task of a restored store has started on the source of a move that the store had missed. */
static bool runs_on_moved_copy(const struct usage *u)
{
    const uint64_t restored_ns = view_cluster(u->view)->restored_ns;

    return u->here->outdated && status_state(u->task) == SWARM__V1__TASK_STATE__TASK_RUNNING &&
           u->task->meta->created_ns < restored_ns && u->task->status->applied_ns > restored_ns;
}

/* A rejoin or a move can overrule a failover whose task has already run. Unlike a user's choice, that does
 * not give up what the task wrote. */
static void note_overruled_run(const struct usage *u)
{
    const bool is_failover =
        u->claim.left && !mode_is_replicated_job(u->service->s->spec) && !u->here->outdated;

    if ((is_failover || runs_on_moved_copy(u)) && u->claim.name[0] != '\0' && !u->read_only &&
        !predates_copy(u) && !volume_writers_is_superseded(u->record, u->bound, u->claim.epoch)) {
        u->here->has_data = true;
        volume_edit_depart(u->here, u->slot, u->now_ns);
    }
}

/* The reason is reported only as text. */
static bool was_rejected_as_missing(const Swarm__V1__Task *t)
{
    return status_state(t) == SWARM__V1__TASK_STATE__TASK_REJECTED &&
           (strstr(t->status->err, SW_TASK_VOLUME_MISSING) != NULL ||
            strstr(t->status->err, SW_TASK_VOLUME_MOVED) != NULL);
}

/* Rules 2 to 5. @was: the fields of u->bound before the task was applied, without its lists. */
static void assert_binding_follows_task(const struct usage *u, const Swarm__V1__VolumeCopy *was,
                                        bool has_run)
{
    if (has_run && !status_ended(u->task))
        assert(u->here->has_data || u->here->outdated);
    if (u->bound == NULL || volume_users_have(u->bound->users, u->bound->n_users, u->slot))
        return;
    if (u->bound == u->here) {
        assert(!has_run && status_ended(u->task) && !volume_node_is_down(u->node));
        return;
    }
    assert(u->claim.epoch > was->epoch);
    assert(has_run || !was->has_data || (u->of_project && was->no_data));
    if (has_run && u->claim.left && !u->is_preferred)
        assert(u->bound->n_departed > 0 ||
               !volume_record_is_consistent(volume_record(u->view, u->record->name)));
}

static void apply(struct usage *u)
{
    const Swarm__V1__VolumeCopy was = u->bound != NULL ? *u->bound : (Swarm__V1__VolumeCopy){ 0 };
    bool has_run = local_volume_task_has_run(u->task);
    bool may_bind = u->service != NULL && (u->bound == NULL || u->bound != u->here) &&
                    !is_overruled(u->claim.epoch, u->bound, u->here);

    if (may_bind && (has_run ? is_evidence(u) : may_have_run_unbound(u)))
        on_run(u);
    else if (may_bind && !has_run && task_is_live(u->task))
        on_assigned(u);
    if (u->here == NULL)
        return;
    if (u->of_project) /* each claim for a copy without data has a new epoch */
        u->record->epoch = SW_MAX(u->record->epoch, u->claim.epoch);
    if (has_run)
        note_time(u);
    if (has_run && u->service != NULL)
        inherit_divergence(u);
    if (has_run && !may_bind && u->service != NULL && u->bound != NULL)
        note_overruled_run(u);
    if (!u->read_only)
        note_writer(u, has_run);
    if (u->claim.left && u->claim.name[0] == '\0' && u->here == u->bound && task_is_live(u->task))
        import_departure(u);
    /* The volume may have vanished before its node first reported it. From now on, the list decides. */
    if (was_rejected_as_missing(u->task) && u->claim.must_exist && u->claim.epoch == u->here->epoch)
        u->here->listed = true;
    assert_binding_follows_task(u, &was, has_run);
}

size_t volume_usage_apply(struct volume_batch *b, const struct volume_holders *h,
                          const struct txn *x, const struct view_task *vt, const Swarm__V1__Task *t,
                          bool is_replaced)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
    struct usage u = { .view = b->view,
                       .txn = x,
                       .now_ns = b->now_ns,
                       .service = vt->service,
                       .node = view_node(b->view, t->node),
                       .task = t,
                       .is_replaced = is_replaced,
                       .slot = { vt->service != NULL ? vt->service->o->name : "", t->slot } };
    size_t n_copies = 0;

    if ((u.node == NULL && (t->node == 0 || !local_volume_task_has_run(t))) ||
        t->slot > VOLUME_SLOTS_MAX ||
        (u.service != NULL && !volume_policy_follows(u.service->s->spec)))
        return 0;
    local_data_of(vt, &volumes);
    for (size_t i = 0; i < volumes.n + volumes.n_preferred; i++) {
        const Swarm__V1__Volume *known = volume_batch_get(b, volumes.names[i]);

        if (u.service == NULL && known == NULL)
            continue;
        if (volume_copy_on(known, t->node) == NULL) {
            const Swarm__V1__NodeVolume *reported = local_volume_on(u.node, volumes.names[i]);

            if (u.node == NULL || (reported != NULL && reported->mounted) ||
                folder_is_exempt(u.node, volumes.names[i]))
                continue;
        }
        u.claim = claim_of(t, volumes.names[i]);
        u.of_project = volume_is_of_project(view_task_spec(vt, NULL), volumes.names[i]);
        u.is_preferred = i >= volumes.n;
        u.read_only =
            u.service != NULL && local_volume_is_read_only(u.service->s->spec, volumes.names[i]);
        u.record = volume_inventory_open(b, h, volumes.names[i]);
        u.bound = volume_copy_of(u.record, u.slot);
        u.here = volume_copy_on(u.record, t->node);
        apply(&u);
        n_copies += u.record->n_copies;
    }
    return n_copies;
}

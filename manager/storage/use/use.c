/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/use/use.h"

#include <assert.h>
#include <string.h>

#include "manager/service/scheduler/volume_drain.h"
#include "manager/view/predicates.h"
#include "manager/view/update/constraint_history.h"
#include "manager/volume/batch.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/policy.h"
#include "manager/volume/recognize.h"
#include "proto/pb.h"

#define CONSTRAINED_SLOTS_MAX 64 /* that are examined for a new constraint */

struct use {
    struct volume_batch batch; /* its records are the volumes to switch */
    const struct view_node *node;
    const char *from;
    const struct view_service *updated; /* gets the specification @next in the same transaction */
    const Swarm__V1__ServiceSpec *next;
    struct sw_strs notes;
};

struct choice { /* for one volume */
    Swarm__V1__Volume *record;
    Swarm__V1__VolumeCopy *target;
    const Swarm__V1__Volume *before;
    size_t n_current, n_unavailable; /* of the current copies in @before */
    bool was_current;
    uint64_t lineage; /* of the copy that the target replaces */
};

static void use_fini(struct use *u)
{
    volume_batch_fini(&u->batch);
    sw_strs_fini(&u->notes);
}

static const Swarm__V1__ServiceSpec *spec_of(const struct use *u, const struct view_service *s)
{
    return s == u->updated ? u->next : s->s->spec;
}

/* ---- which slots follow ---------------------------------------------------------------------- */

/* Slots that were scaled away are still recorded, so the number of replicas counts too. */
static bool has_several_copies(const struct choice *c, const char *service,
                               const struct view_service *s)
{
    size_t n = 0;

    if (s != NULL && mode_replicas(s->s->spec) == 1)
        return false;
    for (size_t i = 0; i < c->before->n_copies; i++)
        n += volume_users_find(c->before->copies[i]->users, c->before->copies[i]->n_users,
                               service) != NULL;
    return n > 1;
}

static int switch_user(struct use *u, struct choice *c, Swarm__V1__VolumeCopy *from, size_t i,
                       struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeUser *user = pb_clone(from->users[i]);
    const struct view_service *s = volume_user_service(u->batch.view, c->record, user);
    bool allowed = s == NULL || volume_drain_allows(spec_of(u, s)->task, view_node_msg(u->node));
    /* Unrelated services may prefer the same path on other nodes. */
    bool is_apart = s != NULL && c->n_current > 1 && folder_is_name(c->record->name) &&
                    !folder_any(s->s->spec, s->s->spec->task);
    bool all = u->from != NULL || !(is_apart || has_several_copies(c, user->service, s)) ||
               (!c->was_current && c->n_unavailable == 1 &&
                volume_copy_is_unavailable(u->batch.view, from));
    bool any = false;

    for (size_t k = 0; k < user->n_slots; k++) {
        const struct volume_slot slot = { user->service, user->slots[k] };

        if (!all && !volume_users_have(c->target->departed, c->target->n_departed, slot))
            continue;
        any = true;
        if (allowed) {
            volume_edit_bind(from, c->target, slot);
            c->lineage = volume_copy_lineage(from);
        }
    }
    if (!any || s == NULL)
        return 0;
    /* Services that are updated one after the other, as in a deploy, each decide for themselves. */
    if (!allowed && u->updated == NULL && (c->n_current == 1 || u->from != NULL))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the constraints of service %s exclude %s: change them first",
                          s->s->spec->annotations->name, c->target->hostname);
    sw_strs_take(&u->notes,
                 sw_asprintf(allowed ? "service %s now uses %s %s on %s instead of the copy on %s"
                                     : "service %s cannot use %s %s on %s because of its "
                                       "constraints, and keeps the copy on %s",
                             s->s->spec->annotations->name, folder_noun(c->record->name),
                             c->record->name, c->target->hostname, from->hostname));
    return 0;
}

/* ---- one volume ------------------------------------------------------------------------------ */

static void accept_departures(const Swarm__V1__VolumeCopy *target, Swarm__V1__VolumeCopy *copy)
{
    for (size_t i = 0; copy->n_departed > 0 && i < target->n_users; i++) {
        for (size_t k = 0; k < target->users[i]->n_slots; k++)
            volume_edit_accept(copy, (struct volume_slot){ target->users[i]->service,
                                                           target->users[i]->slots[k] });
    }
}

static void record_decision(const struct choice *c, int64_t now_ns)
{
    Swarm__V1__VolumeStamp stamp = SWARM__V1__VOLUME_STAMP__INIT;

    volume_edit_new_epoch(c->record, c->target, now_ns);
    c->record->chosen_epoch = c->target->epoch;
    c->target->has_data = true;
    c->target->outdated = false;
    c->target->unwritten = false;
    /* The record may be new. If the move were recognized later, its outdated source would pass on that state. */
    if (c->target->identity != NULL && !volume_has_current_copy(c->record))
        c->target->last_move = SW_MAX(c->target->last_move, c->target->identity->move);
    stamp.lineage = c->lineage != 0 ? c->lineage : volume_copy_lineage(c->target);
    stamp.epoch = c->target->epoch;
    for (size_t i = 0; i < c->record->n_copies; i++) {
        Swarm__V1__VolumeCopy *copy = c->record->copies[i];

        if (copy == c->target)
            continue;
        accept_departures(c->target, copy);
        if (copy->n_users + copy->n_departed == 0 &&
            !volume_recognize_is_pending(c->record, copy->node, now_ns)) {
            copy->outdated = true;
            copy->successor = 0;
            copy->epoch = stamp.epoch;
        }
        /* A restored store must not send the users that have stayed there to the target. */
        stamp.failover |= copy->n_users > 0 && volume_copy_lineage(copy) == stamp.lineage;
    }
    if (stamp.lineage != 0)
        volume_edit_set_stamp(c->target, &stamp);
}

/* The managers cannot look at a folder, so the user's word counts. This only catches a wrong path. */
static int check_folder(const struct view *v, const Swarm__V1__Volume *record, struct sw_err *err)
{
    if (record->n_copies > 0)
        return 0;
    sw_list_each(l, view_list(v, VIEW_SERVICE))
    {
        SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };
        const struct view_object *o = sw_list_entry(l, struct view_object, link);
        const Swarm__V1__ServiceSpec *spec = view_as_service(o)->s->spec;

        for (uint64_t slot = 0;
             slot <= CONSTRAINED_SLOTS_MAX && local_data_any(view_as_service(o)->s, spec->task);
             slot++) {
            local_volumes_fini(&data);
            local_data_of_slot(spec, o->id, slot, &data);
            if (local_volumes_has(&data, record->name))
                return 0;
        }
    }
    return sw_err_set(err, SW_E_NOT_FOUND, "no service keeps data in folder %s", record->name);
}

static int check_target(const struct use *u, const Swarm__V1__Volume *record, struct sw_err *err)
{
    const Swarm__V1__NodeVolume *reported = local_volume_on(u->node, record->name);
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, u->node->o->key);

    if (folder_is_name(record->name))
        return check_folder(u->batch.view, record, err);
    if (moving_volume_find(u->batch.view, record->name, 0) != NULL)
        return sw_err_set(err, SW_E_CONFLICT,
                          "volume %s is being moved: see \"swarm volume moves\"", record->name);
    if (reported != NULL && reported->mounted)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "volume %s has driver options, so its data is not stored on %s",
                          record->name, view_node_name(u->node));
    if (reported != NULL || (copy != NULL && copy->has_data) ||
        (!local_volume_list_is_complete(u->node) &&
         volume_record(u->batch.view, record->name) != NULL))
        return 0;
    if (record == u->batch.records[0])
        return sw_err_set(err, SW_E_NOT_FOUND, "node %s has no volume named %s",
                          view_node_name(u->node), record->name);
    return sw_err_set(err, SW_E_PRECONDITION,
                      "the same tasks also use volume %s, which %s does not have: import or create "
                      "it there first",
                      record->name, view_node_name(u->node));
}

/* True if a user of @target has left its data in @copy. */
static bool was_left_for(const Swarm__V1__VolumeCopy *copy, const Swarm__V1__VolumeCopy *target)
{
    for (size_t i = 0; i < copy->n_departed; i++) {
        if (volume_users_find(target->users, target->n_users, copy->departed[i]->service) != NULL)
            return true;
    }
    return false;
}

/* Slots that had left the target may have no copy at all, because theirs was removed. */
static void bind_unbound(const struct choice *c)
{
    for (size_t i = c->target->n_departed; i-- > 0;) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeUser *user = pb_clone(c->target->departed[i]);

        for (size_t k = 0; k < user->n_slots; k++) {
            const struct volume_slot slot = { user->service, user->slots[k] };

            if (volume_copy_of(c->record, slot) == NULL)
                volume_edit_bind(NULL, c->target, slot);
        }
    }
}

static bool has_copy_on(const Swarm__V1__Volume *record, const char *hostname)
{
    for (size_t i = 0; i < record->n_copies; i++) {
        if (strcmp(record->copies[i]->hostname, hostname) == 0)
            return true;
    }
    return false;
}

static int switch_users(struct use *u, struct choice *c, struct sw_err *err)
{
    bool found = false;

    for (size_t i = 0; i < c->record->n_copies; i++) {
        Swarm__V1__VolumeCopy *from = c->record->copies[i];

        if (from == c->target || (u->from != NULL && strcmp(u->from, from->hostname) != 0))
            continue;
        found |= from->n_users > 0;
        /* Accepting the failover of one service must not take the others off their data. */
        if (u->from == NULL && c->was_current && c->target->n_departed == 0 &&
            was_left_for(from, c->target) &&
            volume_copy_has_replicas(u->batch.view, c->record, from, "")) {
            sw_strs_take(
                &u->notes,
                sw_asprintf("other tasks keep volume %s on %s: to switch them too, add --from %s",
                            c->record->name, from->hostname, from->hostname));
            continue;
        }
        for (size_t k = from->n_users; k-- > 0;) {
            if (switch_user(u, c, from, k, err) < 0)
                return err->code;
        }
    }
    bind_unbound(c);
    if (u->from != NULL && !found &&
        (!c->was_current || (c->record == u->batch.records[0] && !has_copy_on(c->record, u->from))))
        return sw_err_set(err, SW_E_PRECONDITION, "volume %s has no current copy on %s",
                          c->record->name, u->from);
    if (c->target->n_users == 0 && c->n_current > 0)
        return sw_err_set(
            err, SW_E_PRECONDITION,
            "volume %s has %zu current copies: name the one to replace with --from NODE",
            c->record->name, c->n_current);
    return 0;
}

/* A folder and a volume reach another node by different commands, so neither may require the other to be there. Nor
 * does the choice of one folder say that another was copied. */
static bool stays_behind(const struct use *u, const struct choice *c, const char *name,
                         struct volume_slot slot)
{
    const Swarm__V1__VolumeCopy *here =
        volume_copy_on(volume_batch_get(&u->batch, name), u->node->o->key);

    if (!folder_is_name(name) && !folder_is_name(c->record->name))
        return false;
    return here == NULL || !(volume_users_have(here->departed, here->n_departed, slot) ||
                             volume_users_have(here->users, here->n_users, slot));
}

/* Adds the other volumes of the target's users to the batch. */
static void add_companions(struct use *u, const struct choice *c)
{
    for (size_t i = 0; i < c->target->n_users; i++) {
        const Swarm__V1__VolumeUser *user = c->target->users[i];
        const struct view_service *s = volume_user_service(u->batch.view, c->record, user);

        for (size_t k = 0; s != NULL && k < user->n_slots; k++) {
            SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
            const struct volume_slot slot = { user->service, user->slots[k] };

            local_data_of_slot(spec_of(u, s), s->o->id, slot.number, &volumes);
            for (size_t n = 0; n < volumes.n + volumes.n_preferred; n++) {
                const Swarm__V1__VolumeCopy *copy =
                    volume_copy_of(volume_batch_get(&u->batch, volumes.names[n]), slot);

                if (copy == NULL || !copy->has_data || copy->no_data)
                    continue;
                if (!stays_behind(u, c, volumes.names[n], slot))
                    (void)volume_batch_edit(&u->batch, volumes.names[n]);
                else if (k == 0)
                    sw_strs_take(&u->notes,
                                 sw_asprintf("service %s also needs %s %s, which is still on %s",
                                             user->service, folder_noun(volumes.names[n]),
                                             volumes.names[n], copy->hostname));
            }
        }
    }
}

static void add_reported_copies(const struct use *u, Swarm__V1__Volume *record)
{
    sw_list_each(l, view_list(u->batch.view, VIEW_NODE))
    {
        const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));

        if (local_volume_on(node, record->name) != NULL)
            (void)volume_edit_add_copy(record, node, u->batch.now_ns);
    }
}

/* Rule 4. A choice only adds copies, so the others keep their positions. */
static void assert_choice_keeps_copies(const struct choice *c)
{
    assert(c->record->n_copies >= c->before->n_copies);
    assert(!c->target->outdated && c->target->epoch == c->record->epoch);
    for (size_t i = 0; i < c->before->n_copies; i++) {
        const Swarm__V1__VolumeCopy *was = c->before->copies[i], *is = c->record->copies[i];

        assert(is->node == was->node && (is->has_data || !was->has_data));
        assert(was->outdated || !is->outdated || is->n_users + is->n_departed == 0);
    }
}

static int switch_volume(struct use *u, Swarm__V1__Volume *record, struct sw_err *err)
{
    struct choice c = { .record = record, .before = volume_record(u->batch.view, record->name) };

    if (check_target(u, record, err) < 0)
        return err->code;
    if (c.before == NULL) {
        add_reported_copies(u, record);
        c.before = record;
    }
    for (size_t i = 0; i < record->n_copies; i++) {
        c.n_current += record->copies[i]->n_users > 0;
        c.n_unavailable += record->copies[i]->n_users > 0 &&
                           volume_copy_is_unavailable(u->batch.view, record->copies[i]);
    }
    c.target = volume_edit_add_copy(record, u->node, u->batch.now_ns);
    c.was_current = c.target->n_users > 0;
    if (switch_users(u, &c, err) < 0)
        return err->code;
    record_decision(&c, u->batch.now_ns);
    assert_choice_keeps_copies(&c);
    add_companions(u, &c);
    return 0;
}

/* ---- requests -------------------------------------------------------------------------------- */

static int switch_all(struct use *u, const char *name, struct sw_err *err)
{
    (void)volume_batch_edit(&u->batch, name);
    for (size_t i = 0; i < u->batch.n_records; i++) {
        if (switch_volume(u, u->batch.records[i], err) < 0)
            return err->code;
    }
    return 0;
}

static void finish(struct use *u, struct txn *x, struct sw_strs *notes)
{
    if (x != NULL)
        volume_batch_write(&u->batch, x, false);
    for (size_t i = 0; notes != NULL && i < u->notes.n; i++)
        sw_strs_take(notes, sw_strdup(u->notes.v[i]));
}

/* The record lacks global services, and those that have not had a task yet. */
static bool has_service(const struct use *u, const Swarm__V1__Volume *record)
{
    const Swarm__V1__VolumeCopy *target = volume_copy_on(record, u->node->o->key);

    for (size_t i = 0; i < target->n_users; i++) {
        if (volume_user_service(u->batch.view, record, target->users[i]) != NULL)
            return true;
    }
    sw_list_each(l, view_list(u->batch.view, VIEW_SERVICE))
    {
        const Swarm__V1__Service *s = sw_list_entry(l, struct view_object, link)->msg;
        const Swarm__V1__ContainerSpec *c = s->spec->task->container;

        for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
            if (strcmp(c->mounts[i]->source, record->name) == 0)
                return true;
        }
    }
    return local_volume_is_in_use(u->node, record->name);
}

/* After a rejoin, the former node has the same hostname, and NODE/NAME means the current copy. */
static void note_outdated(struct use *u, const Swarm__V1__Volume *record)
{
    for (size_t i = 0; i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (view_node(u->batch.view, copy->node) != NULL && !folder_is_name(record->name) &&
            strcmp(volume_copy_state(copy), "outdated") == 0 &&
            strcmp(copy->hostname, view_node_name(u->node)) != 0)
            sw_strs_take(&u->notes, sw_asprintf("%s/%s is outdated, and is kept until you remove "
                                                "it with \"swarm volume rm\"",
                                                copy->hostname, record->name));
    }
}

int volume_use(const struct view *v, const struct volume_use_request *request, struct txn *x,
               struct sw_strs *notes, struct sw_err *err)
{
    SW_CLEANUP(use_fini)
    struct use u = { .batch = { .view = v, .now_ns = request->now_ns },
                     .node = view_node(v, request->node),
                     .from = request->from };

    if (u.node == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "the node was removed");
    /* With most policies, the tasks would leave the chosen copy again at once. */
    if (node_is_drained(view_node_msg(u.node)))
        return sw_err_set(err, SW_E_PRECONDITION, "node %s is drained: make it active first",
                          view_node_name(u.node));
    if (volume_node_is_down(u.node))
        return sw_err_set(err, SW_E_PRECONDITION, "node %s is down", view_node_name(u.node));
    if (switch_all(&u, request->volume, err) < 0)
        return err->code;
    if (!folder_is_name(request->volume) && !has_service(&u, u.batch.records[0]))
        sw_strs_take(&u.notes, sw_asprintf("no service uses a volume named %s", request->volume));
    for (size_t i = 0; i < u.batch.n_records; i++)
        note_outdated(&u, u.batch.records[i]);
    finish(&u, x, notes);
    return 0;
}

/* A constraint asks for a move, so it selects only a copy that is diverged or was imported during an
 * outage. One that is added to the constraint that already leads there selects nothing. */
static bool is_intended(const struct use *u, const Swarm__V1__VolumeCopy *bound,
                        const Swarm__V1__VolumeCopy *found)
{
    const struct view *v = u->batch.view;
    const Swarm__V1__ServiceSpec *was = u->updated->s->spec;

    if (bound->node != 0 &&
        !volume_drain_allows(was->task, view_node_msg(view_node(v, bound->node))) &&
        volume_drain_allows(was->task, view_node_msg(view_node(v, found->node))))
        return false;
    return found->n_departed > 0 || found->candidate;
}

/* True if @copy is empty, and no user has created it. A rejected task leaves such a volume. */
static bool is_empty_leftover(const struct view *v, const Swarm__V1__Volume *record,
                              const Swarm__V1__VolumeCopy *copy)
{
    const Swarm__V1__NodeVolume *there = local_volume_on(view_node(v, copy->node), record->name);

    return there != NULL && there->content == SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY &&
           there->identity != NULL && !there->identity->requested &&
           there->identity->imported_ns == 0;
}

/* Return: the copy that the new constraints select instead of @bound, or NULL. */
static const Swarm__V1__VolumeCopy *
constrained_copy(const struct use *u, const Swarm__V1__Volume *record, struct volume_slot slot)
{
    const struct view *v = u->batch.view;
    const Swarm__V1__VolumeCopy *bound = volume_copy_of(record, slot);
    const Swarm__V1__VolumeCopy *found = NULL;

    if (bound == NULL ||
        volume_drain_allows(u->next->task, view_node_msg(view_node(v, bound->node))))
        return NULL;
    for (size_t i = 0; i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        /* A copy of another replica is not a copy of this one's data. */
        if (!volume_drain_allows(u->next->task, view_node_msg(view_node(v, copy->node))) ||
            volume_users_find(copy->users, copy->n_users, slot.service) != NULL)
            continue;
        if (is_empty_leftover(v, record, copy))
            continue;
        if (found != NULL)
            return NULL;
        found = copy;
    }
    /* A move may have deleted an outdated copy, which only a connected node can report. */
    if (found != NULL && found->outdated && !node_is_ready(view_node(v, found->node)->n))
        return NULL;
    /* The constraint of a backup job or a proxy must not take a database off its data. */
    if (found != NULL && !volume_copy_is_unavailable(v, bound) &&
        volume_copy_has_replicas(v, record, bound, slot.service) &&
        !volume_users_have(found->departed, found->n_departed, slot))
        return NULL;
    return found != NULL && is_intended(u, bound, found) ? found : NULL;
}

static const Swarm__V1__VolumeCopy *use_for_slot(const struct use *update, uint64_t number,
                                                 struct txn *x, struct sw_strs *notes)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
    const struct volume_slot slot = { update->updated->o->name, number };

    local_volumes_of_slot(update->next, update->updated->o->id, number, &volumes);
    for (size_t i = 0; i < volumes.n; i++) {
        SW_CLEANUP(use_fini) struct use u = *update;
        const Swarm__V1__Volume *record = volume_record(u.batch.view, volumes.names[i]);
        const Swarm__V1__VolumeCopy *copy = constrained_copy(&u, record, slot);
        struct sw_err ignored; /* the task then follows swarm.lost-volume, and says so */

        if (copy == NULL)
            continue;
        u.node = view_node(u.batch.view, copy->node);
        u.from = volume_copy_of(record, slot)->hostname;
        if (switch_all(&u, record->name, &ignored) < 0)
            return NULL;
        finish(&u, x, notes);
        return volume_copy_of(record, slot);
    }
    return NULL;
}

const Swarm__V1__VolumeCopy *volume_use_by_constraint(const struct view *v,
                                                      const struct view_service *s,
                                                      const Swarm__V1__ServiceSpec *next,
                                                      int64_t now_ns, struct txn *x,
                                                      struct sw_strs *notes)
{
    const struct use update = { .batch = { .view = v, .now_ns = now_ns },
                                .updated = s,
                                .next = next };

    if (!local_volume_any(next->task) || !volume_policy_follows(next) ||
        !constraint_history_adds_new(s->s, next))
        return NULL;
    for (uint64_t slot = 0; slot <= CONSTRAINED_SLOTS_MAX; slot++) {
        const Swarm__V1__VolumeCopy *former = use_for_slot(&update, slot, x, notes);

        if (former != NULL)
            return former;
    }
    return NULL;
}

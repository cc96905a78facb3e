/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/use/use.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "common/base/macro.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/view/each.h"
#include "manager/view/node/argument.h"
#include "manager/view/predicates.h"
#include "manager/volume/decide.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/policy.h"
#include "manager/volume/shared_mount.h"
#include "proto/pb.h"

struct use {
    struct volume_batch batch; /* its records are the volumes that were switched */
    const struct volume_use_request *request;
    const struct view_node *node;
    struct sw_strs notes;
};

static void use_fini(struct use *u)
{
    volume_batch_fini(&u->batch);
    sw_strs_fini(&u->notes);
}

/* ---- one volume ------------------------------------------------------------------------------ */

static Swarm__V1__Volume *open_record(struct use *u, const char *name)
{
    Swarm__V1__Volume *record = volume_batch_edit(&u->batch, name);

    if (record->n_copies > 0)
        return record;
    view_each_node(node, u->batch.view)
    {
        const Swarm__V1__NodeVolume *reported = local_volume_on(node, name);

        if (reported != NULL && !reported->mounted)
            volume_edit_add_copy(record, node, u->batch.now_ns)->has_data =
                reported->content != MOUNT_CONTENT(EMPTY) &&
                volume_identity_is_used(reported->identity);
    }
    return record;
}

/* True if the node has the volume @name. It may have more than it can list. */
static bool has_copy(const struct use *u, const char *name)
{
    const Swarm__V1__VolumeCopy *copy =
        volume_copy_on(volume_batch_get(&u->batch, name), u->node->o->key);

    return local_volume_on(u->node, name) != NULL || (copy != NULL && copy->has_data);
}

static int check_volume(const struct use *u, const char *name, struct sw_err *err)
{
    const Swarm__V1__NodeVolume *reported = local_volume_on(u->node, name);

    if (moving_volume_find(u->batch.view, name, 0) != NULL)
        return sw_err_set(err, SW_E_CONFLICT,
                          "volume %s is being moved: see \"swarm volume moves\"", name);
    if (reported != NULL && folder_is_name(reported->folder))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "volume %s is bound to a folder: run \"swarm volume use %s/%s\"", name,
                          view_node_name(u->node), reported->folder);
    if (reported != NULL && reported->mounted)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "volume %s has driver options, so its data is not stored on %s", name,
                          view_node_name(u->node));
    return 0;
}

/* Replicas that are spread may share the home @from. True if @to has the data of one of them, and the others may have
 * theirs elsewhere. */
static bool is_for_one_replica(const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *from,
                               const Swarm__V1__VolumeCopy *to)
{
    struct volume_slot slot = { from->users[0]->service, to->slot };

    if (to->n_users > 0 || !to->has_data || to->slot == 0 || from->slot == 0 || from->n_users > 1 ||
        from->users[0]->n_slots == 1 || !volume_users_have(from->users, 1, slot))
        return false;
    for (size_t i = 0; i < record->n_copies; i++) {
        slot.number = record->copies[i]->slot;
        if (slot.number != to->slot && volume_copy_holds(record->copies[i]) &&
            volume_users_have(from->users, 1, slot))
            return true;
    }
    return to->slot != from->slot;
}

static int switch_users(struct use *u, const Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *from,
                        Swarm__V1__VolumeCopy *to, struct sw_err *err)
{
    for (size_t i = 0; i < from->n_users; i++) {
        const struct view_service *s = volume_user_service(u->batch.view, record, from->users[i]);

        if (s == NULL)
            continue;
        if (!volume_drain_allows(s->s->spec->task, u->node->n))
            return sw_err_set(err, SW_E_PRECONDITION,
                              "the constraints of service %s exclude %s: change them first",
                              s->s->spec->annotations->name, to->hostname);
        if (volume_policy_home_is_full(s->s->spec, to, UINT64_MAX))
            return sw_err_set(err, SW_E_PRECONDITION,
                              "%s has the data of another replica of service %s, and no room for "
                              "this one: name another node",
                              to->hostname, s->s->spec->annotations->name);
        if (to->has_data || from->has_data)
            sw_strs_take(&u->notes,
                         sw_asprintf("service %s now uses %s%s %s on %s instead of the copy on %s",
                                     s->s->spec->annotations->name, to->has_data ? "" : "an empty ",
                                     folder_noun(record->name), record->name,
                                     node_argument(u->batch.view, u->node),
                                     node_argument_of_copy(u->batch.view, from)));
    }
    if (is_for_one_replica(record, from, to)) {
        volume_edit_bind(from, to, (struct volume_slot){ from->users[0]->service, to->slot });
        if (from->slot == to->slot)
            from->slot = from->users[0]->slots[0];
        return 0;
    }
    volume_decide_leave(from, to);
    /* Whatever it had, the other copies are now judged by the slots that have left it. */
    if (from->has_data)
        volume_edit_diverge(from, to, u->batch.now_ns);
    return 0;
}

/* ---- the volumes of the same tasks ----------------------------------------------------------- */

static int decide(struct use *u, Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *target,
                  struct sw_err *err);

static int switch_companion(struct use *u, const char *chosen, const char *name,
                            struct volume_slot slot, struct sw_err *err)
{
    const Swarm__V1__Volume *known = volume_batch_get(&u->batch, name);
    const Swarm__V1__VolumeCopy *home = volume_copy_of(known, slot);
    const Swarm__V1__VolumeCopy *here = volume_copy_on(known, u->node->o->key);
    Swarm__V1__VolumeCopy *target;
    Swarm__V1__Volume *record;

    /* A home without data follows by itself, once its tasks have ended. */
    if (home == NULL ||
        ((home == here || !home->has_data) && volume_home_holder(known, home) == NULL))
        return 0;
    /* A folder and a volume reach another node by different commands, so neither may require the other to be there. */
    if (!u->request->empty && home != here && (folder_is_name(name) || folder_is_name(chosen)) &&
        (here == NULL || !here->has_data || here->outdated)) {
        SW_CLEANUP(sw_free_ptr)
        char *note = sw_asprintf("service %s also needs %s %s, which is still on %s", slot.service,
                                 folder_noun(name), name, home->hostname);

        if (!sw_strs_has(&u->notes, note))
            sw_strs_add(&u->notes, note);
        return 0;
    }
    if (!u->request->empty && home != here && !has_copy(u, name))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the same tasks also use volume %s, which %s does not have: import it "
                          "there first, or add --empty",
                          name, view_node_name(u->node));
    if (check_volume(u, name, err) < 0)
        return err->code;
    record = open_record(u, name);
    target = volume_edit_add_copy(record, u->node, u->batch.now_ns);
    volume_decide_home(&u->batch, record, target);
    if (volume_copy_of(record, slot) != target &&
        switch_users(u, record, volume_copy_of(record, slot), target, err) < 0)
        return err->code;
    return decide(u, record, target, err);
}

/* The users of @target are final. This recurses at most once for each volume that is switched or held. */
static int decide(struct use *u, Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *target,
                  struct sw_err *err)
{
    volume_decide_others(&u->batch, record, target, VOLUME_OTHERS_RETIRE);
    assert(target->token != 0 && !target->outdated);
    for (size_t i = 0; i < target->n_users; i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeUser *user = pb_clone(target->users[i]);
        const struct view_service *s = volume_user_service(u->batch.view, record, user);

        for (size_t k = 0; s != NULL && k < user->n_slots; k++) {
            SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };
            const struct volume_slot slot = { user->service, user->slots[k] };

            local_data_of_slot(u->batch.view, s->s->spec, s->o->id, slot.number, &data);
            for (size_t n = 0; n < data.n; n++) {
                if (sw_strmap_get(&u->batch.by_name, data.names[n]) == NULL &&
                    switch_companion(u, record->name, data.names[n], slot, err) < 0)
                    return err->code;
            }
        }
    }
    return 0;
}

/* ---- the volume of the request --------------------------------------------------------------- */

static bool has_left(const Swarm__V1__VolumeCopy *home, const Swarm__V1__VolumeCopy *target)
{
    for (size_t i = 0; i < home->n_users; i++) {
        for (size_t k = 0; k < home->users[i]->n_slots; k++) {
            if (volume_users_have(
                    target->departed, target->n_departed,
                    (struct volume_slot){ home->users[i]->service, home->users[i]->slots[k] }))
                return true;
        }
    }
    return target->slot != 0 && target->slot == home->slot;
}

/* @out: the home that the chosen copy replaces, or NULL if there is none. */
static int find_replaced(const struct use *u, const Swarm__V1__Volume *record,
                         const Swarm__V1__VolumeCopy *target, Swarm__V1__VolumeCopy **out,
                         struct sw_err *err)
{
    enum { NAMED, LEFT, UNAVAILABLE, ANY, KINDS };
    Swarm__V1__VolumeCopy *found[KINDS] = { NULL };
    size_t count[KINDS] = { 0 };
    const char *from = u->request->from;

    *out = NULL;
    for (size_t i = 0; i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *home = record->copies[i];
        const bool is[KINDS] = { from != NULL && strcmp(from, home->hostname) == 0,
                                 has_left(home, target),
                                 volume_copy_is_unavailable(u->batch.view, home), true };

        for (size_t k = 0; home != target && home->n_users > 0 && k < KINDS; k++) {
            /* Two machines may have one hostname. */
            if (is[k] && (found[k] == NULL || is[UNAVAILABLE]))
                found[k] = home;
            count[k] += is[k];
        }
    }
    if (from != NULL && count[NAMED] == 0 &&
        (target->n_users == 0 || strcmp(from, target->hostname) != 0))
        return sw_err_set(err, SW_E_PRECONDITION, "volume %s has no current copy on %s",
                          record->name, from);
    /* Choosing a home accepts it as it is, and leaves those of other replicas alone. */
    if (from != NULL || target->n_users > 0 || count[ANY] == 0) {
        *out = found[NAMED];
        return 0;
    }
    for (size_t k = LEFT; k < KINDS; k++) {
        if (count[k] == 1 && k != LEFT && target->has_data && found[k]->has_data &&
            !volume_copy_concerns(target, found[k]))
            return sw_err_set(
                err, SW_E_PRECONDITION,
                "%s has the data of replica %" PRIu64 ", which gets it when it starts: "
                "to use it instead of the data on %s, add --from %s",
                target->hostname, target->slot, found[k]->hostname, found[k]->hostname);
        if (count[k] == 1) {
            *out = found[k];
            return 0;
        }
    }
    return sw_err_set(err, SW_E_PRECONDITION,
                      "volume %s has %zu current copies: name the one to replace with --from NODE",
                      record->name, count[ANY]);
}

/* Return: the first task with the volume that waits although its slot has no home to join; NULL if there is none, or
 * if @target holds the home of another replica, whose choice it therefore is. */
static const struct view_task *find_homeless(const struct view *v, const Swarm__V1__Volume *record,
                                             const Swarm__V1__VolumeCopy *target)
{
    const struct view_task *found = NULL;

    for (size_t i = 0; volume_copy_holds(target) && i < record->n_copies; i++) {
        if (record->copies[i]->n_users > 0 && has_left(record->copies[i], target))
            return NULL;
    }
    view_each(o, v, VIEW_TASK)
    {
        const struct view_task *t = view_as_task(o);

        if (t->t->node != 0 || !task_is_live(t->t) || t->service == NULL ||
            !volume_policy_follows(t->service->s->spec))
            continue;
        SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };
        const uint64_t key = volume_slot_key(t->service->s->spec, t->t->slot);

        local_data_of(v, t, &data);
        if (local_volumes_has(&data, record->name) &&
            volume_home_for(record, t->service->s->spec, t->t->slot) == NULL &&
            (found == NULL || (key != 0 && key == target->slot)))
            found = t;
    }
    return found;
}

static int switch_volume(struct use *u, const char *name, struct sw_err *err)
{
    const struct view *v = u->batch.view;
    const bool is_folder = folder_is_name(name);
    Swarm__V1__VolumeCopy *target, *replaced = NULL;
    const struct view_task *homeless = NULL;
    Swarm__V1__Volume *record;

    if (check_volume(u, name, err) < 0)
        return err->code;
    if (!is_folder && !u->request->empty && !has_copy(u, name) &&
        (local_volume_list_is_complete(u->node) || volume_record(v, name) == NULL))
        return sw_err_set(err, SW_E_NOT_FOUND, "node %s has no volume named %s",
                          view_node_name(u->node), name);
    record = open_record(u, name);
    if (!volume_has_current_copy(record) && !shared_mount_has_service(v, name)) {
        if (is_folder)
            return sw_err_set(err, SW_E_NOT_FOUND, "no service keeps data in folder %s", name);
        if (!has_copy(u, name))
            return sw_err_set(err, SW_E_NOT_FOUND, "no service uses a volume named %s", name);
        sw_strs_take(&u->notes, sw_asprintf("no service uses a volume named %s", name));
    }
    target = volume_edit_add_copy(record, u->node, u->batch.now_ns);
    if (target->n_users == 0 && u->request->from == NULL)
        homeless = find_homeless(v, record, target);
    if (homeless == NULL && find_replaced(u, record, target, &replaced, err) < 0)
        return err->code;
    if (homeless == NULL && replaced == NULL && target->n_users == 0 && u->request->empty &&
        !has_copy(u, name))
        return sw_err_set(err, SW_E_PRECONDITION, "no task waits for %s %s", folder_noun(name),
                          name);
    /* The managers cannot look at a folder, nor at a volume that is not listed, so the user's word counts. */
    target->has_data |= !u->request->empty && (is_folder || !has_copy(u, name));
    volume_decide_home(&u->batch, record, target);
    if (homeless != NULL) {
        target->slot = volume_slot_key(homeless->service->s->spec, homeless->t->slot);
        volume_edit_bind(NULL, target,
                         (struct volume_slot){ homeless->service->o->name, homeless->t->slot });
    }
    if (replaced != NULL && switch_users(u, record, replaced, target, err) < 0)
        return err->code;
    return decide(u, record, target, err);
}

/* If two machines have one hostname, NODE/NAME means the current copy. */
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

/* Otherwise --empty would choose old data that happens to be on the node, and retire the home's. */
static bool starts_any_empty(const struct use *u)
{
    for (size_t i = 0; i < u->batch.n_records; i++) {
        const Swarm__V1__VolumeCopy *copy = volume_copy_on(u->batch.records[i], u->node->o->key);

        if (copy != NULL && !copy->has_data)
            return true;
    }
    return false;
}

/* True if all slots that have left @copy are those of @home. */
static bool was_left_for(const Swarm__V1__VolumeCopy *copy, const Swarm__V1__VolumeCopy *home)
{
    for (size_t i = 0; i < copy->n_departed; i++) {
        const Swarm__V1__VolumeUser *user = copy->departed[i];

        for (size_t k = 0; k < user->n_slots; k++) {
            if (!volume_users_have(home->users, home->n_users,
                                   (struct volume_slot){ user->service, user->slots[k] }))
                return false;
        }
    }
    return copy->n_departed > 0;
}

/* The user has asked for the empty start, so the copies that it leaves are no problem. */
static void accept_empty_start(const struct use *u, Swarm__V1__Volume *record)
{
    const Swarm__V1__VolumeCopy *home = volume_copy_on(record, u->node->o->key);

    for (size_t i = 0; home != nullptr && i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (was_left_for(copy, home))
            copy->acceptance = volume_copy_is_unavailable(u->batch.view, copy)
                                   ? VOLUME_ACCEPTANCE(ACCEPTED_WHILE_AWAY)
                                   : VOLUME_ACCEPTANCE(ACCEPTED);
    }
}

int volume_use(const struct view *v, const struct volume_use_request *request, struct txn *x,
               struct sw_strs *notes, struct sw_err *err)
{
    SW_CLEANUP(use_fini)
    struct use u = { .batch = { .view = v, .now_ns = request->now_ns, .txn = x },
                     .request = request,
                     .node = view_node(v, request->node) };

    if (u.node == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "the node was removed");
    /* With most policies, the tasks would leave the chosen copy again at once. */
    if (node_is_drained(view_node_msg(u.node)))
        return sw_err_set(err, SW_E_PRECONDITION, "node %s is drained: make it active first",
                          view_node_name(u.node));
    /* An empty home ties nothing, so the tasks would start on another node. */
    if (request->empty && node_is_paused(view_node_msg(u.node)))
        return sw_err_set(err, SW_E_PRECONDITION, "node %s is paused: make it active first",
                          view_node_name(u.node));
    if (volume_node_is_down(u.node))
        return sw_err_set(err, SW_E_PRECONDITION, "node %s is down", view_node_name(u.node));
    if (switch_volume(&u, request->volume, err) < 0)
        return err->code;
    if (request->empty && !starts_any_empty(&u))
        return sw_err_set(
            err, SW_E_PRECONDITION,
            "%s %s has data on %s: to start empty, name another node; to continue with "
            "that data, leave out --empty",
            folder_noun(request->volume), request->volume, view_node_name(u.node));
    for (size_t i = 0; i < u.batch.n_records; i++) {
        note_outdated(&u, u.batch.records[i]);
        if (request->empty)
            accept_empty_start(&u, u.batch.records[i]);
    }
    if (x != NULL)
        volume_batch_write(&u.batch, false);
    for (size_t i = 0; notes != NULL && i < u.notes.n; i++)
        sw_strs_add(notes, u.notes.v[i]);
    return 0;
}

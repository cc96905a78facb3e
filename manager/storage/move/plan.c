/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/move/plan.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/service/scheduler/inspect.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/view/description.h"
#include "manager/view/each.h"
#include "manager/view/node/argument.h"
#include "manager/view/predicates.h"
#include "manager/view/rollout.h"
#include "manager/view/status.h"
#include "manager/volume/bound_volume.h"
#include "manager/volume/folder.h"
#include "manager/volume/logs/untied.h"
#include "manager/volume/policy.h"
#include "manager/volume/record.h"
#include "manager/volume/unreported.h"
#include "proto/pb.h"

#define GRACE_MAX_NS (SW_NS_PER_S * 3600 * 24)

bool plan_node_is_busy(const struct view *v, const struct view_node *node)
{
    const Swarm__V1__VolumeMove *move;
    size_t active = 0;

    for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
        if (moving_volume_is_active(move) &&
            (move->source == node->o->key || move->target == node->o->key))
            return true;
        active += moving_volume_is_active(move);
    }
    return active >= VOLUME_MOVES_ACTIVE_MAX;
}

/* ---- the users ------------------------------------------------------------------------------- */

struct user_list {
    struct move_user **v;
    size_t n;
    unsigned plan; /* the number of the last plan whose group has this name */
};

void move_source_fini(struct move_source *from)
{
    struct user_list *list;

    for (size_t it = 0; (list = sw_map_next(&from->by_volume, &it)) != NULL; sw_free(list))
        sw_free(list->v);
    sw_map_fini(&from->by_volume);
    sw_map_fini(&from->by_slot);
    for (size_t i = 0; i < from->n_users; i++) {
        local_volumes_fini(&from->users[i]->volumes);
        sw_free(from->users[i]->key);
        sw_free(from->users[i]);
    }
    sw_free(from->users);
}

void plan_fini(struct move_plan *p)
{
    sw_free(p->users);
    sw_free(p->group);
}

/* A drain stops the global tasks anyway. The task of a job counts although it has ended, because the
 * next run needs the same volumes. */
static bool is_user(const struct move_source *from, const struct view_task *t)
{
    const Swarm__V1__NodeSpec *spec = from->next != NULL ? from->next : from->node->n->spec;

    if (!local_data_any(from->view, t->service != NULL ? t->service->s : NULL,
                        view_task_spec(t, NULL)))
        return false;
    if (t->service != NULL && mode_is_global(t->service->s->spec))
        return status_wanted(t->t) &&
               (spec == NULL ||
                spec->availability != SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    if (t->service != NULL && !mode_is_replicated(t->service->s->spec) &&
        local_volume_task_has_run(t->t))
        return true;
    if (from->move != 0 && t->t->volume != NULL && t->t->volume->stopped_by_move == from->move)
        return true;
    return task_is_live(t->t);
}

static struct move_user *add_user(struct move_source *from, const struct view_service *s,
                                  const struct view_task *t)
{
    struct move_user *u = sw_calloc(1, sizeof(*u));

    *u = (struct move_user){ .service = s, .task = t };
    pb_add(&from->n_users, &from->users, u);
    return u;
}

/* The volumes of a service that was removed stay together too, because it may be created again. */
static bool add_slot(void *arg, const struct volume_visit *at)
{
    const struct view_service *s = at->service;
    const uint64_t slot = at->user->n_slots > 0 ? at->user->slots[0] : 0;
    SW_CLEANUP(sw_free_ptr)
    char *key = sw_asprintf("%s/%" PRIu64 "/%d", at->user->service, slot, s != NULL);
    struct move_source *from = arg;
    struct move_user *u = sw_strmap_get(&from->by_slot, key);

    if (u == NULL) {
        u = add_user(from, s, NULL);
        u->slot = slot;
        u->key = sw_steal(key);
        sw_strmap_set(&from->by_slot, u->key, u);
        if (s != NULL)
            local_data_of_slot(from->view, s->s->spec, s->o->id, slot, &u->volumes);
    }
    if (s == NULL && !folder_is_name(at->record->name))
        pb_add(&u->volumes.n, &u->volumes.names, sw_strdup(at->record->name));
    return false;
}

static void index_user(struct move_source *from, struct move_user *u)
{
    for (size_t i = 0; i < u->volumes.n; i++) {
        struct user_list *list = sw_strmap_get(&from->by_volume, u->volumes.names[i]);

        if (list == NULL) {
            list = sw_calloc(1, sizeof(*list));
            sw_strmap_set(&from->by_volume, u->volumes.names[i], list);
        }
        pb_add(&list->n, &list->v, u);
    }
}

static void find_users(struct move_source *from)
{
    struct volume_unreported unreported = { .is_stale = true };

    node_each_task(t, from->node)
    {
        struct move_user *u = is_user(from, t) ? add_user(from, t->service, t) : NULL;

        if (u == NULL)
            continue;
        u->slot = t->t->slot;
        if (t->service != NULL && volume_policy_follows(t->service->s->spec))
            local_data_of(from->view, t, &u->volumes);
        else
            local_volumes_of(from->view, t, &u->volumes);
    }
    (void)volume_visit_users(from->view, from->node->o->key, add_slot, from);
    for (size_t i = 0; i < from->n_users; i++)
        index_user(from, from->users[i]);
    volume_unreported_update(&unreported, from->view);
    from->unreported = unreported.node;
}

bool plan_copy_has_files(const Swarm__V1__VolumeCopy *copy)
{
    return copy->has_data && (copy->listed || copy->written || copy->used_ns != 0);
}

/* Return: the home of @name on the source, or NULL. */
static const Swarm__V1__VolumeCopy *home_of(const struct move_plan *p, const char *name)
{
    const Swarm__V1__VolumeCopy *copy =
        volume_copy_on(volume_record(p->view, name), p->source->o->key);

    return copy != NULL && copy->n_users > 0 ? copy : NULL;
}

static void add_to_group(struct move_plan *p, char *name, bool is_requested)
{
    struct user_list *list = sw_strmap_get(&p->from->by_volume, name);
    const Swarm__V1__Volume *record;
    const Swarm__V1__VolumeCopy *copy;
    bool is_home;

    if (!is_requested && list->plan == p->from->n_plans)
        return;
    record = volume_record(p->view, name);
    copy = volume_copy_on(record, p->source->o->key);
    is_home = copy != NULL && copy->n_users > 0;
    p->has_other_copies |= record != NULL && record->n_copies > is_home;
    if (!is_requested && !is_home)
        return;
    if (list != NULL)
        list->plan = p->from->n_plans;
    pb_add(&p->n_group, &p->group, name);
    p->from->work++;
}

static void find_group(struct move_plan *p)
{
    for (size_t i = 0; i < p->n_group; i++) {
        const struct user_list *list = sw_strmap_get(&p->from->by_volume, p->group[i]);

        for (size_t k = 0; list != NULL && k < list->n; k++) {
            struct move_user *u = list->v[k];

            if (u->plan == p->from->n_plans)
                continue;
            u->plan = p->from->n_plans;
            pb_add(&p->n_users, &p->users, u);
            for (size_t m = 0; m < u->volumes.n; m++)
                add_to_group(p, u->volumes.names[m], false);
        }
    }
}

int plan_make(struct move_plan *p, struct move_source *from, char *const *names, size_t n,
              struct sw_err *err)
{
    *p = (struct move_plan){ .view = from->view, .source = from->node, .from = from };
    if (from->n_plans++ == 0)
        find_users(from);
    for (size_t i = 0; i < n; i++)
        add_to_group(p, names[i], true);
    find_group(p);
    for (size_t i = 0; i < p->n_group; i++) {
        if (i >= n &&
            (folder_is_name(p->group[i]) || !plan_copy_has_files(home_of(p, p->group[i]))))
            continue;
        if (p->n_volumes == VOLUME_MOVE_VOLUMES_MAX)
            return sw_err_set(err, SW_E_PRECONDITION,
                              "more than %d volumes would have to move together with %s",
                              VOLUME_MOVE_VOLUMES_MAX, p->volumes[0]);
        p->volumes[p->n_volumes++] = p->group[i];
    }
    for (size_t i = n; from->move == 0 && i < p->n_group && p->n_volumes < VOLUME_MOVE_VOLUMES_MAX;
         i++) {
        const Swarm__V1__VolumeCopy *home = home_of(p, p->group[i]);

        /* Logs stay behind, because the target may still have earlier ones. */
        if (!home->has_data && home->listed && !volume_ties_nothing(p->view, p->group[i]))
            p->volumes[p->n_volumes++] = p->group[i];
    }
    return 0;
}

int64_t plan_stop_grace_ns(const struct move_plan *p)
{
    int64_t longest = 0;

    for (size_t i = 0; i < p->n_users; i++) {
        const struct view_task *t = p->users[i]->task;
        const Swarm__V1__ContainerSpec *c = t != NULL ? view_task_spec(t, NULL)->container : NULL;

        if (c != NULL && c->stop_grace_ns != NULL)
            longest = SW_MAX(longest, c->stop_grace_ns->value);
    }
    return SW_MIN(longest, GRACE_MAX_NS);
}

/* ---- the checks ------------------------------------------------------------------------------ */

/* Also refuses a node on which another move takes a volume of the same name away or brings one. */
static int check_node(const struct move_plan *p, const struct view_node *node, struct sw_err *err)
{
    const Swarm__V1__VolumeMove *other;

    if (!node_is_ready(view_node_msg(node)))
        return sw_err_set(err, SW_E_PRECONDITION, "node %s is not ready", node_hostname(node->n));
    for (size_t i = 0; (other = moving_volume_at(p->view, i)) != NULL; i++) {
        const char *name = moving_volume_among(other, p->volumes, p->n_volumes);

        if (name != NULL && moving_volume_is_active(other) &&
            (other->source == node->o->key || other->target == node->o->key))
            return sw_err_set(err, SW_E_CONFLICT,
                              "the move of volume %s from %s to %s has not ended", name,
                              other->source_hostname, other->target_hostname);
    }
    return 0;
}

static int check_user(const struct move_plan *p, const struct move_user *u,
                      const struct view_node *target, struct sw_err *err)
{
    const Swarm__V1__Annotations *service = u->service->s->spec->annotations;
    const Swarm__V1__UpdateStatus *update = u->service->s->update_status;

    if (mode_is_global(u->service->s->spec))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the global service %s uses the volume, and its task cannot leave %s",
                          service->name, node_hostname(p->source->n));
    if (!volume_policy_follows(u->service->s->spec))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "service %s would not follow the volume, because it has the "
                          "label " SW_LABEL_FOLLOW_VOLUME "=false",
                          service->name);
    /* Until the update goes on, a stopped task is replaced with its own version. */
    if (u->task != NULL &&
        (rollout_is_unpromoted(u->service->s) ||
         (update != NULL && update->state == SWARM__V1__UPDATE_STATUS__STATE__PAUSED)) &&
        !volume_drain_allows(view_task_spec(u->task, NULL), target->n))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the earlier constraints of service %s exclude %s: continue or roll back "
                          "its update first",
                          service->name, node_hostname(target->n));
    return 0;
}

/* Return: where @spec mounts the folder @name, or NULL. A source with a template counts if none matches. */
static const char *folder_target(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                 const char *name)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    const char *target = NULL;
    char own[FOLDER_NAME_BYTES];

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        const char *path = folder_path(spec->annotations, c->mounts[i]);

        if (path != NULL && strcmp(folder_name(path, own), name) == 0)
            return c->mounts[i]->target;
        if (path != NULL ? strstr(path, "{{") != NULL
                         : bound_volume_may_be(v, spec->annotations, c->mounts[i], name))
            target = c->mounts[i]->target;
    }
    return target;
}

static int check_folder(const struct move_plan *p, const char *name, struct sw_err *err)
{
    const Swarm__V1__VolumeCopy *home = home_of(p, name);

    for (size_t i = 0; home != NULL && home->has_data && i < p->n_users; i++) {
        const struct view_service *s = p->users[i]->service;
        const char *target = s != NULL && local_volumes_has(&p->users[i]->volumes, name)
                                 ? folder_target(p->view, s->s->spec, name)
                                 : NULL;

        if (target != NULL)
            return sw_err_set(
                err, SW_E_PRECONDITION,
                "service %s has data in a folder: give it up with the label " SW_LABEL_MOUNT
                "%s=disposable, or stop the service, copy the path to another node and run "
                "\"swarm volume use NODE/%s\"",
                s->s->spec->annotations->name, target, name);
    }
    return 0;
}

int plan_check_group(const struct move_plan *p, uint64_t target, struct sw_err *err)
{
    const struct view_node *silent = view_node(p->view, p->from->unreported);

    if (silent != NULL)
        return sw_err_set(
            err, SW_E_PRECONDITION,
            "node %s has not reported its volumes since the restore: start it, or run "
            "\"swarm node rm --force %s\"",
            node_hostname(silent->n), node_argument(p->view, silent));
    for (size_t i = 0; i < p->n_group; i++) {
        const char *name = p->group[i];
        const Swarm__V1__Volume *record = volume_record(p->view, name);
        const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, p->source->o->key);
        const Swarm__V1__VolumeCopy *holder =
            copy != NULL && copy->n_users > 0 ? volume_home_holder(record, copy) : NULL;

        if (holder != NULL && (target == 0 || holder->node != target))
            return sw_err_set(err, SW_E_PRECONDITION,
                              "%s has other data in %s %s; to keep the current copy, run \"swarm "
                              "volume use %s/%s\"",
                              holder->hostname, folder_noun(name), name,
                              node_argument(p->view, p->source), name);
        if (copy != NULL && copy->n_users == 0 && copy->has_data && volume_has_current_copy(record))
            return sw_err_set(err, SW_E_PRECONDITION,
                              "the copy of volume %s on %s is not the current one", name,
                              node_hostname(p->source->n));
        /* The tracker has yet to read the node's report. */
        if (copy == NULL && !folder_is_name(name) && local_volume_on(p->source, name) != NULL &&
            volume_has_current_copy(record))
            return sw_err_set(err, SW_E_CONFLICT, "the copy of volume %s on %s is not recorded yet",
                              name, node_hostname(p->source->n));
        if (folder_is_name(name) && check_folder(p, name, err) < 0)
            return err->code;
    }
    return 0;
}

int plan_check_source(const struct move_plan *p, struct sw_err *err)
{
    const Swarm__V1__NodeVolume *there = local_volume_on(p->source, p->volumes[0]);

    if (there != NULL && there->driver[0] != '\0')
        return sw_err_set(err, SW_E_PRECONDITION,
                          "volume %s belongs to a plugin, so its data is not stored on %s",
                          p->volumes[0], node_hostname(p->source->n));
    if (there != NULL && folder_is_name(there->folder))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "volume %s is bound to a folder: stop its services, copy the path to "
                          "another node and run \"swarm volume use NODE/%s\"",
                          there->name, there->folder);
    if (there != NULL && there->mounted)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "volume %s has driver options, so its data is not stored on %s",
                          p->volumes[0], node_hostname(p->source->n));
    if (check_node(p, p->source, err) < 0 || plan_check_group(p, 0, err) < 0)
        return err->code;
    if (folder_is_name(p->volumes[0]))
        return sw_err_set(err, SW_E_PRECONDITION, "%s is a path of the host", p->volumes[0]);
    return 0;
}

/* A move may bring the data of a slot together, but must not leave it on two nodes. */
static int check_other_homes(const struct move_plan *p, const struct move_user *u,
                             const struct view_node *target, struct sw_err *err)
{
    for (size_t i = 0; p->has_other_copies && i < u->volumes.n; i++) {
        const char *name = u->volumes.names[i];
        const Swarm__V1__VolumeCopy *home = volume_copy_of(
            volume_record(p->view, name), (struct volume_slot){ u->service->o->name, u->slot });

        if (home != NULL && home->has_data && home->node != p->source->o->key &&
            home->node != target->o->key)
            return sw_err_set(err, SW_E_PRECONDITION, "service %s also has data in %s %s on %s",
                              u->service->s->spec->annotations->name, folder_noun(name), name,
                              home->hostname);
    }
    return 0;
}

/* During an update a slot has two tasks, but it will have one on the target. */
static bool is_first_of_slot(const struct move_plan *p, size_t i)
{
    const Swarm__V1__Task *t = p->users[i]->task->t;

    while (i-- > 0) {
        const struct view_task *other = p->users[i]->task;

        if (other != NULL && other->t->service == t->service && other->t->slot == t->slot)
            return false;
    }
    return true;
}

int plan_check_users(const struct move_plan *p, struct scheduler *scheduler,
                     const struct view_node *target, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct inspect_member *members = NULL;
    size_t n = 0;

    members = sw_calloc(p->n_users + 1, sizeof(*members));
    for (size_t i = 0; i < p->n_users; i++) {
        const struct move_user *u = p->users[i];

        if (u->service == NULL)
            continue;
        if (check_user(p, u, target, err) < 0 || check_other_homes(p, u, target, err) < 0)
            return err->code;
        if (scheduler == NULL && !volume_drain_allows(u->service->s->spec->task, target->n))
            return sw_err_set(err, SW_E_PRECONDITION, "the constraints of service %s exclude %s",
                              u->service->s->spec->annotations->name, node_hostname(target->n));
        members[n].service = u->service->o->key;
        members[n++].runs =
            u->task != NULL && mode_is_replicated(u->service->s->spec) && is_first_of_slot(p, i);
    }
    return scheduler == NULL ? 0
                             : inspect_group(scheduler, p->view, members, n, target->o->key, err);
}

/* A volume that was created on the source with driver options, such as NFS, is not moved. If the
 * service only names it, a target without it would create an empty local volume instead. */
static int check_mounted_volumes(const struct move_plan *p, const struct move_user *u,
                                 const struct view_node *target, struct sw_err *err)
{
    for (size_t i = 0; u->service != NULL && i < u->volumes.n + u->volumes.bound.n / 2; i++) {
        const char *name =
            i < u->volumes.n ? u->volumes.names[i] : u->volumes.bound.v[2 * (i - u->volumes.n)];
        const Swarm__V1__NodeVolume *from = local_volume_on(p->source, name);
        const Swarm__V1__NodeVolume *to;

        if (from == NULL || !from->mounted)
            continue;
        to = local_volume_on(target, name);
        if (to == NULL || !to->mounted)
            return sw_err_set(
                err, SW_E_PRECONDITION,
                "service %s also uses volume %s, whose driver options keep it from being moved: "
                "if they name network storage, create it with the same options on %s first",
                u->service->s->spec->annotations->name, name, node_hostname(target->n));
    }
    return 0;
}

/* The target removes a volume that is empty and unused. The report may be out of date, so it checks that again. */
static int check_existing(const struct move_plan *p, const struct view_node *target,
                          const char *name, struct sw_err *err)
{
    const Swarm__V1__NodeVolume *there = local_volume_on(target, name);
    const Swarm__V1__VolumeCopy *copy =
        p->has_other_copies ? volume_copy_on(volume_record(p->view, name), target->o->key) : NULL;

    if (there == NULL && (copy == NULL || !copy->has_data))
        return 0;
    if (copy != NULL && p->n_users > 0 && p->users[0]->service != NULL &&
        volume_users_find(copy->users, copy->n_users, p->users[0]->service->o->name) != NULL &&
        !volume_policy_home_is_full(p->users[0]->service->s->spec, copy, UINT64_MAX))
        return sw_err_set(
            err, SW_E_CONFLICT,
            "node %s already has another replica's volume; to give up this one and let both write "
            "to that, run \"swarm volume use --from %s %s/%s\"",
            node_hostname(target->n), node_argument(p->view, p->source),
            node_argument(p->view, target), name);
    if (copy != NULL && copy->n_users > 0)
        return sw_err_set(err, SW_E_CONFLICT,
                          "node %s already has a volume named %s, which is current for service %s",
                          node_hostname(target->n), name, copy->users[0]->service);
    if (there != NULL && there->content == SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY &&
        !local_volume_is_in_use(p->view, target, name))
        return 0;
    if (copy != NULL && copy->n_departed > 0)
        return sw_err_set(
            err, SW_E_CONFLICT,
            "node %s already has a diverged copy: remove it if you do not need its data, or "
            "give up the current one with \"swarm volume use %s/%s\"",
            node_hostname(target->n), node_argument(p->view, target), name);
    return sw_err_set(err, SW_E_CONFLICT,
                      "node %s already has a volume named %s: if you do not need its data, run "
                      "\"swarm volume rm %s/%s\"",
                      node_hostname(target->n), name, node_argument(p->view, target), name);
}

int plan_check_target(const struct move_plan *p, struct scheduler *scheduler,
                      const struct view_node *target, struct sw_err *err)
{
    p->from->work += p->n_volumes;
    if (target == p->source)
        return sw_err_set(err, SW_E_CONFLICT, "volume %s is already on %s", p->volumes[0],
                          node_hostname(target->n));
    if (check_node(p, target, err) < 0)
        return err->code;
    for (size_t i = 0; i < p->n_volumes; i++) {
        if (check_existing(p, target, p->volumes[i], err) < 0)
            return err->code;
    }
    for (size_t i = 0; i < p->n_users; i++) {
        if (check_mounted_volumes(p, p->users[i], target, err) < 0)
            return err->code;
    }
    return plan_check_users(p, scheduler, target, err);
}

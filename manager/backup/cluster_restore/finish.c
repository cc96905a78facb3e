/* SPDX-License-Identifier: Apache-2.0
 * finish.c - release the tasks of a restored cluster, except those whose data is missing. */
#include <string.h>

#include "common/base/macro.h"
#include "manager/backup/cluster_restore/homes.h"
#include "manager/backup/cluster_restore/labels.h"
#include "manager/backup/cluster_restore/mounts.h"
#include "manager/service/scheduler/policy/restore_hold.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/volume/record.h"
#include "proto/pb.h"

static bool service_lacks(const struct view *v, const struct view_service *s,
                          const Swarm__V1__MissingVolume *m)
{
    if (mode_is_global(s->s->spec))
        return restore_hold_lacks(v, m, s, 0, m->node);
    if (!m->external && volume_users_find(m->users, m->n_users, s->o->name) == NULL)
        return m->mount != NULL && restore_hold_lacks(v, m, s, 1, 0); /* it may read the path */
    service_each_task(t, s)
    {
        if (restore_hold_lacks(v, m, s, t->t->slot, 0))
            return true;
    }
    return restore_hold_lacks(v, m, s, s->s->job_status != NULL ? 0 : 1, 0);
}

static bool is_needed(const struct view *v, const Swarm__V1__MissingVolume *m)
{
    view_each_service(s, v)
    {
        if (service_lacks(v, s, m))
            return true;
    }
    return false;
}

static char *reason_of(const struct view *v, const Swarm__V1__RestoreVolume *volume)
{
    if (volume->displaced)
        return sw_asprintf("was restored as %s, because %s has another copy", volume->target_name,
                           view_node_name(view_node(v, volume->target)));
    if (volume->state == RESTORE_VOLUME(EXTERNAL))
        return sw_strdup("had a driver or options, and must be created again");
    if (volume->reason[0] != '\0')
        return sw_asprintf("was not restored (%s)", volume->reason);
    return sw_strdup(
        "is not in this backup, but \"swarm volume restore\" may find it in an earlier one");
}

static bool has_external(const Swarm__V1__Holds *h, const char *name)
{
    for (size_t i = 0; i < h->n_missing; i++) {
        if (h->missing[i]->external && strcmp(h->missing[i]->name, name) == 0)
            return true;
    }
    return false;
}

/* A volume that is named after its node has another name on the replacement, so the name does not
 * identify the global services that had it. They are listed with slot 0. */
static void add_global_users(const struct view *v, const Swarm__V1__FormerNode *former,
                             Swarm__V1__MissingVolume *m)
{
    view_each_service(s, v)
    {
        Swarm__V1__VolumeUser *user;

        if (!mode_is_global(s->s->spec) || !restore_mounts_template(s, former, m->name))
            continue;
        user = pb_new(&swarm__v1__volume_user__descriptor);
        pb_set_string(&user->service, s->o->name);
        user->slots = sw_calloc(1, sizeof(*user->slots));
        user->n_slots = 1;
        pb_add(&m->n_users, &m->users, user);
    }
}

static void hold_users(const struct view *v, const Swarm__V1__Restore *r,
                       const Swarm__V1__RestoreVolume *volume, Swarm__V1__Holds *h)
{
    const Swarm__V1__FormerNode *former = restore_former_node(r, volume->node_id);
    char *reason =
        restore_is_folder(volume) ? restore_folder_reason(v, r, volume) : reason_of(v, volume);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__MissingVolume *m = NULL;

    if (reason == NULL)
        return;
    m = pb_new(&swarm__v1__missing_volume__descriptor);
    pb_set_string(&m->name, restore_volume_name(volume));
    pb_set_string(&m->hostname, volume->hostname);
    m->reason = reason;
    m->mount = restore_is_folder(volume) ? pb_clone(volume->mount) : NULL;
    m->external = volume->state == RESTORE_VOLUME(EXTERNAL);
    if (!volume->displaced && volume->node_id[0] != '\0')
        m->node = volume->target;
    for (size_t i = 0; i < volume->copy->n_users; i++)
        pb_add(&m->n_users, &m->users, pb_clone(volume->copy->users[i]));
    if (former != NULL && m->node != 0 && !m->external && m->mount == NULL)
        add_global_users(v, former, m);
    if (has_external(h, m->name) || !is_needed(v, m))
        return;
    h->held |= SW_BIT(HOLD_MISSING_DATA);
    pb_add(&h->n_missing, &h->missing, sw_steal(m));
}

/* For the holds of an earlier restore, convert.c has replaced each node by its position in @r. */
static void move_earlier_holds(const Swarm__V1__Restore *r, Swarm__V1__Holds *h)
{
    for (size_t i = 0; i < h->n_missing; i++) {
        uint64_t position = h->missing[i]->node;

        h->missing[i]->node =
            position > 0 && position <= r->n_nodes ? r->nodes[position - 1]->replacement : 0;
    }
}

static bool is_current(const struct view *v, const Swarm__V1__Restore *r, uint32_t generation)
{
    for (size_t i = 0; i < r->n_nodes; i++) {
        if (view_node(v, r->nodes[i]->replacement) == NULL)
            return false;
    }
    for (size_t i = 0; i < r->n_volumes; i++) {
        if (view_node(v, r->volumes[i]->target) == NULL)
            return false;
    }
    return r->generation == generation;
}

int restore_finish(const struct view *v, uint32_t generation, int64_t now_ns, struct txn *x,
                   struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Restore *r = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Holds *h = NULL;
    Swarm__V1__Restore finished = SWARM__V1__RESTORE__INIT;

    if (restore_edit(v, &r, err) < 0)
        return err->code;
    if (!is_current(v, r, generation))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the nodes or the plan have changed during the restore");
    h = pb_clone(holds_get(v));
    h->held &= ~SW_BIT(HOLD_TASKS);
    move_earlier_holds(r, h);
    view_each_node(node, v)
    {
        restore_label_node(v, r, node, x);
    }
    for (size_t i = 0; i < r->n_volumes; i++) {
        const Swarm__V1__RestoreVolume *volume = r->volumes[i];

        if (restore_is_unwritten(volume)) /* its files come from a project or an image */
            continue;
        if (volume->displaced || restore_is_folder(volume) ||
            volume->state == RESTORE_VOLUME(MISSING) || volume->state == RESTORE_VOLUME(EXTERNAL))
            hold_users(v, r, volume, h);
    }
    restore_give_homes(v, r, now_ns, x);
    finished.backup_id = r->backup_id;
    finished.finished = true;
    resource_put(x, v, RESOURCE_RESTORE, "", &finished);
    resource_put(x, v, RESOURCE_HOLD, "", h);
    return 0;
}

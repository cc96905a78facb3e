/* SPDX-License-Identifier: Apache-2.0
 * convert.c - turn the state of a backup into that of a cluster without nodes. */
#include <assert.h>
#include <string.h>

#include "common/base/macro.h"
#include "manager/backup/cluster_restore/mounts.h"
#include "manager/backup/data_places/backup_choice.h"
#include "manager/service/address/address.h"
#include "manager/service/scheduler/policy/restore_hold.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/batch.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"
#include "swarm/v1/snapshot.pb-c.h"

#define STATE(x) SWARM__V1__TASK_STATE__TASK_##x

struct conversion {
    const struct view *view;
    struct txn *txn;
    int64_t now_ns;
    Swarm__V1__Restore *restore;
    struct restore_index volumes;
    uint32_t held;
};

/* ---- tasks ---- */

/* The orchestrator would renumber the slots, and so separate them from their volumes. It would also use
 * the newest specification, even if the update to it has failed. */
static void recreate_task(struct conversion *c, const Swarm__V1__Task *former)
{
    Swarm__V1__Task *t = pb_new(&swarm__v1__task__descriptor);

    t->service = former->service;
    t->slot = former->slot;
    t->spec_version = former->spec_version;
    t->job_iteration = former->job_iteration;
    t->desired = STATE(READY); /* until its dependencies run */
    t->default_log_driver =
        former->default_log_driver != NULL ? pb_clone(former->default_log_driver) : NULL;
    (void)status_write(t, STATE(NEW), c->now_ns, "created", "");
    (void)txn_create(c->txn, VIEW_TASK, t);
    txn_mark(c->txn);
}

static void convert_service(struct conversion *c, const struct view_object *o)
{
    SW_CLEANUP(sw_map_fini)
    struct sw_map best = { 0 }; /* slot + 1 -> its most advanced live task */
    const struct view_service *s = view_as_service(o);

    if (s->s->job_status != NULL)
        c->held |= SW_BIT(HOLD_JOBS);
    if (restore_hold_uses_storage(s->s->spec->task) ||
        (s->s->previous_spec != NULL && restore_hold_uses_storage(s->s->previous_spec->task)))
        c->held |= SW_BIT(HOLD_STORAGE);
    if (mode_is_global(s->s->spec))
        return;
    service_each_task(t, s)
    {
        const struct view_task *other = sw_map_get(&best, t->t->slot + 1);

        if (task_is_live(t->t) && (other == NULL || status_state(t->t) >= status_state(other->t)))
            sw_map_set(&best, t->t->slot + 1, t);
    }
    service_each_task(t, s)
    {
        if (sw_map_get(&best, t->t->slot + 1) == t)
            recreate_task(c, t->t);
    }
}

/* The history stays, because it keeps a completed job from running again, and has the slots of a stopped service. */
static void convert_task(struct conversion *c, const struct view_object *o)
{
    const struct view_task *t = view_as_task(o);
    Swarm__V1__Task *edit;

    if (t->service == NULL || mode_is_global(t->service->s->spec) || task_is_live(t->t) ||
        t->t->desired >= STATE(REMOVE)) {
        txn_delete(c->txn, VIEW_TASK, t->t);
        return;
    }
    edit = txn_edit_task(c->txn, t);
    edit->node = 0;
    pb_free(sw_steal(edit->volume));
    pb_free(sw_steal(edit->lease));
    if (!status_ended(edit))
        (void)status_write(edit, STATE(SHUTDOWN), c->now_ns, "shutdown", "");
}

/* ---- nodes and volumes ---- */

static void convert_node(struct conversion *c, const struct view_object *o)
{
    static const Swarm__V1__NodeDescription none = SWARM__V1__NODE_DESCRIPTION__INIT;
    const Swarm__V1__Node *n = o->msg;
    const Swarm__V1__NodeDescription *d = n->description != NULL ? n->description : &none;
    Swarm__V1__FormerNode *former = pb_new(&swarm__v1__former_node__descriptor);

    pb_add(&c->restore->n_nodes, &c->restore->nodes, former);
    pb_set_string(&former->id, o->id);
    pb_set_string(&former->hostname, view_node_name(view_as_node(o)));
    pb_set_string(&former->addr, n->status != NULL ? n->status->addr : "");
    pb_set_string(&former->arch, d->arch);
    former->spec = pb_clone(n->spec);
    if (former->spec->annotations == NULL)
        former->spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    for (size_t i = 0; i < d->n_engine_labels; i++)
        pb_add(&former->n_engine_labels, &former->engine_labels, pb_clone(d->engine_labels[i]));
    for (size_t i = 0; i < d->n_volumes; i++) {
        Swarm__V1__RestoreVolume *volume = restore_index_open(
            &c->volumes, c->restore, o->id, former->hostname, d->volumes[i]->name);

        if (d->volumes[i]->mounted || d->volumes[i]->driver[0] != '\0')
            volume->state = RESTORE_VOLUME(EXTERNAL);
    }
    restore_add_mounts(c->view, view_as_node(o), c->restore, &c->volumes);
    txn_delete(c->txn, VIEW_NODE, n);
}

/* Unless the folder is restored, its tasks wait for the removed node until a user chooses another. They do not if a
 * label has left it out of the backups. */
static void convert_folder(struct conversion *c, const Swarm__V1__Volume *record)
{
    struct volume_batch b = { .view = c->view, .now_ns = c->now_ns, .txn = c->txn };

    restore_add_folder(c->view, record, c->restore, &c->volumes);
    for (size_t i = record->n_copies; i-- > 0;) {
        if (backup_omits_folder(c->view, record, record->copies[i]))
            volume_edit_remove_copy(volume_batch_edit(&b, record->name), i);
    }
    volume_batch_write(&b, false);
}

static void convert_volume(struct conversion *c, const struct view_object *o)
{
    const Swarm__V1__Volume *record = o->msg;

    /* It tells the scheduler which slot volumes a service has. */
    if (local_volume_is_paths_name(record->name))
        return;
    if (folder_is_name(record->name)) {
        convert_folder(c, record);
        return;
    }
    for (size_t i = 0; i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];
        const struct view_node *node = view_node(c->view, copy->node);
        Swarm__V1__VolumeCopy *kept =
            restore_index_open(&c->volumes, c->restore, node != NULL ? node->o->id : "",
                               copy->hostname, record->name)
                ->copy;

        kept->outdated = copy->outdated;
        kept->has_data = copy->has_data;
        kept->slot = copy->slot;
        for (size_t k = 0; k < copy->n_users; k++)
            pb_add(&kept->n_users, &kept->users, pb_clone(copy->users[k]));
        for (size_t k = 0; k < copy->n_departed; k++)
            pb_add(&kept->n_departed, &kept->departed, pb_clone(copy->departed[k]));
    }
    txn_delete(c->txn, VIEW_VOLUME, record);
}

/* ---- resources ---- */

static void reset_address(struct conversion *c, const Swarm__V1__Resource *r)
{
    const Swarm__V1__FloatingAddress *stored = address_record(c->view, r);
    Swarm__V1__FloatingAddress a = SWARM__V1__FLOATING_ADDRESS__INIT;

    a.constraints = stored->constraints;
    a.n_constraints = stored->n_constraints;
    a.hook = stored->hook;
    a.was_confirmed = stored->was_confirmed;
    a.interface = stored->interface;
    resource_update(c->txn, r, &a);
    c->held |= SW_BIT(HOLD_ADDRESSES);
}

/* The record of the last run is dropped, so every firing since the setup would seem to be missed. */
static void restart_schedule(struct conversion *c, const Swarm__V1__Resource *r)
{
    const Swarm__V1__SnapshotSchedule *stored =
        resource_payload(c->view, r, &swarm__v1__snapshot_schedule__descriptor);
    Swarm__V1__SnapshotSchedule schedule;

    if (stored == NULL)
        return;
    schedule = *stored;
    schedule.since_ns = c->now_ns;
    resource_update(c->txn, r, &schedule);
}

/* Resources of other types are kept as they are. */
static void convert_resource(struct conversion *c, const struct view_object *o)
{
    const Swarm__V1__Resource *r = o->msg;

    if (r->type == RESOURCE_BACKUP_SCHEDULE)
        restart_schedule(c, r);
    else if (r->type == RESOURCE_FLOATING_ADDRESS)
        reset_address(c, r);
    else if (r->type == RESOURCE_BACKUP_STATUS || r->type == RESOURCE_BACKUP_VOLUME ||
             r->type == RESOURCE_VOLUME_RESTORE || r->type == RESOURCE_MACHINE)
        resource_delete(c->txn, r);
}

static void convert_all(struct conversion *c, enum view_kind kind,
                        void (*convert)(struct conversion *c, const struct view_object *o))
{
    view_each(object, c->view, kind)
    {
        convert(c, object);
        txn_mark(c->txn);
    }
}

/* Restore.nodes has no keys, so until restore_finish() a hold refers to its node by the position in that
 * list, counted from 1. No task is placed meanwhile. Return: 0 if there is no such node. */
static uint64_t former_position(const struct conversion *c, uint64_t key)
{
    const struct view_node *node = view_node(c->view, key);

    for (size_t i = 0; node != NULL && i < c->restore->n_nodes; i++) {
        if (strcmp(c->restore->nodes[i]->id, node->o->id) == 0)
            return i + 1;
    }
    return 0;
}

/* Rule 1. */
static void assert_former_node_is_gone(struct conversion *c, const struct view_object *o)
{
    assert(txn_is_deleted(c->txn, o->key));
    node_each_task(t, view_as_node(o))
    {
        const uint64_t key = t->o->key;
        const Swarm__V1__Task *kept = txn_peek(c->txn, key);

        assert(txn_is_deleted(c->txn, key) || (kept != NULL && kept->node == 0));
    }
}

/* Rule 2. */
static void assert_service_is_unchanged(struct conversion *c, const struct view_object *o)
{
    assert(txn_peek(c->txn, o->key) == NULL && !txn_is_deleted(c->txn, o->key));
}

void restore_convert(const struct view *v, const char *backup_id, int64_t now_ns, struct txn *x)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Restore *r = pb_new(&swarm__v1__restore__descriptor);
    /* Tasks that wait for data since an earlier restore continue to wait. */
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__Holds *h =
        holds_get(v) != NULL ? pb_clone(holds_get(v)) : pb_new(&swarm__v1__holds__descriptor);
    struct conversion c = { .view = v, .txn = x, .now_ns = now_ns, .restore = r };

    pb_set_string(&r->backup_id, backup_id);
    convert_all(&c, VIEW_TASK, convert_task);
    convert_all(&c, VIEW_SERVICE, convert_service);
    convert_all(&c, VIEW_NODE, convert_node);
    convert_all(&c, VIEW_VOLUME, convert_volume);
    convert_all(&c, VIEW_RESOURCE, convert_resource);
    replicated_volumes_reset(v, x);
    convert_all(&c, VIEW_NODE, assert_former_node_is_gone);
    convert_all(&c, VIEW_SERVICE, assert_service_is_unchanged);
    restore_index_fini(&c.volumes);
    for (size_t i = 0; i < h->n_missing; i++)
        h->missing[i]->node = former_position(&c, h->missing[i]->node);
    h->held |= c.held | SW_BIT(HOLD_TASKS) | SW_BIT(HOLD_BACKUPS) | SW_BIT(HOLD_EGRESS);
    if (view_cluster(v)->alerts != NULL)
        h->held |= SW_BIT(HOLD_ALERTS);
    if (view_cluster(v)->https != NULL)
        h->held |= SW_BIT(HOLD_CERTIFICATES);
    h->first_key = view_next_key(v);
    resource_put(x, v, RESOURCE_HOLD, "", h);
    resource_put(x, v, RESOURCE_RESTORE, "", r);
    txn_mark(x);
}

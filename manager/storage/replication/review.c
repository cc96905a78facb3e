/* SPDX-License-Identifier: Apache-2.0
 * review.c - brings one record up to date with the tasks and the nodes' reports. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/base/id.h"
#include "common/rules/label.h"
#include "common/rules/task_status.h"
#include "manager/storage/replication/loop.h"
#include "manager/storage/replication/request.h"
#include "manager/view/each.h"
#include "manager/view/node/machine.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/holds.h"
#include "manager/view/slot_mount.h"
#include "manager/view/status.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/mount.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"
#include "proto/replica_size.h"

#define FIRST_PORT   7800
#define ID_BYTES     8
#define SECRET_BYTES 16
/* Limits the writes that a node causes by changing its error message. */
#define DESCRIBE_NS (2 * SW_NS_PER_S)
#define UNCONFIRMED UINT64_MAX /* a value of restored_ns that no cluster has */

static void set_random(const struct replicator *r, char **field, size_t n_bytes)
{
    uint8_t bytes[SECRET_BYTES];
    char text[2 * SECRET_BYTES + 1];

    r->random->fill(r->random->arg, bytes, n_bytes);
    sw_hex(bytes, n_bytes, text);
    pb_set_string(field, text);
}

/* ---- creating and removing records ----------------------------------------------------------- */

Swarm__V1__ReplicatedVolume *review_new_record(const struct view *v, uint64_t size_bytes,
                                               Swarm__V1__Label *const *labels, size_t n_labels)
{
    Swarm__V1__ReplicatedVolume *record = pb_new(&swarm__v1__replicated_volume__descriptor);

    record->config = pb_new(&swarm__v1__replica_config__descriptor);
    record->size_bytes = size_bytes != 0 ? size_bytes : REPLICATED_DEFAULT_BYTES;
    record->grows = size_bytes == 0;
    record->restored_ns = view_cluster(v)->restored_ns;
    pb_set_string(&record->unavailable, SW_TASK_REPLICA_CREATING);
    record->unavailable_reason = SW_REASON_REPLICA_PLANNED;
    for (size_t i = 0; i < n_labels; i++)
        pb_add(&record->n_labels, &record->labels, pb_clone(labels[i]));
    return record;
}

/* A job or a service may have no task for a long time, and its stack does not survive until the volume exists.
 * Return: the mount of @s for the volume @name, unless it names the driver; or NULL. */
static const Swarm__V1__Mount *mount_without_driver(const struct view_service *s, const char *name)
{
    const Swarm__V1__ContainerSpec *c = s->s->spec->task->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        SW_CLEANUP(sw_free_ptr) char *own = users_first_volume(s, c->mounts[i]);

        if (own != NULL && strcmp(own, name) == 0 && !replicated_mount_names_driver(c->mounts[i]))
            return c->mounts[i];
    }
    return NULL;
}

/* "stack rm --volumes" finds a volume by this label, which the mount of a slot volume lacks. */
static void add_stack_label(Swarm__V1__ReplicatedVolume *record, const struct view_service *s)
{
    const Swarm__V1__Annotations *a = s->s->spec->annotations;

    for (size_t i = 0; i < a->n_labels; i++) {
        if (strcmp(a->labels[i]->key, SW_LABEL_STACK) == 0)
            pb_add(&record->n_labels, &record->labels, pb_clone(a->labels[i]));
    }
}

/* Return: true if a task or a service is waiting for the record. */
static bool create_for_user(struct replicator *r, struct tracked_volume *volume, struct txn *x)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *record = NULL;
    const struct view_service *s = NULL;
    const Swarm__V1__Mount *m = NULL;
    uint64_t size_bytes = 0;
    struct sw_err err;

    users_refresh(r, volume);
    for (size_t i = 0; i < volume->tasks.n && (m == NULL || m->n_volume_driver_opts == 0); i++) {
        const struct view_task *t = view_task(r->view, volume->tasks.v[i]);

        if (status_wanted(t->t) && t->service != NULL) {
            s = t->service;
            m = replicated_task_mount(t, volume->name);
        }
    }
    for (size_t i = 0; i < volume->services.n && m == NULL; i++) {
        s = view_service(r->view, volume->services.v[i]);
        m = mount_without_driver(s, volume->name);
    }
    if (m == NULL)
        return false;
    if (replicated_volumes_count(r->view) >= REPLICATED_VOLUMES_MAX ||
        replicated_volume_namesake(r->view, volume->name, 0) != NULL ||
        replicated_volume_local_data(r->view, volume->name) != NULL)
        return true;
    (void)replicated_volume_parse_options(m->volume_driver_opts, m->n_volume_driver_opts,
                                          &size_bytes, &err);
    record = review_new_record(r->view, size_bytes, m->volume_labels,
                               slot_mount_is_added(m) ? 0 : m->n_volume_labels);
    if (slot_mount_is_added(m))
        add_stack_label(record, s);
    /* Whoever names the driver may rely on the default size. Other volumes are many, and mostly small. */
    if (record->grows && !replicated_mount_names_driver(m))
        record->size_bytes = REPLICA_EMPTY_BYTES;
    (void)resource_create(x, RESOURCE_REPLICATED_VOLUME, volume->name, record);
    r->placed = true;
    return true;
}

static uint32_t free_port(const struct view *v)
{
    SW_CLEANUP(sw_map_fini) struct sw_map used = { 0 };
    uint32_t port = FIRST_PORT;

    replicated_volume_each(stored, v)
        sw_map_set(&used, replicated_volume_of(v, stored)->port, &used);
    while (sw_map_get(&used, port) != NULL)
        port++;
    return port;
}

/* Adds the nodes that report a copy, and drops those that are known to have none. */
static void update_former(const struct review *w)
{
    const struct replicator *r = w->r;
    Swarm__V1__ReplicatedVolume *record = w->record;

    view_each(o, r->view, VIEW_NODE)
    {
        uint64_t node = o->key;
        const Swarm__V1__ReplicaReport *copy = replicator_copy(r, node, record->id);

        if (copy != NULL && !replicated_volume_is_member(record, copy->node) &&
            !divergence_is_original(w, node))
            key_set_add(&record->former, &record->n_former, node);
    }
    for (size_t i = record->n_former; i-- > 0;) {
        uint64_t node = record->former[i];

        if (view_node(r->view, node) == NULL || replicated_volume_is_member(record, node) ||
            (choose_is_ready(r->view, node) && replicator_reports(r, node) != NULL &&
             replicator_copy(r, node, record->id) == NULL))
            record->former[i] = record->former[--record->n_former];
    }
}

static void add_former(Swarm__V1__ReplicatedVolume *record, const Swarm__V1__ReplicaConfig *c)
{
    if (c->primary != 0 && !replicated_volume_is_member(record, c->primary))
        key_set_add(&record->former, &record->n_former, c->primary);
    if (c->standby != 0 && !replicated_volume_is_member(record, c->standby))
        key_set_add(&record->former, &record->n_former, c->standby);
}

void review_retire(const struct replicator *r, const Swarm__V1__ReplicatedVolume *record,
                   struct txn *x)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ReplicatedVolume *removed = review_new_record(r->view, 0, NULL, 0);
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("/%s", record->id);

    if (record->id[0] == '\0')
        return;
    pb_set_string(&removed->id, record->id);
    removed->port = record->port;
    removed->config->state = REPLICA_STATE(REMOVING);
    removed->config->epoch = INT64_MAX;
    /* A node refuses the order if its copy has diverged from this promotion. */
    removed->config->promoted_ns = record->config->promoted_ns;
    for (size_t i = 0; i < record->n_former; i++)
        key_set_add(&removed->former, &removed->n_former, record->former[i]);
    add_former(removed, record->config);
    resource_put(x, r->view, RESOURCE_REPLICATED_VOLUME, name, removed);
}

/* ---- copies that the record does not know ---------------------------------------------------- */

const Swarm__V1__ReplicaReport *review_find_orphan(const struct replicator *r, const char *name,
                                                   bool include_replaced)
{
    const Swarm__V1__ReplicaReport *best = NULL;
    const Swarm__V1__ReplicaReports *reports;

    for (size_t it = 0; (reports = sw_map_next(&r->reports, &it)) != NULL;) {
        for (size_t i = 0; i < reports->n_copies; i++) {
            const Swarm__V1__ReplicaReport *copy = reports->copies[i];

            if ((strcmp(copy->name, name) == 0 || strcmp(copy->id, name) == 0) &&
                replicator_is_orphan(r, copy) &&
                (include_replaced || !replicated_volume_is_replaced(r->view, copy->id)) &&
                (best == NULL || copy->accepted->epoch > best->accepted->epoch))
                best = copy;
        }
    }
    return best;
}

/* A volume that a restored store does not know is taken over instead of being created empty. */
static void adopt_orphan(struct review *w)
{
    /* If the restored files are lost before they are replicated, the former copies are all that is left. */
    const Swarm__V1__ReplicaReport *orphan =
        review_find_orphan(w->r, w->volume->name, w->record->from_local);

    if (orphan == NULL || orphan->accepted->state == REPLICA_STATE(CREATING))
        return;
    /* "snapshot restore" is about to provide the files, and a reused machine may have older ones. */
    if (holds_is_held(w->r->view, HOLD_TASKS))
        return;
    pb_set_string(&w->record->id, orphan->id);
    /* Any valid report is newer than this, so confirm() takes the copy's configuration. */
    w->record->config->epoch = w->record->config->confirmed_ns = w->record->config->promoted_ns = 0;
    w->record->size_bytes = orphan->image_bytes;
    w->record->grows = orphan->grows;
    w->record->restored_ns = UNCONFIRMED;
}

/* A node that has not connected since the restore still has the description from the backup. */
static bool is_listed_since_restore(const struct view *v, const char *name)
{
    view_each_node(n, v)
    {
        if (local_volume_on(n, name) != NULL && n->n->status != NULL &&
            n->n->status->restored_ns == view_cluster(v)->restored_ns)
            return true;
    }
    return false;
}

/* A restored store may lack a volume, or expect its data in a local volume that a conversion has deleted.
 * A record adopts the copies, and keeps the tasks from starting with an empty local volume.
 * Return: true if @volume needs another look. */
static bool create_for_orphan(struct replicator *r, struct tracked_volume *volume, struct txn *x)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *record = NULL;
    const Swarm__V1__ReplicaReport *orphan;

    if (view_cluster(r->view)->restored_ns == 0)
        return false;
    orphan = review_find_orphan(r, volume->name, false);
    if (orphan == NULL || orphan->accepted->state == REPLICA_STATE(CREATING))
        return false;
    if (is_listed_since_restore(r->view, volume->name) || holds_is_held(r->view, HOLD_TASKS) ||
        replicated_volumes_count(r->view) >= REPLICATED_VOLUMES_MAX)
        return true;
    record = review_new_record(r->view, orphan->image_bytes, NULL, 0);
    (void)resource_create(x, RESOURCE_REPLICATED_VOLUME, volume->name, record);
    r->placed = true;
    return true;
}

/* After "node rm" or a restore, only a copy's own record says which node it was on. */
static const struct view_node *find_copy_of(const struct review *w, uint64_t member)
{
    view_each_node(n, w->r->view)
    {
        const Swarm__V1__ReplicaReport *copy = replicator_copy(w->r, n->o->key, w->record->id);

        if (copy != NULL && copy->node == member && !volume_node_is_down(n) &&
            copy->accepted->pairing == w->record->config->pairing &&
            !replicated_volume_is_member(w->record, n->o->key))
            return n;
    }
    return nullptr;
}

/* A machine that has joined again has a node with a new key. Return: true if *@member was replaced. */
static bool follow_rejoin(const struct review *w, uint64_t *member)
{
    const struct view_node *node;

    if (*member == 0 || view_node(w->r->view, *member) != nullptr)
        return false;
    node = node_replacement(w->r->view, *member);
    if (node == nullptr)
        node = find_copy_of(w, *member);
    if (node == nullptr || replicated_volume_is_member(w->record, node->o->key))
        return false;
    *member = node->o->key;
    return true;
}

struct replica_input review_reports(const struct review *w)
{
    return (struct replica_input){
        .primary = replicator_copy(w->r, w->record->config->primary, w->record->id),
        .standby = replicator_copy(w->r, w->record->config->standby, w->record->id),
    };
}

/* The keys in a copy from another swarm may belong to other nodes here.
 * Return: the report of @node if it is about the role that @node has in the record; otherwise NULL. */
static const Swarm__V1__ReplicaReport *report_in_role(const struct review *w, uint64_t node)
{
    const Swarm__V1__ReplicaReport *copy = replicator_copy(w->r, node, w->record->id);
    const Swarm__V1__ReplicaConfig *c = w->record->config;

    if (copy == NULL || copy->node == node)
        return copy;
    return copy->accepted->epoch == c->epoch &&
                   (copy->node == copy->accepted->primary) == (node == c->primary)
               ? copy
               : NULL;
}

/* A volume never returns to CREATING, so such a record and a copy with data contradict each other.
 * Creating the volume again would only make adopt_orphan() take that copy once more. */
static bool may_create_again(struct review *w)
{
    const Swarm__V1__ReplicaReports *reports;

    for (size_t it = 0; (reports = sw_map_next(&w->r->reports, &it)) != NULL;) {
        for (size_t i = 0; i < reports->n_copies; i++) {
            const Swarm__V1__ReplicaReport *copy = reports->copies[i];

            if (strcmp(copy->id, w->record->id) == 0 && copy->image_bytes != 0 &&
                copy->accepted->state > REPLICA_STATE(CREATING))
                return false;
        }
    }
    return plan_all_reported(w);
}

static void confirm(struct review *w)
{
    Swarm__V1__ReplicatedVolume *record = w->record;
    Swarm__V1__ReplicaConfig *c = record->config;
    struct replica_input in;
    uint64_t node;

    for (size_t it = 0; sw_map_next_key(&w->r->reports, &it, &node) != NULL;) {
        const Swarm__V1__ReplicaReport *copy = replicator_copy(w->r, node, record->id);

        if (copy != NULL) {
            (void)replica_catch_up(c, copy);
            record->size_bytes = SW_MAX(record->size_bytes, copy->image_bytes);
        }
    }
    (void)follow_rejoin(w, &c->primary);
    (void)follow_rejoin(w, &c->standby);
    in = (struct replica_input){ .primary = report_in_role(w, c->primary),
                                 .standby = report_in_role(w, c->standby) };
    if (!replica_confirm(c, &in,
                         c->state <= REPLICA_STATE(CREATING) ? may_create_again(w)
                                                             : plan_all_reported(w)))
        return;
    sw_buf_clear(&w->why);
    c->confirmed_ns = SW_MAX(c->confirmed_ns + 1, (uint64_t)w->r->now_ns);
    record->restored_ns = view_cluster(w->r->view)->restored_ns;
    record->move_to = 0;
    /* The conversion may have been canceled since, and its local volume be out of date. */
    if (record->to_local != 0)
        record->to_local += 2;
    if (c->state == REPLICA_STATE(PENDING)) /* so that no copy that turns up later is overwritten */
        pb_set_string(&record->id, "");
}

/* ---- one volume ------------------------------------------------------------------------------ */

static void update_usable_bytes(Swarm__V1__ReplicatedVolume *record, const struct replica_input *in)
{
    if (in->primary == NULL || in->primary->image_bytes == 0)
        return;
    /* This lowers it if a promoted copy has missed a resize, so that it needs no disk space to attach. */
    if (record->config->state == REPLICA_STATE(SINGLE))
        record->usable_bytes = SW_MIN(record->size_bytes, in->primary->image_bytes);
    else if (replicated_volume_is_paired(record) && in->standby != NULL &&
             SW_MIN(in->primary->image_bytes, in->standby->image_bytes) >= record->size_bytes)
        record->usable_bytes = record->size_bytes;
}

static void advance(struct review *w)
{
    Swarm__V1__ReplicatedVolume *record = w->record;
    Swarm__V1__ReplicaConfig *c = record->config;
    const Swarm__V1__ReplicaConfig before = *c;
    struct replica_input in = review_reports(w);

    if (follow_rejoin(w, &c->primary) || follow_rejoin(w, &c->standby)) {
        replica_next_epoch(c);
        return;
    }
    update_former(w);
    update_usable_bytes(record, &in);
    plan_fill(w, &in);
    growth_plan(w, &in);
    failback_update(w);
    /* Its READY may be from before the primary grew, and DRBD refuses a peer that is too small. */
    if (c->state == REPLICA_STATE(SINGLE) && in.standby != NULL)
        in.may_pair &= in.standby->image_bytes >= record->usable_bytes;
    if (!replica_advance(c, &in))
        return;
    plan_note_transition(w, &before);
    add_former(record, &before);
    if (c->state == REPLICA_STATE(SINGLE) && c->primary != before.primary)
        replicated_volume_note_failover(record, before.primary);
    w->r->placed |= c->standby != before.standby && c->standby != before.primary;
    if (c->pairing != before.pairing || c->state == REPLICA_STATE(RECOVERING))
        set_random(w->r, &record->secret, SECRET_BYTES);
    if (c->state == REPLICA_STATE(CREATING)) {
        record->usable_bytes = record->size_bytes;
        w->r->placed = true;
    }
}

static void fill_identity(struct review *w)
{
    Swarm__V1__ReplicatedVolume *record = w->record;

    if (record->id[0] == '\0')
        set_random(w->r, &record->id, ID_BYTES);
    if (record->secret[0] == '\0')
        set_random(w->r, &record->secret, SECRET_BYTES);
    if (record->port == 0) {
        record->port = free_port(w->r->view);
        w->r->placed = true;
    }
}

/* The scheduler finds the local volume in its node's description, so that must list it first. */
static bool is_copied_out(const struct review *w)
{
    const Swarm__V1__ReplicatedVolume *record = w->record;
    const Swarm__V1__ReplicaReport *copy = review_reports(w).primary;

    return record->to_local != 0 && replicated_volume_is_confirmed(w->r->view, record) &&
           copy != NULL && copy->copied_out == record->to_local &&
           local_volume_on(view_node(w->r->view, record->config->primary), w->volume->name) != NULL;
}

/* The record of the local volume that was converted would tie tasks to a copy that is gone.
 * Return: false if the scheduler has changed it in this round. */
static bool forget_local(const struct review *w, struct txn *x)
{
    const Swarm__V1__Volume *local = volume_record(w->r->view, w->volume->name);

    if (local != NULL && txn_peek(x, local->meta->key) != NULL)
        return false;
    if (local != NULL && !txn_is_deleted(x, local->meta->key))
        txn_delete(x, VIEW_VOLUME, local);
    return true;
}

void review_fini(struct review *w)
{
    pb_free(w->record);
    volume_group_fini(&w->group);
    sw_buf_fini(&w->why);
}

/* Rules 1, 9 and 12 of the protocol, for all that one review changes. A PENDING record may adopt a copy instead. */
static void assert_config_follows(const struct review *w, const Swarm__V1__ReplicatedVolume *before)
{
    const Swarm__V1__ReplicaConfig *was = before->config, *is = w->record->config;

    if (was->state == REPLICA_STATE(PENDING))
        return;
    if (replicated_volume_is_confirmed(w->r->view, before)) {
        assert(is->epoch - was->epoch == 1 || pb_equal(is, was));
        assert(is->promoted_ns == was->promoted_ns && is->confirmed_ns == was->confirmed_ns);
    } else if (!replicated_volume_is_confirmed(w->r->view, w->record)) {
        assert(is->epoch >= was->epoch);
    } else if (is->state != REPLICA_STATE(PENDING)) {
        const struct replica_input in = review_reports(w);

        assert(in.primary != NULL && (in.standby != NULL || is->state == REPLICA_STATE(SINGLE)));
    }
}

static void update(struct review *w, const Swarm__V1__ReplicatedVolume *before)
{
    Swarm__V1__ReplicatedVolume *record = w->record;

    users_group(w->r, w->volume->name, &w->group);
    if (record->config->state == REPLICA_STATE(PENDING) &&
        (!record->from_local || replicated_volume_namesake(w->r->view, w->volume->name, 0) == NULL))
        adopt_orphan(w);
    if (replicated_volume_is_confirmed(w->r->view, record))
        advance(w);
    else
        confirm(w);
    assert_config_follows(w, before);
    record->imported |= record->from_local && record->config->state > REPLICA_STATE(CREATING);
    record->from_local &= record->config->state <= REPLICA_STATE(CREATING);
    record->conversion_requested &= record->from_local;
    fill_identity(w);
    describe_hostnames(w->r->view, record, before);
    if (!pb_equal(record, before)) {
        describe_volume(w);
    } else if (w->r->now_ns < w->volume->describe_after_ns) {
        w->unsettled = true;
    } else {
        describe_volume(w);
        if (!pb_equal(record, before))
            w->volume->describe_after_ns = w->r->now_ns + DESCRIBE_NS;
    }
}

bool review_volume(struct replicator *r, struct tracked_volume *volume, struct txn *x)
{
    const Swarm__V1__Resource *stored =
        resource_find(r->view, RESOURCE_REPLICATED_VOLUME, volume->name);
    const Swarm__V1__ReplicatedVolume *before = replicated_volume_of(r->view, stored);
    SW_CLEANUP(review_fini) struct review w = { .r = r, .volume = volume };

    if (before == NULL)
        return create_for_orphan(r, volume, x) || create_for_user(r, volume, x);
    w.record = pb_clone(before);
    if (conversion_failure_is_recent(&w) || conversion_cancel_if_failing(&w, stored, x))
        return true;
    if (before->config->state == REPLICA_STATE(REMOVING)) {
        update_former(&w);
        if (!replicated_volume_is_marker(stored))
            divergence_keep_copies(&w, x);
        if (w.record->n_former == 0) {
            resource_delete(x, stored);
            return true;
        }
    } else if (is_copied_out(&w) && forget_local(&w, x)) {
        resource_delete(x, stored);
        review_retire(r, before, x);
        return true;
    } else {
        update(&w, before);
        if (volume_record(r->view, volume->name) != NULL &&
            before->config->state > REPLICA_STATE(CREATING) &&
            replicated_volume_namesake(r->view, volume->name, 0) == NULL)
            w.unsettled |= !forget_local(&w, x);
    }
    if (!pb_equal(w.record, before))
        resource_update(x, stored, w.record);
    return w.unsettled || w.record->degraded_ns != 0 || w.record->unavailable_ns != 0 ||
           w.record->n_former > 0;
}

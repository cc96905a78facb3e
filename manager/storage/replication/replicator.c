/* SPDX-License-Identifier: Apache-2.0
 * replicator.c - decides which volumes a step examines. */
#include <string.h>

#include "manager/service/scheduler/inspect.h"
#include "manager/storage/replication/loop.h"
#include "manager/view/each.h"
#include "manager/volume/policy.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"

#define TICK_NS          SW_NS_PER_S
#define SWEEP_NS         (3600 * SW_NS_PER_S) /* finds the volumes whose comparison is due */
#define VOLUMES_PER_STEP 32

struct replicator *replicator_new(const struct view *v, const struct txn_random *random)
{
    struct replicator *r = sw_calloc(1, sizeof(*r));

    r->view = v;
    r->random = random;
    sw_list_init(&r->dirty);
    sw_list_init(&r->waiting);
    return r;
}

void replicator_free(struct replicator *r)
{
    if (r != NULL)
        replicator_stop(r);
    sw_free(r);
}

void replicator_watch_orders(struct replicator *r, void (*changed)(void *arg, uint64_t node),
                             void *arg)
{
    r->orders_changed = changed;
    r->arg = arg;
}

static void send_orders(const struct replicator *r, uint64_t node)
{
    if (r->orders_changed != NULL)
        r->orders_changed(r->arg, node);
}

bool replicator_probe(struct replicator *r)
{
    if (!r->is_probing) {
        r->is_probing = true;
        send_orders(r, 0);
    }
    return plan_silent_node(r) == NULL;
}

struct tracked_volume *replicator_track(struct replicator *r, const char *name)
{
    struct tracked_volume *volume = sw_strmap_get(&r->volumes, name);

    if (volume == NULL) {
        volume = sw_calloc(1, sizeof(*volume) + strlen(name) + 1);
        strcpy(volume->name, name);
        sw_list_init(&volume->queue_link);
        sw_strmap_set(&r->volumes, volume->name, volume);
    }
    sw_list_del(&volume->queue_link);
    sw_list_push_back(&r->dirty, &volume->queue_link);
    return volume;
}

static void forget(struct replicator *r, struct tracked_volume *volume)
{
    (void)sw_strmap_del(&r->volumes, volume->name);
    sw_list_del(&volume->queue_link);
    sw_free(volume->tasks.v);
    sw_free(volume->services.v);
    sw_free(volume);
}

static void add_users_of(struct replicator *r, const struct view_service *s)
{
    users_add_service(r, s);
    service_each_task(t, s) users_add_task(r, t);
}

void replicator_start(struct replicator *r, struct scheduler *scheduler)
{
    r->scheduler = scheduler;
    r->unreported = (struct volume_unreported){ .is_stale = true };
    replicated_volume_each(stored, r->view)(void) replicator_track(r, stored->name);
    view_each_service(s, r->view)
    {
        bool mounts = replicated_mounts_any(s->s->spec->task);

        for (size_t i = 0; i < s->s->n_history; i++)
            mounts |= replicated_mounts_any(s->s->history[i]->task);
        if (mounts)
            add_users_of(r, s);
    }
    send_orders(r, 0);
}

void replicator_stop(struct replicator *r)
{
    void *entry;

    for (size_t it = 0; (entry = sw_map_next(&r->volumes, &it)) != NULL;)
        forget(r, entry);
    for (size_t it = 0; (entry = sw_map_next(&r->reports, &it)) != NULL;)
        pb_free(entry);
    sw_map_fini(&r->volumes);
    sw_map_fini(&r->reports);
    sw_map_fini(&r->comparing);
    r->scheduler = NULL;
    r->is_probing = false;
}

/* ---- changes of the view --------------------------------------------------------------------- */

static void send_orders_of(const struct replicator *r, const Swarm__V1__ReplicatedVolume *record)
{
    if (record->config->primary != 0)
        send_orders(r, record->config->primary);
    if (record->config->standby != 0)
        send_orders(r, record->config->standby);
    for (size_t i = 0; i < record->n_former; i++)
        send_orders(r, record->former[i]);
}

static void note_record(struct replicator *r, const char *name, const struct view_change *c)
{
    SW_CLEANUP(volume_group_fini) struct volume_group group = { 0 };

    users_group(r, name, &group);
    for (size_t i = 0; i < group.names.n; i++)
        (void)replicator_track(r, group.names.v[i]);
    if (c->before == NULL || c->after == NULL) {
        send_orders(r, 0);
        return;
    }
    send_orders_of(r, replicated_volume_of(r->view, c->before));
    send_orders_of(r, replicated_volume_of(r->view, c->after));
}

/* Volumes that look for a node or wait for a former one are examined at each tick anyway. */
static void note_node(struct replicator *r, const struct view_change *c)
{
    if (c->after == NULL) {
        pb_free(sw_map_del(&r->reports, c->key));
        (void)sw_map_del(&r->comparing, c->key);
    }
    replicated_volume_each(stored, r->view)
    {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(r->view, stored);

        if (replicated_volume_has_failed_on(record, c->key))
            (void)replicator_track(r, stored->name);
        if (replicated_volume_is_member(record, c->key)) {
            (void)replicator_track(r, stored->name);
            send_orders_of(r, record);
        }
    }
}

/* The first write to a local volume or folder pins the replicated volumes of its tasks. */
static void note_local_volume(struct replicator *r, const Swarm__V1__Volume *before,
                              const Swarm__V1__Volume *after)
{
    for (size_t i = 0; i < after->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = after->copies[i];
        const Swarm__V1__VolumeCopy *was = volume_copy_on(before, copy->node);

        if (copy->has_data == (was != NULL && was->has_data))
            continue;
        for (size_t k = 0; k < copy->n_users; k++) {
            const struct view_service *s = volume_user_service(r->view, after, copy->users[k]);

            if (s != NULL && replicated_mounts_any(s->s->spec->task))
                add_users_of(r, s);
        }
    }
}

void replicator_note(struct replicator *r, const struct view_change *c)
{
    const Swarm__V1__Resource *changed = resource_changed(c, RESOURCE_REPLICATED_VOLUME);

    volume_unreported_note(&r->unreported, c);
    if (changed != NULL) {
        note_record(r, changed->name, c);
    } else if (c->kind == VIEW_NODE) {
        note_node(r, c);
    } else if (c->kind == VIEW_SERVICE && c->after != NULL) {
        users_add_service(r, view_service(r->view, c->key));
    } else if (c->kind == VIEW_TASK && c->after != NULL && r->volumes.len > 0) {
        users_add_task(r, view_task(r->view, c->key));
        eviction_note_task(r, c);
    } else if (c->kind == VIEW_VOLUME && c->after != NULL && r->volumes.len > 0) {
        note_local_volume(r, c->before, c->after);
    } else if (c->kind == VIEW_CLUSTER && volume_policy_defaults_changed(c->before, c->after)) {
        replicated_volume_each(stored, r->view)(void) replicator_track(r, stored->name);
    }
}

/* ---- a step ---------------------------------------------------------------------------------- */

static void examine(struct replicator *r, struct tracked_volume *volume, struct txn *x)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(r->view, volume->name);
    size_t changes = txn_len(x);

    if (volume->tasks_changed && record != NULL && record->config->standby != 0)
        send_orders(r, record->config->standby);
    volume->tasks_changed = false;
    /* If the transaction is refused, the next tick repeats it. */
    if (review_volume(r, volume, x) || txn_len(x) > changes)
        sw_list_push_back(&r->waiting, &volume->queue_link);
    else if (volume->tasks.n + volume->services.n == 0 &&
             resource_find(r->view, RESOURCE_REPLICATED_VOLUME, volume->name) == NULL)
        forget(r, volume);
    txn_mark(x);
}

int64_t replicator_step(struct replicator *r, int64_t now_ns, struct txn *x)
{
    struct sw_list *l;

    r->now_ns = now_ns;
    if (now_ns >= r->sweep_ns && r->volumes.len > 0) {
        r->sweep_ns = now_ns + SWEEP_NS;
        replicated_volume_each(stored, r->view)(void) replicator_track(r, stored->name);
    }
    if (now_ns >= r->tick_ns) {
        r->tick_ns = now_ns + TICK_NS;
        while ((l = sw_list_pop_front(&r->waiting)) != NULL)
            sw_list_push_back(&r->dirty, l);
    }
    if (!sw_list_empty(&r->dirty) && inspect_load(r->scheduler, r->view)) {
        r->placed = false;
        txn_mark(x);
        for (size_t n = 0;
             n < VOLUMES_PER_STEP && !r->placed && (l = sw_list_pop_front(&r->dirty)) != NULL; n++)
            examine(r, sw_list_entry(l, struct tracked_volume, queue_link), x);
    }
    if (!sw_list_empty(&r->dirty))
        return now_ns;
    if (!sw_list_empty(&r->waiting))
        return r->tick_ns;
    return r->volumes.len > 0 ? SW_MAX(r->sweep_ns, r->tick_ns) : 0;
}

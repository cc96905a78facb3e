/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/manager/storage/replication/world.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "manager/trust/machine/machine.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"
#include "proto/replica_size.h"

#define TICKS_PER_S    4
#define STEPS_PER_TICK 3

int world_index(const struct world *w, uint64_t key)
{
    for (int n = 0; n < DRBD_NODES; n++) {
        if (w->nodes[n].key == key)
            return n;
    }
    return -1;
}

/* ---- the leader ---- */

static void watch(void *arg, struct model *m, const struct view_change *c)
{
    (void)m;
    replicator_note(((struct world *)arg)->replicator, c);
}

static int64_t step(void *arg, struct model *m, struct txn *x)
{
    return replicator_step(((struct world *)arg)->replicator, m->now_ns, x);
}

static void mark(void *arg, uint64_t key)
{
    struct world *w = arg;

    for (int n = 0; n < DRBD_NODES; n++)
        w->marked[n] |= key == 0 || key == w->nodes[n].key;
}

static void join(struct world *w, int n)
{
    char name[] = { 'n', (char)('0' + n), '\0' };

    w->nodes[n].key = model_node(&w->m, name, 4000000000, 1 << 30);
    w->marked[n] = true;
}

static void *edit_first(struct world *w, struct txn *x, enum view_kind kind)
{
    return txn_edit(x, view_after(w->m.view, kind, 0));
}

void world_init(struct world *w, uint64_t seed)
{
    struct txn *x;

    memset(w, 0, sizeof(*w));
    model_init(&w->m, seed);
    x = model_begin(&w->m);
    ((Swarm__V1__Network *)edit_first(w, x, VIEW_NETWORK))->spec->encrypted = true;
    model_commit(&w->m, x);
    for (int n = 0; n < DRBD_NODES; n++) {
        join(w, n);
        w->nodes[n].free_bytes = (uint64_t)100 << 30;
    }
    w->replicator = replicator_new(w->m.view, &w->m.rnd);
    replicator_watch_orders(w->replicator, mark, w);
    replicator_start(w->replicator, w->m.sched);
    w->m.orchestrator_first = true;
    w->m.watch = watch;
    w->m.step = step;
    w->m.arg = w;
    model_settle(&w->m);
}

void world_fini(struct world *w)
{
    for (int n = 0; n < DRBD_NODES; n++)
        pb_free(w->nodes[n].orders);
    replicator_free(w->replicator);
    model_fini(&w->m);
}

void world_new_leader(struct world *w)
{
    replicator_stop(w->replicator);
    model_new_leader(&w->m);
    replicator_start(w->replicator, w->m.sched);
}

void world_restore(struct world *w, const char *name, const Swarm__V1__ReplicatedVolume *record)
{
    struct txn *x = model_begin(&w->m);

    if (record != NULL)
        resource_put(x, w->m.view, RESOURCE_REPLICATED_VOLUME, name, record);
    else
        resource_delete(x, resource_find(w->m.view, RESOURCE_REPLICATED_VOLUME, name));
    ((Swarm__V1__Cluster *)edit_first(w, x, VIEW_CLUSTER))->restored_ns = (uint64_t)w->m.now_ns;
    model_commit(&w->m, x);
    world_new_leader(w);
}

/* ---- faults ---- */

static void update_state(struct world *w, int n)
{
    const struct world_node *node = &w->nodes[n];

    model_node_state(&w->m, node->key,
                     node->off || node->isolated ? NODE_STATE(DOWN) : NODE_STATE(READY));
    w->marked[n] = true;
}

void world_power(struct world *w, int node, bool on)
{
    for (size_t i = 0; !on && i < w->n_volumes; i++)
        drbd_cut_power(&w->volumes[i].drbd, node);
    if (!on)
        pb_free(sw_steal(w->nodes[node].orders));
    w->nodes[node].off = !on;
    update_state(w, node);
}

void world_isolate(struct world *w, int node, bool isolated)
{
    for (size_t i = 0; isolated && i < w->n_volumes; i++)
        drbd_break_link(&w->volumes[i].drbd, node);
    w->nodes[node].isolated = isolated;
    update_state(w, node);
}

void world_fail_disk(struct world *w, int node)
{
    for (size_t i = 0; i < w->n_volumes; i++)
        drbd_fail_disk(&w->volumes[i].drbd, node);
    w->nodes[node].disk_failed = true;
}

void world_repair(struct world *w, int node)
{
    w->nodes[node].off = w->nodes[node].isolated = w->nodes[node].disk_failed = false;
    model_node_availability(&w->m, w->nodes[node].key,
                            SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
    update_state(w, node);
}

void world_rejoin(struct world *w, int node)
{
    world_power(w, node, false);
    model_node_remove(&w->m, w->nodes[node].key);
    join(w, node);
    w->nodes[node].off = false;
}

static void join_in_place_of(struct world *w, int node, uint64_t former)
{
    struct txn *x;

    join(w, node);
    x = model_begin(&w->m);
    machine_merge(w->m.view, view_node(w->m.view, former), view_node(w->m.view, w->nodes[node].key),
                  w->m.now_ns, x);
    model_commit(&w->m, x);
    model_node_state(&w->m, w->nodes[node].key, NODE_STATE(UNKNOWN));
}

void world_replace(struct world *w, int node)
{
    world_power(w, node, false);
    join_in_place_of(w, node, w->nodes[node].key);
}

void world_clone(struct world *w, int original, int clone)
{
    for (struct world_volume *v = w->volumes; v < w->volumes + w->n_volumes; v++) {
        v->drbd.files[clone] = v->drbd.files[original];
        v->promoted_ns[clone] = v->promoted_ns[original];
        v->confirmed_ns[clone] = v->confirmed_ns[original];
    }
}

void world_take_over(struct world *w, int original, int clone)
{
    model_node_remove(&w->m, w->nodes[clone].key);
    join_in_place_of(w, clone, w->nodes[original].key);
    join(w, original);
    world_power(w, original, false);
}

void world_list_local(struct world *w, int node, const char *name)
{
    struct txn *x = model_begin(&w->m);
    Swarm__V1__NodeDescription *d =
        txn_edit_node(x, view_node(w->m.view, w->nodes[node].key))->description;

    while (d->n_volumes > 0)
        pb_free(d->volumes[--d->n_volumes]);
    if (name != NULL) {
        pb_add(&d->n_volumes, &d->volumes, pb_new(&swarm__v1__node_volume__descriptor));
        pb_set_string(&d->volumes[0]->name, name);
    }
    model_commit(&w->m, x);
}

/* ---- a node ---- */

static bool is_delayed(struct world *w)
{
    return w->delay_percent > 0 && model_below(&w->m, 100) < w->delay_percent;
}

static const Swarm__V1__ReplicaOrder *order_of(const struct world *w, int n,
                                               const struct world_volume *v)
{
    const Swarm__V1__ReplicaOrders *orders = w->nodes[n].orders;

    for (size_t i = 0; orders != NULL && i < orders->n_orders; i++) {
        if (strcmp(orders->orders[i]->id, v->id) == 0)
            return orders->orders[i];
    }
    return NULL;
}

static void receive_orders(struct world *w, int n)
{
    Swarm__V1__ReplicaOrders *orders = replicator_orders(w->replicator, w->nodes[n].key);
    const struct view_node *node = view_node(w->m.view, w->nodes[n].key);

    pb_free(w->nodes[n].orders);
    w->nodes[n].orders = orders;
    w->marked[n] = false;
    for (size_t i = 0; orders != NULL && i < orders->n_orders; i++) {
        struct world_volume *v = w->volumes;

        while (v < w->volumes + w->n_volumes && strcmp(v->id, orders->orders[i]->id) != 0)
            v++;
        if (v < w->volumes + w->n_volumes)
            continue;
        assert(w->n_volumes < WORLD_VOLUMES);
        w->n_volumes++;
        strcpy(v->id, orders->orders[i]->id);
        strcpy(v->name, orders->orders[i]->name);
        v->grows = orders->orders[i]->grows;
    }
    if (node->n->status->restored_ns != view_cluster(w->m.view)->restored_ns) {
        struct txn *x = model_begin(&w->m);

        txn_edit_node(x, node)->status->restored_ns = view_cluster(w->m.view)->restored_ns;
        model_commit(&w->m, x);
    }
}

static struct replica_decision decide(const struct world *w, int n, const struct world_volume *v)
{
    struct replica_facts f = drbd_facts(&v->drbd, n);

    f.file_system_bytes = v->file_system_bytes;
    f.copied_out = v->copied_out;
    f.fs_error = f.mounted && w->nodes[n].fs_error;
    f.promoted_ns = f.accepted != 0 ? v->promoted_ns[n] : 0;
    f.confirmed_ns = f.accepted != 0 ? v->confirmed_ns[n] : 0;
    return replica_decide(order_of(w, n, v), &f);
}

static bool is_failing(const struct world *w, int n, const struct world_volume *v,
                       enum replica_step step)
{
    const Swarm__V1__ReplicaOrder *o = order_of(w, n, v);

    if (w->nodes[n].disk_failed)
        return step == REPLICA_UP || step == REPLICA_ACCEPT;
    return w->nodes[n].disk_full && step == REPLICA_UP && o != NULL &&
           drbd_facts(&v->drbd, n).image_bytes < o->usable_bytes;
}

static bool fails_to_copy(const struct world *w, int n, enum replica_step step)
{
    return w->nodes[n].copy_error != NULL && (step == REPLICA_FORMAT || step == REPLICA_COPY_OUT);
}

static void run_step(struct world *w, int n, struct world_volume *v)
{
    const Swarm__V1__ReplicaOrder *o = order_of(w, n, v);
    const struct drbd_kernel *k = &v->drbd.kernel[n];
    const struct replica_decision d = decide(w, n, v);
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(w->m.view, v->name);
    const uint16_t size_mib = v->drbd.files[n].size_mib;
    const char *violation;
    int copies;

    if (k->broken || (!w->nodes[n].isolated && !w->nodes[k->peer].isolated &&
                      !(w->long_resync && k->resync == RESYNC_TARGET)))
        (void)drbd_progress(&v->drbd, n);
    if ((v->cannot_attach[n] && d.step == REPLICA_UP) || fails_to_copy(w, n, d.step))
        return;
    if (d.step == REPLICA_FORMAT && o->usable_bytes < w->needed_bytes)
        return;
    if (d.step != REPLICA_WAIT && d.step == w->nodes[n].stuck)
        return;
    w->nodes[n].fs_error &= d.step != REPLICA_UNMOUNT;
    if (!is_failing(w, n, v, d.step))
        drbd_run(&v->drbd, n, &d, o,
                 o != NULL ? world_index(w, o->config->primary + o->config->standby - o->node) : 0);
    if (o != NULL && d.step == REPLICA_ACCEPT && !is_failing(w, n, v, d.step)) {
        v->promoted_ns[n] = o->config->promoted_ns;
        v->confirmed_ns[n] = o->config->confirmed_ns;
    }
    if (w->nodes[n].disk_full)
        v->drbd.files[n].size_mib = SW_MIN(v->drbd.files[n].size_mib, size_mib);
    if (o != NULL && (d.step == REPLICA_FORMAT ||
                      (d.step == REPLICA_RESIZE && (d.force || k->link == REPLICA_CONNECTED))))
        v->file_system_bytes = o->usable_bytes;
    /* DRBD would refuse the connection. */
    assert(k->link != REPLICA_CONNECTED || k->broken ||
           drbd_facts(&v->drbd, n).image_bytes >= v->file_system_bytes);
    if (o != NULL && d.step == REPLICA_COPY_OUT)
        v->copied_out = o->to_local;
    violation = drbd_write(&v->drbd, &copies);
    if (violation != NULL &&
        (o == NULL || o->name[0] != '\0' || (record != NULL && strcmp(record->id, v->id) == 0))) {
        fprintf(stderr, "volume %s: %s\n", v->name, violation);
        assert(violation == NULL);
    }
    v->drbd.has_data &= violation == NULL; /* a user has removed it */
}

static void send_reports(struct world *w, int n)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ReplicaReports *all = pb_new(&swarm__v1__replica_reports__descriptor);
    uint64_t images_bytes = 0;

    for (struct world_volume *v = w->volumes; v < w->volumes + w->n_volumes; v++) {
        Swarm__V1__ReplicaConfig accepted = config_unpack(&v->drbd.files[n].accepted);
        Swarm__V1__ReplicaReport r = SWARM__V1__REPLICA_REPORT__INIT;
        const struct replica_facts f = drbd_facts(&v->drbd, n);

        accepted.promoted_ns = v->promoted_ns[n];
        accepted.confirmed_ns = v->confirmed_ns[n];
        r.id = v->id;
        r.name = v->name;
        r.accepted = &accepted;
        r.node = v->drbd.files[n].node;
        r.status = decide(w, n, v).status;
        drbd_report(&v->drbd, n, &r);
        r.move_checked = order_of(w, n, v) != NULL && order_of(w, n, v)->moving;
        r.image_bytes = f.image_bytes;
        r.connected = f.link == REPLICA_CONNECTED;
        r.inconsistent = f.disk == REPLICA_DISK_INCONSISTENT;
        r.frozen = f.suspended;
        r.in_use = f.in_use;
        r.copied_out = v->copied_out;
        r.grows = v->grows;
        r.needed_bytes = f.primary ? w->needed_bytes : 0;
        if (f.mounted) {
            r.total_bytes = r.file_system_bytes = v->file_system_bytes;
            r.used_bytes = v->used_bytes + (r.total_bytes * w->used_percent + 99) / 100;
            r.inodes_percent = v->inodes * REPLICA_INODE_BYTES * 100 / r.total_bytes;
        }
        if (w->nodes[n].counts_images)
            images_bytes += f.image_bytes;
        if (fails_to_copy(w, n, decide(w, n, v).step))
            r.error = (char *)(uintptr_t)w->nodes[n].copy_error;
        r.fs_error = f.mounted && w->nodes[n].fs_error;
        if (w->edit_report != NULL)
            w->edit_report(n, order_of(w, n, v), &r);
        if (f.accepted != 0)
            pb_add(&all->n_copies, &all->copies, pb_clone(&r));
    }
    if (w->nodes[n].unsupported != NULL)
        pb_set_string(&all->unsupported, w->nodes[n].unsupported);
    assert(images_bytes <= w->nodes[n].free_bytes);
    all->free_bytes = w->nodes[n].free_bytes - images_bytes;
    if (w->nodes[n].orders != NULL || all->n_copies > 0)
        replicator_report(w->replicator, w->nodes[n].key, all);
}

/* @in_use: gets the volumes of @t if it runs. */
static Swarm__V1__TaskState next_state(struct world *w, int n, const struct view_task *t,
                                       bool *in_use)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    bool running = status_state(t->t) == TASK_STATE(RUNNING);
    size_t ready = 0;

    if (t->t->desired >= TASK_STATE(SHUTDOWN))
        return TASK_STATE(SHUTDOWN);
    replicated_task_volumes(t, &names);
    for (const struct world_volume *v = w->volumes; v < w->volumes + w->n_volumes; v++)
        ready += sw_strs_has(&names, v->name) &&
                 (running ? v->drbd.kernel[n].in_use : decide(w, n, v).usable);
    if (ready < names.n)
        return running ? TASK_STATE(FAILED) : TASK_STATE(PREPARING);
    if (t->t->desired == TASK_STATE(READY))
        return TASK_STATE(READY);
    for (size_t i = 0; i < w->n_volumes; i++)
        in_use[i] |=
            sw_strs_has(&names, w->volumes[i].name) && w->volumes[i].drbd.kernel[n].mounted;
    return TASK_STATE(RUNNING);
}

static void reject(struct world *w, const struct view_task *t, const char *error,
                   enum sw_task_reason reason)
{
    struct txn *x = model_begin(&w->m);
    Swarm__V1__TaskStatus *s = txn_edit_task(x, t)->status;

    s->state = TASK_STATE(REJECTED);
    s->applied_ns = s->timestamp_ns = (uint64_t)w->m.now_ns;
    pb_set_string(&s->err, error);
    s->reason = reason;
    model_commit(&w->m, x);
}

static void run_tasks(struct world *w, int n)
{
    bool in_use[WORLD_VOLUMES] = { false };

    sw_list_each(l, &view_node(w->m.view, w->nodes[n].key)->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

        if (status_state(t->t) < TASK_STATE(ASSIGNED) || status_ended(t->t))
            continue;
        if (w->nodes[n].start_error != NULL && t->t->desired == TASK_STATE(RUNNING) &&
            status_state(t->t) < TASK_STATE(RUNNING))
            reject(w, t, w->nodes[n].start_error,
                   w->nodes[n].blames_the_image ? SW_REASON_NOT_RUNNABLE : SW_REASON_START_FAILED);
        else
            model_report(&w->m, t->o->key, next_state(w, n, t, in_use));
    }
    for (size_t i = 0; i < w->n_volumes; i++)
        w->volumes[i].drbd.kernel[n].in_use = in_use[i];
}

static void tick(struct world *w, int n)
{
    bool reachable = !w->nodes[n].isolated;

    if (reachable && w->marked[n] && !is_delayed(w))
        receive_orders(w, n);
    for (size_t i = 0; i < STEPS_PER_TICK * w->n_volumes; i++) {
        if (!is_delayed(w))
            run_step(w, n, &w->volumes[i % w->n_volumes]);
    }
    /* A session begins with the orders. */
    if (reachable && !is_delayed(w) &&
        (!w->marked[n] || replicator_reports(w->replicator, w->nodes[n].key) != NULL))
        send_reports(w, n);
    if (reachable && !is_delayed(w))
        run_tasks(w, n);
}

void world_tick(struct world *w)
{
    for (int n = 0; n < DRBD_NODES; n++) {
        if (!w->nodes[n].off)
            tick(w, n);
    }
    model_advance(&w->m, MODEL_S(1) / TICKS_PER_S);
}

void world_run(struct world *w, unsigned seconds)
{
    for (unsigned i = 0; i < seconds * TICKS_PER_S; i++)
        world_tick(w);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/exclusive/exclusive.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/service/exclusive.h"
#include "common/rules/settings/settings.h"
#include "common/rules/task_status.h"
#include "manager/service/exclusive/labels.h"
#include "manager/service/exclusive/occupants.h"
#include "manager/view/each.h"
#include "manager/view/exclusive.h"
#include "manager/view/job/one_off.h"
#include "manager/view/key_queue.h"
#include "manager/view/loader.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "proto/pb.h"

#define STATE(x) SWARM__V1__TASK_STATE__TASK_##x

#define DRIFT_DIVISOR     20          /* a node's clock may be 5 % slower than the leader's */
#define KILL_NS           SW_NS_PER_S /* for SIGKILL to take effect */
#define STEP_TASKS_MAX    200         /* from each queue, to keep a round short */
#define STEP_SERVICES_MAX 8           /* each is written whole */
#define WAITING_MAX       10000 /* further requests are dropped, and their nodes repeat them */

struct exclusive {
    const struct view *view;
    int64_t elected_ns;
    bool active; /* the cluster has or had exclusive tasks; until then nothing is indexed */
    bool loaded; /* @occupants is complete */
    struct view_loader loader;
    struct occupants occupants;
    struct keys changed; /* tasks whose lease may have to be ended or updated */
    struct keys waiting; /* tasks that have asked for a vacant slot */
    int64_t scan_ns;     /* no lease expires earlier; INT64_MAX: there is none */

    struct view_loader services;
    struct keys outdated; /* services that may need exclusive_amend() */
};

struct exclusive *exclusive_new(const struct view *v, int64_t now_ns)
{
    static const enum view_kind kinds[] = { VIEW_SERVICE };
    struct exclusive *e = sw_calloc(1, sizeof(*e));

    e->view = v;
    e->elected_ns = now_ns;
    e->scan_ns = INT64_MAX;
    sw_list_init(&e->occupants.all);
    view_loader_start(&e->services, kinds, SW_ARRAY_LEN(kinds));
    return e;
}

void exclusive_free(struct exclusive *e)
{
    if (e == NULL)
        return;
    occupants_fini(&e->occupants);
    keys_fini(&e->changed);
    keys_fini(&e->waiting);
    keys_fini(&e->outdated);
    sw_free(e);
}

/* ---- following the view ---------------------------------------------------------------------- */

static void load(struct exclusive *e)
{
    static const enum view_kind kinds[] = { VIEW_TASK };

    e->active = true;
    e->loaded = false;
    view_loader_start(&e->loader, kinds, SW_ARRAY_LEN(kinds));
}

/* Idempotent, so it does not matter whether the loader has passed the task. */
static void note_task(void *arg, const struct view_change *c)
{
    struct exclusive *e = arg;
    const struct occupant *o = occupants_update(
        &e->occupants, c->key, c->after != NULL ? view_task(e->view, c->key) : NULL);

    if (o != NULL && o->has_lease)
        keys_push(&e->changed, c->key);
}

/* The machine at a new address may be a copy, while the original is cut off and runs the tasks. */
static void note_node(struct exclusive *e, const struct view_change *c)
{
    const struct view_node *node = view_node(e->view, c->key);

    if (node == NULL || c->before == NULL || c->after == NULL ||
        strcmp(node_peer_addr(c->before), node_peer_addr(c->after)) == 0)
        return;
    node_each_task(t, node)
    {
        if (t->t->lease == NULL)
            continue;
        if (!e->active)
            load(e);
        occupants_update(&e->occupants, t->o->key, t)->node_moved = true;
        keys_push(&e->changed, t->o->key);
    }
}

static void check_default(struct exclusive *e, const struct view_service *s,
                          const struct view_node *node)
{
    if (s != NULL && exclusive_is_outdated(e->view, s, node))
        keys_push(&e->outdated, s->o->key);
}

/* The default depends on the specification, and on what the nodes of the tasks report. */
static void note_default(void *arg, const struct view_change *c)
{
    struct exclusive *e = arg;

    if (c->after == NULL)
        return;
    if (c->kind == VIEW_SERVICE) {
        check_default(e, view_service(e->view, c->key), NULL);
    } else if (c->kind == VIEW_TASK) {
        const Swarm__V1__Task *before = c->before, *after = c->after;

        if (after->node != (before != NULL ? before->node : 0))
            check_default(e, view_service(e->view, after->service),
                          view_node(e->view, after->node));
    } else if (c->kind == VIEW_NODE && view_node(e->view, c->key) != NULL) {
        const struct view_node *node = view_node(e->view, c->key);

        node_each_task(t, node) check_default(e, t->service, node);
    }
}

void exclusive_note(struct exclusive *e, const struct view_change *c)
{
    note_default(e, c);
    if (c->kind == VIEW_NODE)
        note_node(e, c);
    if (!e->active)
        return;
    if (c->kind == VIEW_TASK)
        note_task(e, c);
    else if (c->kind == VIEW_SERVICE && c->before != NULL && !exclusive_service(c->before) &&
             exclusive_service(c->after))
        load(e); /* its existing tasks now occupy their slots */
}

/* ---- time ------------------------------------------------------------------------------------ */

static int64_t with_margin(int64_t lease_ns)
{
    return lease_ns + lease_ns / DRIFT_DIVISOR + KILL_NS;
}

static void extend(struct exclusive *e, struct occupant *o, const Swarm__V1__Task *t,
                   int64_t now_ns)
{
    o->expires_ns = now_ns + with_margin(t->lease->duration_ns);
    e->scan_ns = SW_MIN(e->scan_ns, o->expires_ns);
}

static bool has_expired(const struct occupant *o, int64_t now_ns)
{
    return o->expires_ns != 0 && now_ns >= o->expires_ns;
}

/* A restored store lacks the leases that were granted after its last write. */
static bool may_lack_leases(const struct exclusive *e)
{
    const Swarm__V1__Cluster *c = view_cluster(e->view);

    return c->restored_ns != c->leases_known_since_ns;
}

/* ---- requests -------------------------------------------------------------------------------- */

static char *describe_occupant(const struct exclusive *e, const struct occupant *o)
{
    const struct view_task *t = view_task(e->view, o->task);
    const char *node = t->node != NULL && t->node->n->description != NULL
                           ? t->node->n->description->hostname
                           : "a removed node";
    char duration[SW_DURATION_MAX];

    if (!o->has_lease && view_task_is_away(t))
        return sw_asprintf("exclusive: task %.12s has no lease and may still be running on %.64s; "
                           "waiting until that node returns or is removed",
                           t->o->id, node);
    if (!o->has_lease || (!view_task_is_away(t) && !status_ended(t->t)))
        return sw_asprintf("exclusive: waiting for task %.12s on %.64s to stop", t->o->id, node);
    sw_duration_format(t->t->lease->duration_ns, duration);
    return sw_asprintf("exclusive: waiting for the lease (%s) of task %.12s on %.64s to expire",
                       duration, t->o->id, node);
}

/* Return: why @t must not start, to be released with sw_free(); NULL if it may. */
static char *reason_to_wait(const struct exclusive *e, const struct view_task *t, int64_t now_ns)
{
    const struct occupant *other = occupants_other(&e->occupants, t);
    const struct occupant *own = sw_map_get(&e->occupants.by_task, t->o->key);

    if (other != NULL)
        return describe_occupant(e, other);
    if (own != NULL && own->node_moved)
        return sw_strdup(
            "exclusive: waiting for the lease of the node's previous address to expire");
    if (may_lack_leases(e) &&
        now_ns < e->elected_ns + with_margin(exclusive_lease_ns(view_task_spec(t, NULL))))
        return sw_strdup(
            "exclusive: waiting for leases from before the restore of the cluster to expire");
    return NULL;
}

static bool wants_to_start(const struct view_task *t)
{
    return t != NULL && (t->service != NULL || one_off_of(t->t) != NULL) &&
           t->t->desired >= STATE(RUNNING) && task_is_live(t->t) && exclusive_task(t);
}

/* An expired lease is not renewed, because its removal may already have been proposed. */
static void renew(struct exclusive *e, const struct view_task *t, int64_t now_ns,
                  Swarm__V1__TaskLeaseReply *reply)
{
    struct occupant *o = occupants_update(&e->occupants, t->o->key, t);

    if (has_expired(o, now_ns) || status_ended(t->t))
        return;
    extend(e, o, t->t, now_ns);
    if (o->node_moved)
        keys_push(&e->changed, t->o->key);
    o->node_moved = false;
    reply->granted[reply->n_granted++] = t->o->key;
}

static void answer_waiting(struct exclusive *e, const struct view_task *t, int64_t now_ns,
                           Swarm__V1__TaskLeaseReply *reply)
{
    SW_CLEANUP(sw_free_ptr) char *reason = reason_to_wait(e, t, now_ns);

    if (reason != NULL) {
        Swarm__V1__TaskLeaseRefusal *r = pb_new(&swarm__v1__task_lease_refusal__descriptor);

        r->task = t->o->key;
        pb_set_string(&r->reason, reason);
        pb_add(&reply->n_refused, &reply->refused, r);
    } else if (t->t->lease != NULL && e->loaded) {
        renew(e, t, now_ns, reply);
    } else if (e->waiting.n < WAITING_MAX) {
        keys_push(&e->waiting, t->o->key);
    }
}

bool exclusive_answer(struct exclusive *e, uint64_t node,
                      const Swarm__V1__TaskLeaseRequest *request, int64_t now_ns,
                      Swarm__V1__TaskLeaseReply *reply)
{
    if (!e->active)
        load(e);
    reply->granted =
        sw_calloc(request->n_running + request->n_waiting + 1, sizeof(*reply->granted));
    for (size_t i = 0; i < request->n_running; i++) {
        const struct view_task *t = view_task(e->view, request->running[i]);

        if (t != NULL && t->t->node == node && t->t->lease != NULL)
            renew(e, t, now_ns, reply);
    }
    for (size_t i = 0; i < request->n_waiting; i++) {
        const struct view_task *t = view_task(e->view, request->waiting[i]);

        if (wants_to_start(t) && t->t->node == node)
            answer_waiting(e, t, now_ns, reply);
    }
    return e->waiting.n > 0 || e->changed.n > 0 || !e->loaded;
}

/* ---- steps ----------------------------------------------------------------------------------- */

/* REJECTED and ORPHANED may have been written by a manager. An exit code together with `interrupted`
 * means that the node has lost contact with the shim, and has not seen the exit. */
static bool has_reported_exit(const Swarm__V1__Task *t)
{
    return status_ended(t) && status_state(t) <= STATE(FAILED) &&
           !(t->status->interrupted && t->status->has_exit_code);
}

static void scan(struct exclusive *e, int64_t now_ns)
{
    e->scan_ns = INT64_MAX;
    sw_list_each(l, &e->occupants.all)
    {
        const struct occupant *o = sw_list_entry(l, struct occupant, link);

        if (has_expired(o, now_ns))
            keys_push(&e->changed, o->task);
        else if (o->expires_ns != 0)
            e->scan_ns = SW_MIN(e->scan_ns, o->expires_ns);
    }
}

/* Stores for the next leader where the holder of the lease is. Return: false if nothing has changed. */
static bool store_holder(const struct occupant *o, const struct view_task *t, struct txn *x)
{
    const char *address =
        o->node_moved || t->node == NULL ? t->t->lease->address : node_peer_addr(t->node->n);
    Swarm__V1__TaskLease *lease;

    if (t->t->lease->node_moved == o->node_moved && strcmp(t->t->lease->address, address) == 0)
        return false;
    lease = txn_edit_task(x, t)->lease;
    lease->node_moved = o->node_moved;
    pb_set_string(&lease->address, address);
    return true;
}

static void update_leases(struct exclusive *e, int64_t now_ns, struct txn *x)
{
    uint64_t key;

    for (size_t n = SW_MIN(e->changed.n, STEP_TASKS_MAX); n > 0 && keys_pop(&e->changed, &key);
         n--) {
        const struct view_task *t = view_task(e->view, key);
        struct occupant *o = occupants_update(&e->occupants, key, t);

        if (o == NULL || !o->has_lease)
            continue;
        if (o->expires_ns == 0) /* the previous leader may have renewed it just now */
            extend(e, o, t->t, now_ns);
        if (has_expired(o, now_ns) || (!o->node_moved && has_reported_exit(t->t)))
            pb_free(sw_steal(txn_edit_task(x, t)->lease));
        else if (!store_holder(o, t, x))
            continue;
        txn_mark(x);
        keys_push(&e->changed, key); /* the transaction may be refused */
    }
}

static Swarm__V1__Cluster *edit_cluster(const struct exclusive *e, struct txn *x)
{
    return txn_edit(x, view_object(e->view, view_cluster(e->view)->meta->key));
}

/* @taken: the slots of the leases that this step has begun. */
static void begin_lease(const struct exclusive *e, const struct view_task *t, int64_t now_ns,
                        struct sw_map *taken, struct txn *x)
{
    SW_CLEANUP(sw_free_ptr) char *reason = reason_to_wait(e, t, now_ns);
    SW_CLEANUP(sw_free_ptr) char *slot = occupants_slot_name(t);
    Swarm__V1__TaskLease *lease;

    if (reason != NULL || sw_strmap_get(taken, slot) != NULL)
        return;
    lease = pb_new(&swarm__v1__task_lease__descriptor);
    pb_set_string(&lease->slot, slot);
    if (t->node != NULL)
        pb_set_string(&lease->address, node_peer_addr(t->node->n));
    lease->duration_ns = exclusive_lease_ns(view_task_spec(t, NULL));
    txn_edit_task(x, t)->lease = lease;
    txn_mark(x);
    sw_strmap_set(taken, lease->slot, lease);
}

static void begin_leases(struct exclusive *e, int64_t now_ns, struct txn *x)
{
    SW_CLEANUP(sw_map_fini) struct sw_map taken = { 0 };
    uint64_t key;

    if (!view_cluster(e->view)
             ->has_task_leases) { /* first, so that every later leader loads them */
        edit_cluster(e, x)->has_task_leases = true;
        txn_mark(x);
        return;
    }
    for (size_t n = 0; n < STEP_TASKS_MAX && keys_pop(&e->waiting, &key); n++) {
        const struct view_task *t = view_task(e->view, key);

        /* Another loop may be stopping the task in this round. */
        if (wants_to_start(t) && t->t->lease == NULL && txn_peek(x, key) == NULL &&
            !txn_is_deleted(x, key))
            begin_lease(e, t, now_ns, &taken, x);
    }
}

/* Records that the longest possible lease from before a restore is over, so that later leaders do not
 * wait for it again. Return: when that is due; INT64_MAX if it is not. */
static int64_t finish_restore(const struct exclusive *e, int64_t now_ns, struct txn *x)
{
    int64_t due_ns;

    if (!may_lack_leases(e))
        return INT64_MAX;
    due_ns = e->elected_ns + with_margin(sw_setting_find(SW_LABEL_EXCLUSIVE_LEASE)->max);
    if (now_ns < due_ns)
        return due_ns;
    edit_cluster(e, x)->leases_known_since_ns = view_cluster(e->view)->restored_ns;
    txn_mark(x);
    return INT64_MAX;
}

/* Return: true if there is more to do. */
static bool amend_services(struct exclusive *e, struct txn *x)
{
    const bool loaded = view_loader_run(&e->services, e->view, note_default, e);
    uint64_t key;

    for (size_t n = SW_MIN(e->outdated.n, STEP_SERVICES_MAX); n > 0 && keys_pop(&e->outdated, &key);
         n--) {
        const struct view_service *s = view_service(e->view, key);

        if (s == NULL || !exclusive_is_outdated(e->view, s, NULL))
            continue;
        if (txn_peek(x, key) == NULL && !txn_is_deleted(x, key))
            exclusive_amend(s, x);
        check_default(e, s, NULL); /* the transaction may be refused */
    }
    return !loaded || e->outdated.n > 0;
}

static int64_t step_leases(struct exclusive *e, int64_t now_ns, struct txn *x)
{
    const Swarm__V1__Cluster *c = view_cluster(e->view);
    int64_t next_ns;

    if (c == NULL || (!e->active && !c->has_task_leases))
        return 0;
    if (!e->active)
        load(e);
    e->loaded = view_loader_run(&e->loader, e->view, note_task, e);
    if (now_ns >= e->scan_ns)
        scan(e, now_ns);
    update_leases(e, now_ns, x);
    if (e->loaded && e->waiting.n > 0)
        begin_leases(e, now_ns, x);
    next_ns = finish_restore(e, now_ns, x);
    if (!e->loaded || e->changed.n > 0 || e->waiting.n > 0)
        return 1;
    next_ns = SW_MIN(next_ns, e->scan_ns);
    return next_ns != INT64_MAX ? next_ns - now_ns : 0;
}

int64_t exclusive_step(struct exclusive *e, int64_t now_ns, struct txn *x)
{
    const int64_t delay_ns = step_leases(e, now_ns, x);

    return amend_services(e, x) ? 1 : delay_ns;
}

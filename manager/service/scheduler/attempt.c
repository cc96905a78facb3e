/* SPDX-License-Identifier: Apache-2.0
 * attempt.c - one specification's pending tasks: find nodes, or say why there are none. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/node/release.h"
#include "common/rules/task_status.h"
#include "manager/service/scheduler/policy/affinity.h"
#include "manager/service/scheduler/policy/restore_hold.h"
#include "manager/service/scheduler/scheduler_priv.h"
#include "manager/service/scheduler/shortage.h"
#include "manager/service/scheduler/volume_affinity.h"
#include "manager/view/job/one_off.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/host_name/host_name.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/rename.h"
#include "manager/volume/replicated/mount.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"

/* In a larger group of pending tasks, a status is not rewritten just because another amount of a
 * resource is free now. */
#define REFRESHED_TASKS_MAX 16
/* So many copies of a volume are examined in the time of placing one task. */
#define COPIES_PER_TASK 256

static const Swarm__V1__Task *current(const struct attempt *a, const struct view_task *vt)
{
    return txn_current(a->txn, vt->o);
}

/* Return: the task that @vt replaces, if that still holds its resources on a node. */
static const struct view_task *predecessor(const struct attempt *a, const struct view_task *vt)
{
    const struct view_task *old = view_task(a->f.view, current(a, vt)->replaces);

    return old != NULL && old->t->node != 0 && !status_ended(old->t) &&
                   status_state(old->t) >= SWARM__V1__TASK_STATE__TASK_ASSIGNED
               ? old
               : NULL;
}

static void remember(struct attempt *a, uint64_t key, uint32_t node, const Swarm__V1__Task *t)
{
    struct tentative *x = sw_calloc(1, sizeof(*x));

    *x = (struct tentative){ .task = key, .spec = a->spec, .node = node };
    for (size_t i = 0; i < t->n_assigned_generic; i++)
        pb_add(&x->n_generic, &x->generic, pb_clone(t->assigned_generic[i]));
    sw_map_set(&a->s->tentative, key, x);
    sched_charge(a->s, a->spec, node, x->generic, x->n_generic, true);
}

/* @t has just got its node, and its homes. */
static void settle_replica(struct attempt *a, const struct view_task *vt, Swarm__V1__Task *t)
{
    const Swarm__V1__NodeDescription *d = view_node(a->f.view, t->node)->n->description;
    /* A node of the previous release would give the container the default name, and new files. */
    const bool is_able = d != NULL && d->release >= SW_RELEASE;
    char name[HOST_NAME_BYTES];

    if (t->replica != NULL && (!is_able || t->replica->node != t->node))
        pb_free(sw_steal(t->replica));
    /* Two containers cannot have the files at once, whatever the order of updates. */
    t->in_place |= t->replica != NULL && predecessor(a, vt) != NULL;
    if (!is_able || !host_name_choose(&a->s->volumes.batch, vt, t, name))
        return;
    if (t->replica == NULL)
        t->replica = pb_new(&swarm__v1__task_replica__descriptor);
    pb_set_string(&t->replica->hostname, name);
}

/* @answer is that of volume_affinity_find(); NULL: ask again. */
static void assign(struct attempt *a, const struct view_task *vt, uint32_t node, bool in_place,
                   const struct volume_answer *answer)
{
    SW_CLEANUP(volume_answer_fini) struct volume_answer asked = { 0 };
    Swarm__V1__Task *t = txn_edit_task(a->txn, vt);
    const bool preassigned = t->node != 0;

    t->node = a->s->nodes.rare[node].key;
    t->in_place |= in_place;
    if (answer == NULL)
        volume_affinity_find(&a->s->volumes, &a->f, vt, a->now_ns, &asked);
    volume_answer_apply(answer != NULL ? answer : &asked, &a->s->volumes, t);
    settle_replica(a, vt, t);
    nodes_generic_pick(&a->s->nodes, node, a->spec, &t->n_assigned_generic, &t->assigned_generic);
    status_write(t, SWARM__V1__TASK_STATE__TASK_ASSIGNED, a->now_ns,
                 preassigned ? "scheduler confirmed task can run on preassigned node"
                             : "scheduler assigned task to node",
                 "");
    remember(a, vt->o->key, node, t);
    txn_mark(a->txn);
}

/* Sets the task's error to @why, unless @reason and the first @compared bytes are the same already. */
static void explain(struct attempt *a, const struct view_task *vt, enum sw_task_reason reason,
                    const char *why, size_t compared)
{
    const Swarm__V1__Task *t = current(a, vt);
    const bool same_text = t->status != NULL && strncmp(t->status->err, why, compared) == 0;
    Swarm__V1__Task *edit;

    if (same_text && t->status->reason == (uint32_t)reason)
        return;
    edit = txn_edit_task(a->txn, vt);
    if (!same_text) /* otherwise an earlier release wrote it, and the wait keeps its start time */
        status_write(edit, SWARM__V1__TASK_STATE__TASK_PENDING, a->now_ns,
                     "pending task scheduling", why);
    edit->status->reason = (uint32_t)reason;
    txn_mark(a->txn);
}

/* ---- in-place replacement -------------------------------------------------------------------- */

/* Return: true if @vt would fit on its predecessor's node once that task is gone. @node is set to
 * that node. */
static bool fits_in_place(struct attempt *a, const struct view_task *vt, uint32_t *node)
{
    const struct view_task *old = predecessor(a, vt);
    const struct spec *spec = old != NULL ? specs_find(a->svc, old->t->spec_version) : NULL;
    uint64_t preassigned = current(a, vt)->node;
    struct node_load load;
    struct filter_run f;
    bool fits;

    if (spec == NULL || spec->version != old->t->spec_version ||
        (preassigned != 0 && preassigned != old->t->node))
        return false;
    *node = nodes_find(&a->s->nodes, old->t->node);
    if (*node == NODES_NONE)
        return false;
    load = (struct node_load){ spec, old->t->assigned_generic, old->t->n_assigned_generic,
                               status_wanted(old->t) };
    nodes_release(&a->s->nodes, *node, &load);
    f = a->f;
    f.gone = load.active;
    fits = filter_node(&f, *node);
    nodes_charge(&a->s->nodes, *node, &load);
    return fits;
}

/* A task that waits for its predecessor to end can be prepared next to it, since the two never run
 * at once. Where that is not possible, the orchestrator stops the predecessor first.
 * Return: true if the task was assigned. */
static bool try_in_place(struct attempt *a, const struct view_task *vt)
{
    uint32_t node;

    if (current(a, vt)->desired != SWARM__V1__TASK_STATE__TASK_READY ||
        !fits_in_place(a, vt, &node))
        return false;
    if (a->spec->n_generic == 0) { /* a generic resource can be assigned to only one task */
        assign(a, vt, node, true, NULL);
        return true;
    }
    if (!current(a, vt)->in_place)
        txn_edit_task(a->txn, vt)->in_place = true;
    return false;
}

/* ---- preassigned and unassigned tasks -------------------------------------------------------- */

/* Lists a task that fits nowhere. @why_hash is 0 unless the reason holds for every ordinary task,
 * that is, one without a node, a predecessor or a volume of its own. */
static void keep_waiting(struct attempt *a, const struct view_task *vt, uint64_t why_hash)
{
    struct spec *p = a->spec;

    /* What the allocator made PENDING in this round comes back with the note of that change. */
    if (status_state(vt->t) != SWARM__V1__TASK_STATE__TASK_PENDING ||
        txn_draft(a->txn, vt->o->key) != NULL)
        return;
    keys_push(&p->waiting, vt->o->key);
    if (why_hash != p->why_hash)
        p->alike = 0;
    p->why_hash = why_hash;
    p->alike += why_hash != 0;
    if (sw_list_empty(&p->blocked)) {
        p->not_before_ns = a->now_ns + SCHED_RETRY_NS;
        sw_list_push_back(&a->s->blocked, &p->blocked);
    }
}

static void wait_because(struct attempt *a, const struct view_task *vt, enum sw_task_reason reason,
                         const char *why)
{
    explain(a, vt, reason, why, SIZE_MAX);
    keep_waiting(a, vt, 0);
}

static void try_preassigned(struct attempt *a, const struct view_task *vt)
{
    uint32_t node = nodes_find(&a->s->nodes, current(a, vt)->node);
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;

    if (node == NODES_NONE)
        return; /* its node is gone: the orchestrator removes it */
    memset(a->f.refused, 0, sizeof(a->f.refused));
    if (filter_node(&a->f, node)) {
        assign(a, vt, node, false, NULL);
        return;
    }
    if (try_in_place(a, vt))
        return;
    filter_explain(&a->f, &why);
    (void)shortage_summarize(&a->f, node, node + 1, &why);
    wait_because(a, vt, SW_REASON_NONE, sw_buf_str(&why));
}

static void bind_to_data(struct attempt *a, const struct view_task *vt)
{
    SW_CLEANUP(volume_answer_fini) struct volume_answer answer = { 0 };

    if (volume_tracker_is_behind(&a->s->volumes))
        return;
    volume_affinity_find(&a->s->volumes, &a->f, vt, a->now_ns, &answer);
    volume_answer_bind(&answer, &a->s->volumes);
}

bool attempt_is_held(struct attempt *a, const struct view_task *vt, uint64_t *primary,
                     enum sw_task_reason *reason, struct sw_buf *why)
{
    const struct view *v = a->f.view;

    *primary = 0;
    *reason = SW_REASON_RESTORE_HOLD;
    if (restore_hold_applies(v, vt, why))
        return true;
    *reason = SW_REASON_NONE;
    if (vt->service != NULL && rename_holds(v, vt->service->s, why))
        return true;
    if (replicated_mount_explain_invalid(v, vt, why))
        *reason = SW_REASON_REPLICA_UNAVAILABLE;
    else if (replicated_mounts_any(a->spec->task) || local_data_any(v, a->svc->msg, a->spec->task))
        *reason = replicated_task_wait(v, vt, primary, why);
    if (*reason != SW_REASON_NONE)
        return true;
    *reason = SW_REASON_WRITER_STOPPING;
    if (current(a, vt)->node != 0 ||
        !stopping_writers_check(&a->s->writers, &a->f, vt, a->now_ns, why))
        return false;
    bind_to_data(a, vt);
    return true;
}

/* No other node can run the task, so a primary takes it even while it is drained or about to reboot. */
static void try_primary(struct attempt *a, const struct view_task *vt, uint64_t primary,
                        const struct volume_answer *answer)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    const struct view_node *n = view_node(a->f.view, primary);
    const struct view_task *old = predecessor(a, vt);
    uint32_t node = nodes_find(&a->s->nodes, primary);
    enum filter k = FILTER_READY;

    if ((node_is_drained(view_node_msg(n)) || (n != NULL && node_reboot_is_planned(n->n))) &&
        node_is_ready(n->n))
        k++;
    while (k < FILTERS && filter_types[k].passes(&a->f, node))
        k++;
    if (k == FILTERS) {
        assign(a, vt, node, false, answer);
        return;
    }
    if (old != NULL && old->t->node == primary && try_in_place(a, vt))
        return;
    sw_buf_printf(&why, "its replicated volume is on %s, which %s", view_node_name(n),
                  filter_types[k].phrase);
    wait_because(a, vt, SW_REASON_NONE, sw_buf_str(&why));
}

/* Return: true if the task was assigned to the node of its predecessor, for the sake of other
 * services' affinities. */
static bool try_followed_node(struct attempt *a, const struct view_task *vt)
{
    uint32_t node;

    if (a->svc->policy == NULL)
        return false;
    node = affinity_previous_node(&a->f, view_task(a->f.view, vt->t->replaces), a->now_ns);
    if (node == NODES_NONE)
        return false;
    assign(a, vt, node, false, NULL);
    return true;
}

/* A program that crashes stays with its files. Only a node that rejects the task again and again is given up.
 * Return: true if the task was assigned to the node of the container that it continues. */
static bool try_container_node(struct attempt *a, const struct view_task *vt)
{
    const Swarm__V1__TaskReplica *replica = current(a, vt)->replica;
    const struct view_task *old = view_task(a->f.view, current(a, vt)->replaces);
    const uint32_t node = replica != NULL ? nodes_find(&a->s->nodes, replica->node) : NODES_NONE;

    if (node == NODES_NONE ||
        (old != NULL && status_state(old->t) == SWARM__V1__TASK_STATE__TASK_REJECTED &&
         specs_failures(a->svc, a->spec->version, node, a->now_ns - SCHED_FAILURE_WINDOW_NS) >=
             SCHED_MAX_FAILURES))
        return false;
    if (filter_refusal(&a->f, node) != FILTERS)
        return old != NULL && old->t->node == replica->node && try_in_place(a, vt);
    assign(a, vt, node, false, NULL);
    return true;
}

/* A replacement does not increase the service's number of tasks, so it is placed as if its
 * predecessor were gone. It therefore usually stays on the same node. */
static void note_leaving(struct attempt *a, const struct view_task **todo, size_t n)
{
    struct filter_run *f = &a->f;

    f->leaving_nodes = sw_calloc(n, sizeof(*f->leaving_nodes));
    for (size_t i = 0; i < n; i++) {
        const struct view_task *old = predecessor(a, todo[i]);
        uint32_t node = old != NULL && status_wanted(old->t)
                            ? nodes_find(&a->s->nodes, old->t->node)
                            : NODES_NONE;

        if (node == NODES_NONE)
            continue;
        if (filter_leaving(f, node) == 0)
            f->leaving_nodes[f->leaving.len] = node;
        sw_map_set(&f->leaving, (uint64_t)node + 1,
                   (void *)(uintptr_t)(filter_leaving(f, node) + 1));
    }
}

/* Return: how many tasks from the start of @todo were dealt with. */
static size_t place_beside(struct attempt *a, const struct view_task **todo, size_t n)
{
    struct place *p;
    struct candidate best;
    size_t done = 0;

    note_leaving(a, todo, n);
    p = place_new(&a->s->places, &a->f, a->now_ns);
    while (done < n && place_choose(p, &best) == 0) {
        if (best.of_service > a->most) {
            a->put_off = best.of_service;
            break;
        }
        assign(a, todo[done++], best.node, false, NULL);
        place_charged(p, best.node);
    }
    place_free(p);
    sw_map_fini(&a->f.leaving);
    sw_free(sw_steal(a->f.leaving_nodes));
    return done;
}

/* A rejection often has a cause on the node, such as the missing source of a bind mount. The next task of
 * a recently rejected slot therefore goes to a node that has rejected none, if one fits. Other slots are not
 * affected, so that one transient error does not unbalance the whole service.
 * Return: the number of tasks that were placed so; they are moved to the start of @todo. */
static size_t place_elsewhere(struct attempt *a, const struct view_task **todo, size_t n)
{
    SW_CLEANUP(sw_map_fini) struct sw_map slots = { 0 };
    SW_CLEANUP(sw_free_ptr) uint32_t *nodes = NULL; /* one may be listed more than once */
    const struct service_specs *svc = a->spec->svc;
    uint32_t most = a->most;
    size_t n_nodes = 0, retries = 0, done;

    for (size_t i = 0; i < svc->n_failures; i++) {
        const struct spec_failure *f = &svc->failures[i];
        if (!f->rejected || f->version != a->spec->version ||
            f->at_ns <= a->now_ns - SCHED_FAILURE_WINDOW_NS)
            continue;
        if (nodes == NULL)
            nodes = sw_calloc(svc->n_failures, sizeof(*nodes));
        sw_map_set(&slots, f->slot, a);
        nodes[n_nodes++] = f->node;
    }
    for (size_t i = 0; n_nodes > 0 && i < n; i++) {
        const struct view_task *vt = todo[i];

        if (sw_map_get(&slots, vt->t->slot) != NULL) {
            todo[i] = todo[retries];
            todo[retries++] = vt;
        }
    }
    if (retries == 0)
        return 0;
    a->f.avoided = nodes;
    a->f.n_avoided = n_nodes;
    a->most = UINT32_MAX; /* a task that is deferred here would be placed with the others */
    done = place_beside(a, todo, retries);
    a->most = most;
    a->f.avoided = NULL;
    a->f.n_avoided = 0;
    return done;
}

static void explain_group(struct attempt *a, const struct view_task **todo, size_t n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    size_t stable_len;
    size_t compared;
    uint64_t hash;

    memset(a->f.refused, 0, sizeof(a->f.refused));
    a->s->places.evaluated += a->s->nodes.n;
    for (size_t i = 0; i < a->s->nodes.n; i++)
        (void)filter_node(&a->f, (uint32_t)i);
    filter_explain(&a->f, &why);
    stable_len = a->f.refused[FILTER_RESOURCES] > 0
                     ? shortage_summarize(&a->f, 0, (uint32_t)a->s->nodes.n, &why)
                     : why.len;
    compared = n > REFRESHED_TASKS_MAX && stable_len < why.len ? stable_len : why.len + 1;
    hash = sw_hash_bytes(why.data, stable_len) | 1;
    for (size_t i = 0; i < n; i++) {
        bool ordinary = predecessor(a, todo[i]) == NULL &&
                        !local_data_any(a->f.view, a->svc->msg, a->spec->task);

        explain(a, todo[i], SW_REASON_NONE, sw_buf_str(&why), compared);
        keep_waiting(a, todo[i], ordinary ? hash : 0);
    }
    a->full = hash == a->spec->why_hash;
}

static void place_group(struct attempt *a, const struct view_task **todo, size_t n)
{
    size_t done = place_elsewhere(a, todo, n);
    size_t left = 0;

    if (done < n)
        done += place_beside(a, todo + done, n - done);
    for (size_t i = done; i < n; i++) {
        if (a->put_off != 0) /* only deferred for fairness, so it does not wait for a change */
            keys_push(&a->spec->pending, todo[i]->o->key);
        else if (!try_in_place(a, todo[i]))
            todo[left++] = todo[i];
    }
    if (left > 0)
        explain_group(a, todo, left);
}

/* ---- tasks with local volumes ---------------------------------------------------------------- */

/* Return: true if the task could get new homes on some node. Otherwise @answer becomes the wait for one that only its
 * volumes rule out, if there is one. @avoided gets those nodes, unless it is NULL. */
static bool can_leave(struct attempt *a, struct volume_answer *answer, uint32_t *avoided,
                      size_t *n_avoided)
{
    uint32_t refused = NODES_NONE;
    bool found = false;

    a->s->places.evaluated += a->s->nodes.n;
    for (uint32_t i = 0; i < a->s->nodes.n && (avoided != NULL || !found); i++) {
        if (volume_answer_allows(answer, a->s->nodes.rare[i].key)) {
            found = found || filter_node(&a->f, i);
        } else if (filter_node(&a->f, i)) {
            refused = i;
            if (avoided != NULL)
                avoided[(*n_avoided)++] = i;
        }
    }
    if (!found && refused != NODES_NONE)
        volume_answer_refuse(answer, a->s->nodes.rare[refused].key);
    return found;
}

/* The task is placed alone, because it decides the node of all others with its volumes.
 * Return: false if @answer has become a wait. */
static bool place_alone(struct attempt *a, const struct view_task *vt, struct volume_answer *answer)
{
    SW_CLEANUP(sw_free_ptr) uint32_t *avoided = sw_calloc(a->s->nodes.n + 1, sizeof(*avoided));
    const struct view_task *old = predecessor(a, vt);
    const uint32_t most = a->most;
    size_t n_avoided = 0;
    bool placed = false;

    if (answer->verdict == VOLUME_ANYWHERE && current(a, vt)->replica != NULL &&
        volume_answer_allows(answer, current(a, vt)->replica->node) && try_container_node(a, vt))
        return true;
    if (can_leave(a, answer, avoided, &n_avoided)) {
        a->most = UINT32_MAX;
        placed = n_avoided == 0 && (try_followed_node(a, vt) || place_elsewhere(a, &vt, 1) > 0);
        a->f.avoided = avoided;
        a->f.n_avoided = n_avoided;
        placed = placed || place_beside(a, &vt, 1) > 0;
        a->f.avoided = NULL;
        a->f.n_avoided = 0;
        a->most = most;
    } else if (answer->verdict == VOLUME_WAIT) {
        return false;
    }
    if (!placed && old != NULL && answer->verdict == VOLUME_ANYWHERE &&
        volume_answer_allows(answer, old->t->node))
        placed = try_in_place(a, vt);
    if (!placed)
        explain_group(a, &vt, 1);
    return true;
}

/* The task has to leave homes without data, whose tasks may still write. They are stopped only if that helps.
 * Return: false if the task waits as @answer says. */
static bool release_homes(struct attempt *a, const struct view_task *vt,
                          struct volume_answer *answer, uint64_t primary, struct sw_buf *why)
{
    const struct view_task *old = predecessor(a, vt);

    if (answer->node == 0 && primary == 0) {
        if (old != NULL && status_wanted(old->t) && old->t->move_to == 0 && try_in_place(a, vt))
            return true;
        if (!can_leave(a, answer, NULL, NULL) && answer->may_release) {
            explain_group(a, &vt, 1);
            return true;
        }
    }
    volume_answer_explain(answer, "", why);
    if (answer->may_release)
        volume_answer_release(answer, &a->s->volumes);
    return false;
}

/* Return: false if its volumes leave the choice of a node to the scheduler. */
static bool try_volume_node(struct attempt *a, const struct view_task *vt, uint64_t primary,
                            size_t *cost)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf shortage = SW_BUF_INIT;
    SW_CLEANUP(volume_answer_fini) struct volume_answer answer = { 0 };
    const struct view_task *old = predecessor(a, vt);

    if (volume_tracker_has_new_paths(&a->s->volumes) ||
        (local_data_any(a->f.view, a->svc->msg, a->spec->task) &&
         volume_tracker_is_behind(&a->s->volumes))) {
        a->s->volume_retry_ns = sched_earlier(a->s->volume_retry_ns, a->now_ns);
        keep_waiting(a, vt, 0);
        return true;
    }
    volume_affinity_find(&a->s->volumes, &a->f, vt, a->now_ns, &answer);
    *cost += answer.n_copies / COPIES_PER_TASK;
    a->s->volume_retry_ns = sched_earlier(a->s->volume_retry_ns, answer.retry_ns);
    if (answer.verdict <= VOLUME_GO && primary != 0 && !volume_answer_allows(&answer, primary))
        volume_answer_refuse(&answer, primary);
    if (answer.verdict <= VOLUME_GO && primary != 0) {
        try_primary(a, vt, primary, &answer);
        return true;
    }
    if (answer.verdict == VOLUME_GO) {
        assign(a, vt, nodes_find(&a->s->nodes, answer.node), false, &answer);
        return true;
    }
    if (answer.verdict == VOLUME_ANYWHERE && answer.is_independent)
        return false;
    if (answer.verdict <= VOLUME_LEAVE && place_alone(a, vt, &answer))
        return true;
    if (answer.verdict == VOLUME_CROWDED && old != NULL && old->t->node == answer.node &&
        try_in_place(a, vt))
        return true;
    if (answer.verdict == VOLUME_CROWDED) {
        uint32_t node = nodes_find(&a->s->nodes, answer.node);

        (void)shortage_summarize(&a->f, node, node + 1, &shortage);
    }
    if (!answer.may_release)
        volume_answer_explain(&answer, sw_buf_str(&shortage), &why);
    else if (release_homes(a, vt, &answer, primary, &why))
        return true;
    wait_because(a, vt, answer.wait.reason, sw_buf_str(&why));
    return true;
}

/* Tasks that have waited go before new ones. */
static bool next_task(struct spec *p, uint64_t *key)
{
    if (p->due == 0 || !keys_pop(&p->waiting, key))
        return keys_pop(&p->pending, key);
    p->due--;
    p->alike = SW_MIN(p->alike, p->waiting.n);
    return true;
}

/* Tasks with a node are only checked, one by one. The others are placed as a group. */
size_t attempt_run(struct attempt *a, size_t budget)
{
    struct spec *p = a->spec;
    SW_CLEANUP(sw_free_ptr) const struct view_task **todo = NULL;
    SW_CLEANUP(sw_map_fini) struct sw_map seen = { 0 };
    uint64_t evaluated = a->s->places.evaluated;
    size_t looked = 0;
    size_t n = 0;
    uint64_t key;

    budget = SW_MIN(p->due + p->pending.n, budget);
    todo = sw_calloc(budget + 1, sizeof(*todo));
    for (; looked < budget && next_task(p, &key); looked++) {
        const struct view_task *vt =
            key < view_next_key(a->f.view) ? view_task(a->f.view, key) : txn_draft(a->txn, key);
        const Swarm__V1__Task *t = vt != NULL ? current(a, vt) : NULL;
        SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
        enum sw_task_reason reason;
        uint64_t primary;

        if (t == NULL || txn_is_deleted(a->txn, key) ||
            status_state(t) != SWARM__V1__TASK_STATE__TASK_PENDING || !status_wanted(t))
            continue; /* a note brings it back when it becomes PENDING */
        if (sw_map_get(&seen, key) != NULL)
            continue;
        sw_map_set(&seen, key, p);
        if (one_off_of(t) != NULL) {
            if (!one_off_place(a, vt))
                keep_waiting(a, vt, 0);
        } else if (attempt_is_held(a, vt, &primary, &reason, &why))
            wait_because(a, vt, reason, sw_buf_str(&why));
        else if (t->node != 0)
            try_preassigned(a, vt);
        else if (!try_volume_node(a, vt, primary, &looked) && !try_container_node(a, vt) &&
                 !try_followed_node(a, vt))
            todo[n++] = vt;
    }
    if (n == 0)
        return looked;
    place_group(a, todo, n);
    /* The other waiting tasks would fail for the reason that they already show. */
    if (a->full && p->alike == p->waiting.n)
        p->due = 0;
    return looked + (size_t)(a->s->places.evaluated - evaluated) / SCHED_NODES_PER_TASK;
}

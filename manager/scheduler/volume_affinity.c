/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/scheduler/volume_affinity.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/scheduler/scheduler.h"
#include "manager/view/status.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/volume_nodes.h"
#include "proto/pb.h"

void volume_affinity_fini(struct volume_affinity *affinity)
{
    local_volumes_fini(&affinity->volumes);
}

/* ---- where the data is ----------------------------------------------------------------------- */

static void set_node(struct volume_affinity *affinity, const struct view *v, uint64_t key,
                     const char *volume)
{
    const struct view_node *node = view_node(v, key);

    affinity->node = key;
    affinity->volume = volume;
    if (affinity->hostname == NULL)
        affinity->hostname = "a node";
    if (node != NULL)
        affinity->hostname =
            node->n->description != NULL ? node->n->description->hostname : node->o->id;
}

/* Selects @node if one of the task's volumes is among the @names that were used there. A volume
 * that is a mount on that node, such as NFS, creates no affinity. */
static void match(struct volume_affinity *affinity, const struct view *v, uint64_t node,
                  char *const *names, size_t n)
{
    for (size_t i = 0; affinity->node == 0 && i < affinity->volumes.n; i++) {
        const char *name = affinity->volumes.names[i];
        const Swarm__V1__NodeVolume *there = local_volume_on(view_node(v, node), name);

        for (size_t k = 0; k < n; k++) {
            if (strcmp(name, names[k]) == 0 && (there == NULL || !there->mounted))
                set_node(affinity, v, node, name);
        }
    }
}

static void last_used(struct volume_affinity *affinity, const struct view *v,
                      const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes had = { 0 };
    const struct view_task *before = view_task(v, t->t->replaces);
    const Swarm__V1__Volume *home = volume_nodes_find(v, t);

    if (before != NULL && home != NULL && home->moved && before->o->key <= home->task)
        before = NULL;
    if (before != NULL && before->node != NULL && volume_nodes_has_run(before->t)) {
        local_volumes_of(before, &had);
        match(affinity, v, moving_volume_node(v, before, &had), had.names, had.n);
    }
    if (affinity->node == 0 && home != NULL) {
        affinity->hostname = home->hostname;
        match(affinity, v, home->node, home->names, home->n_names);
    }
}

/* @moved is a move that has just taken effect, which the nodes' lists may not show yet; or NULL. */
static const char *held_by(const struct volume_affinity *affinity, const struct view_node *node,
                           const Swarm__V1__VolumeMove *moved)
{
    if (moved != NULL && node != NULL && node->o->key == moved->source)
        return NULL;
    if (moved != NULL && node != NULL && node->o->key == moved->target)
        return moving_volume_among(moved, affinity->volumes.names, affinity->volumes.n);
    for (size_t i = 0; i < affinity->volumes.n; i++) {
        const Swarm__V1__NodeVolume *there = local_volume_on(node, affinity->volumes.names[i]);

        if (there != NULL && !there->mounted)
            return affinity->volumes.names[i];
    }
    return NULL;
}

static const Swarm__V1__VolumeMove *just_moved(const struct volume_affinity *affinity,
                                               const struct view *v)
{
    const Swarm__V1__VolumeMove *move;

    for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
        if (move->stage == MOVE_STAGE(CLEANING) &&
            moving_volume_among(move, affinity->volumes.names, affinity->volumes.n) != NULL)
            return move;
    }
    return NULL;
}

static bool is_in_use(const struct view_node *node, const char *volume)
{
    sw_list_each(l, &node->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);
        const Swarm__V1__TaskSpec *spec =
            status_wanted(t->t) && !status_ended(t->t) ? view_task_spec(t, NULL) : NULL;
        const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;

        for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
            if (strcmp(c->mounts[i]->source, volume) == 0)
                return true;
        }
    }
    return false;
}

/* Lower is better. A node where another service uses the volume is preferred, which suits backup
 * services; then the node with the fewest tasks. */
static uint64_t rank_of(const struct filter_run *f, uint32_t i, const char *volume)
{
    if (filter_refusal(f, i) != FILTERS)
        return UINT32_MAX;
    return f->nodes->active[i] + (is_in_use(view_node(f->view, f->nodes->rare[i].key), volume)
                                      ? 0
                                      : SCHED_NODE_TASKS_MAX);
}

/* Selects the best node that reports one of the volumes. Nodes on which the task failed recently
 * are skipped, because the failed task may have created the volume itself. With @insist, a node
 * that cannot take the task now is selected too, so that the task waits for it. */
static void best_holder(struct volume_affinity *affinity, const struct filter_run *f,
                        int64_t now_ns, bool insist)
{
    const Swarm__V1__VolumeMove *moved = just_moved(affinity, f->view);
    uint64_t best = insist ? UINT64_MAX : UINT32_MAX;

    for (uint32_t i = 0; i < f->nodes->n; i++) {
        const char *volume;
        uint64_t rank;

        if (!affinity->volumes.of_slot && specs_count(f->svc, i) > 0)
            continue;
        volume = held_by(affinity, view_node(f->view, f->nodes->rare[i].key), moved);
        if (volume == NULL || !filter_allows(f, i) ||
            specs_failures(f->svc, f->spec->version, i, now_ns - SCHED_FAILURE_WINDOW_NS) > 0)
            continue;
        rank = rank_of(f, i, volume);
        if (rank < best) {
            best = rank;
            set_node(affinity, f->view, f->nodes->rare[i].key, volume);
        }
    }
}

/* ---- the decision ---------------------------------------------------------------------------- */

static const char *why_lost(const struct view_node *node)
{
    if (node == NULL)
        return "was removed";
    if (node->n->status != NULL && node->n->status->state == SWARM__V1__NODE_STATE__NODE_DOWN)
        return "is down";
    if (node->n->spec != NULL &&
        node->n->spec->availability == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN)
        return "is drained";
    return NULL;
}

/* Return: true if other slots of the service have used up its limit on that node, so that waiting
 * would never end. */
static bool is_displaced(const struct filter_run *f, const struct view_task *t, uint32_t i)
{
    const struct view_task *before = view_task(f->view, t->t->replaces);
    uint32_t own = before != NULL && before->t->node == f->nodes->rare[i].key &&
                   status_wanted(before->t) && !status_ended(before->t);
    uint64_t most = f->spec->n_host_ports > 0 ? 1 : f->spec->max_replicas;
    uint32_t all = specs_count(f->svc, i);

    return most != 0 && all >= own && all - own >= most;
}

/* The node is drained, but its availability does not count until the volumes have been moved. */
static enum volume_affinity_verdict judge_drained(struct volume_affinity *affinity,
                                                  const struct filter_run *f,
                                                  const struct view_node *node, uint32_t i)
{
    if (node->n->status == NULL || node->n->status->state != SWARM__V1__NODE_STATE__NODE_READY) {
        affinity->why = "is down";
        return VOLUME_AFFINITY_CROWDED;
    }
    for (const struct filter_type *t = filter_types; t < filter_types + FILTERS; t++) {
        if (t != &filter_types[FILTER_READY] && !t->passes(f, i)) {
            affinity->why = t->phrase;
            return VOLUME_AFFINITY_CROWDED;
        }
    }
    return VOLUME_AFFINITY_GO;
}

static enum volume_affinity_verdict judge(struct volume_affinity *affinity,
                                          const struct filter_run *f, const struct view_task *t,
                                          bool wait)
{
    const struct view_node *node = view_node(f->view, affinity->node);
    uint32_t i = nodes_find(f->nodes, affinity->node);
    enum filter refusal;

    if (node != NULL && !filter_allows(f, i)) {
        affinity->why = filter_types[FILTER_CONSTRAINTS].phrase;
        return VOLUME_AFFINITY_LEAVE;
    }
    if (node != NULL && moving_volume_is_drained(node) &&
        (moving_volume_has_label(f->svc->msg) ||
         moving_volume_awaits_drain(f->view, node, &affinity->volumes)))
        return judge_drained(affinity, f, node, i);
    affinity->why = why_lost(node);
    if (affinity->why == NULL && is_displaced(f, t, i))
        affinity->why = filter_types[FILTER_MAX_REPLICAS].phrase;
    if (affinity->why != NULL)
        return wait ? VOLUME_AFFINITY_WAIT : VOLUME_AFFINITY_LEAVE;
    refusal = filter_refusal(f, i);
    if (refusal == FILTERS)
        return VOLUME_AFFINITY_GO;
    affinity->why = filter_types[refusal].phrase;
    return VOLUME_AFFINITY_CROWDED;
}

/* A task that is tied to no node is held too, because it could be placed on the source. */
static void wait_for_move(struct volume_affinity *affinity, const struct view *v)
{
    bool untied =
        affinity->verdict == VOLUME_AFFINITY_NONE || affinity->verdict == VOLUME_AFFINITY_LEAVE;
    const Swarm__V1__VolumeMove *move;

    for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
        const char *volume =
            moving_volume_among(move, affinity->volumes.names, affinity->volumes.n);
        bool involved = affinity->node != 0 &&
                        (affinity->node == move->source || affinity->node == move->target);

        if (volume == NULL || (!moving_volume_is_active(move) &&
                               !moving_volume_lost_node(move, view_node(v, affinity->node))))
            continue;
        if (moving_volume_holds_tasks(move) ? involved || untied : involved && untied) {
            affinity->verdict = VOLUME_AFFINITY_WAIT;
            affinity->volume = volume;
            affinity->move = move;
            return;
        }
    }
}

void volume_affinity_find(const struct filter_run *f, const struct view_task *t, int64_t now_ns,
                          struct volume_affinity *out)
{
    struct local_volume_policy policy;

    *out = (struct volume_affinity){ 0 };
    if (t->t->node != 0 || !local_volume_any(f->spec->task))
        return;
    policy = local_volume_policy(view_task_service(t));
    local_volumes_of(t, &out->volumes);
    if (policy.follow)
        last_used(out, f->view, t);
    if (policy.follow && out->node == 0 && out->volumes.n > 0)
        best_holder(out, f, now_ns, policy.wait && (t->t->slot == 1 || out->volumes.of_slot));
    if (out->node != 0)
        out->verdict = judge(out, f, t, policy.wait);
    wait_for_move(out, f->view);
}

/* ---- messages: clients show only the first 30 characters by default -------------------------- */

static void explain_move(const struct volume_affinity *affinity, struct sw_buf *out)
{
    const Swarm__V1__VolumeMove *move = affinity->move;

    if (move->stage == MOVE_STAGE(ABORTING))
        sw_buf_printf(
            out,
            "waiting for volume %s: its move to %s was aborted, and %s has not released it yet",
            affinity->volume, move->target_hostname, move->source_hostname);
    else if (moving_volume_holds_tasks(move))
        sw_buf_printf(out, "moving volume %s from %s to %s", affinity->volume,
                      move->source_hostname, move->target_hostname);
    else
        sw_buf_printf(out, "waiting for volume %s: it is on %s, which %s, and its move %s",
                      affinity->volume, affinity->hostname, affinity->why,
                      moving_volume_is_active(move) ? "has not ended" : "had only just ended");
}

void volume_affinity_explain(const struct volume_affinity *affinity, struct sw_buf *out)
{
    if (affinity->move != NULL) {
        explain_move(affinity, out);
        return;
    }
    sw_buf_printf(out, "waiting for volume %s: it is on %s, which %s%s", affinity->volume,
                  affinity->hostname, affinity->why,
                  affinity->verdict == VOLUME_AFFINITY_WAIT ? " (" LOCAL_VOLUME_LOST "=wait)" : "");
}

void volume_affinity_note(const struct volume_affinity *affinity, const struct view *v,
                          Swarm__V1__Task *edit)
{
    Swarm__V1__TaskVolume note = SWARM__V1__TASK_VOLUME__INIT;
    SW_CLEANUP(sw_free_ptr) char *text = NULL;

    if (affinity->verdict == VOLUME_AFFINITY_NONE)
        return;
    note.left = affinity->verdict == VOLUME_AFFINITY_LEAVE;
    if (note.left)
        text = sw_asprintf("started with %s volume %s: its data is on %s, which %s",
                           local_volume_on(view_node(v, edit->node), affinity->volume) != NULL
                               ? "another"
                               : "an empty",
                           affinity->volume, affinity->hostname, affinity->why);
    else
        text =
            sw_asprintf("placed on %s, which has volume %s", affinity->hostname, affinity->volume);
    note.note = text;
    if (!note.left)
        note.expected = (char *)(uintptr_t)affinity->volume; /* only read */
    edit->volume = pb_clone(&note);
}

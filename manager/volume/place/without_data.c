/* SPDX-License-Identifier: Apache-2.0
 * without_data.c - a home without data is kept if possible, and given up only when its tasks have ended. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/service/project_labels.h"
#include "manager/view/each.h"
#include "manager/view/node/argument.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/place/parts.h"
#include "manager/volume/policy.h"
#include "manager/volume/project.h"

/* True if tasks may still write to @copy (may be NULL), which has no data so far. */
static bool is_active(const struct placement *p, const struct volume_need *n,
                      const Swarm__V1__VolumeCopy *copy)
{
    if (copy == NULL || copy->has_data || copy->n_users == 0)
        return false;
    if (volume_copy_is_unavailable(p->view, copy) && node_reboot_of(p->view, copy->node) == NULL)
        return false;
    /* A reader that is not among the users is not stopped. */
    return place_has_task(p, copy->node, n->name, copy->leaving ? TASKS_WRITING : TASKS_ALL);
}

/* A rejection from before the home of @n began does not count, as when "volume use --empty" replaces a missing volume. */
static bool was_rejected_on(const struct placement *p, const struct volume_need *n, uint64_t node)
{
    return p->old != NULL && p->old->t->node == node &&
           status_state(p->old->t) == SWARM__V1__TASK_STATE__TASK_REJECTED &&
           (n->home == nullptr || n->home->node != node ||
            p->old->t->status->applied_ns >= n->home->since_ns);
}

/* Return: the node to which rebalancing or a planned reboot moves the slot, or 0. */
static uint64_t wanted_node(const struct placement *p)
{
    return p->old != NULL ? p->old->t->move_to : 0;
}

/* Sends the task to @node, where @n has a home without data, if it can or has to run there. Return: true if so. */
static bool stay(const struct placement *p, const struct volume_need *n, uint64_t node)
{
    const struct volume_fit fit = place_fit_of(p->q, node);
    const struct view_node *there = view_node(p->view, node);
    struct volume_wait w = { .reason = SW_REASON_VOLUME_NODE_REFUSES,
                             .need = n,
                             .why = fit.refusal };

    if (volume_node_is_down(there) || fit.excluded != NULL || node_is_drained(there->n) ||
        !volume_answer_allows(p->answer, node))
        return false;
    w.hostname = node_argument(p->view, there);
    if (fit.refusal == NULL && (wanted_node(p) == 0 || wanted_node(p) == node) &&
        !was_rejected_on(p, n, node))
        return place_wait_for(p->answer, VOLUME_GO, node, w);
    /* A full node is no reason to stop other tasks, nor is an error that they may not have. */
    if (!place_has_task(p, node, n->name, TASKS_OF_OTHER_SLOTS) || fit.is_displaced)
        return false;
    return place_wait_for(p->answer, fit.refusal == NULL ? VOLUME_GO : VOLUME_CROWDED, node, w);
}

/* The label names the volumes of all services that are to run together. @tied: only homes with data count. */
static bool join_group(const struct placement *p, bool tied)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    struct volume_answer *a = p->answer;
    struct volume_need *n = &a->needs[a->volumes.n];

    volume_group_names(p->spec, &names);
    for (size_t i = 0; p->key <= 1 && i < names.n; i++) {
        const Swarm__V1__Volume *record = volume_batch_get(&p->records, names.v[i]);
        const Swarm__V1__VolumeCopy *home = volume_home_for(record, p->spec, p->slot.number);
        struct volume_wait w = { .need = n };
        const uint64_t *nodes;
        enum volume_verdict verdict;

        /* An imported volume has no record until its own service starts, which may be the last of the group. */
        if (tied && record == NULL &&
            volume_holders_of(&p->tracker->holders, names.v[i], &nodes) == 1) {
            const Swarm__V1__NodeVolume *only =
                local_volume_on(view_node(p->view, nodes[0]), names.v[i]);

            *n = (struct volume_need){ .name = only->name };
            if (only->content != MOUNT_CONTENT(EMPTY) && stay(p, n, nodes[0]))
                return true;
        }
        if (record == NULL || home == NULL || home->has_data != tied || home->leaving ||
            local_volumes_has(&a->volumes, record->name) ||
            place_fit_of(p->q, home->node).excluded != NULL)
            continue;
        *n = (struct volume_need){ .name = record->name, .record = record, .home = home };
        if (!tied) {
            if (is_active(p, n, home) && stay(p, n, home->node))
                return true;
        } else if ((verdict = place_judge(p, &w)) != VOLUME_LEAVE) {
            return place_wait_for(a, verdict, home->node, w);
        }
    }
    return false;
}

/* Return: a node on which a replica of @s that mounts the volume @name has other data; or 0. */
static uint64_t data_node_of(const struct placement *p, const struct view_service *s,
                             const char *name)
{
    constexpr uint64_t SLOTS_MAX = 64;
    const Swarm__V1__ServiceSpec *spec = s->s->spec;

    if (!mode_is_replicated(spec) || !volume_policy_follows(spec) || volume_policy_spreads(spec))
        return 0;
    for (uint64_t slot = 1; slot <= SW_MIN(mode_replicas(spec), SLOTS_MAX); slot++) {
        SW_CLEANUP(local_volumes_fini) struct local_volumes its = {};

        local_data_of_slot(p->view, spec, s->o->id, slot, &its);
        if (its.n < 2 || !local_volumes_has(&its, name))
            return 0;
        for (size_t i = 0; i < its.n; i++) {
            const Swarm__V1__VolumeCopy *home =
                volume_copy_of(volume_batch_get(&p->records, its.names[i]),
                               (struct volume_slot){ s->o->name, slot });

            if (home != nullptr && home->has_data)
                return home->node;
        }
    }
    return 0;
}

static bool has_source(const struct view_service *s, const char *name)
{
    const Swarm__V1__ContainerSpec *c = s->s->spec->task->container;

    for (size_t i = 0; c != nullptr && i < c->n_mounts; i++) {
        if (strcmp(c->mounts[i]->source, name) == 0)
            return true;
    }
    return false;
}

/* Tasks are to share the new volume of @n, so it belongs where one of them has data already. It reads all services. */
static bool join_sharers(const struct placement *p, const struct volume_need *n)
{
    if (n->home != nullptr || p->key != 0 || (n->flags & LOCAL_OF_SLOT) ||
        !(n->flags & LOCAL_WRITABLE))
        return false;
    view_each_service(s, p->view)
    {
        const bool shares =
            s == p->q->task->service || (!folder_is_name(n->name) && has_source(s, n->name));
        const uint64_t node = shares ? data_node_of(p, s, n->name) : 0;

        if (node != 0)
            return stay(p, n, node);
    }
    return false;
}

/* True if the replica has used @copy, which is no home. A task that a restored state lacks may still write to it. */
static bool was_own(const struct placement *p, const Swarm__V1__VolumeCopy *copy)
{
    return p->key != 0 && copy->n_users == 0 && copy->token == 0 && copy->identity != NULL &&
           copy->identity->slot == p->key;
}

void place_choose_without_data(const struct placement *p)
{
    struct volume_answer *a = p->answer;

    if (a->verdict == VOLUME_ANYWHERE && join_group(p, true))
        return;
    each_need(n, a)
    {
        if (is_active(p, n, n->home) && !n->home->leaving && stay(p, n, n->home->node))
            return;
    }
    each_need(n, a)
    {
        if (a->verdict == VOLUME_ANYWHERE && join_sharers(p, n))
            return;
    }
    if (join_group(p, false))
        return;
    /* It saves sending a project's files again, and a folder may have files that only this node has. */
    each_need(n, a)
    {
        if (n->home != NULL && !n->is_tied &&
            (stay(p, n, wanted_node(p)) ||
             stay(p, n, n->home->leaving ? n->home->successor : n->home->node)))
            return;
    }
    /* With "volume create", a user says where a new volume is to be. Logs are continued if possible. */
    each_need(n, a)
    {
        for (size_t i = 0; n->home == NULL && n->record != NULL && i < n->record->n_copies; i++) {
            const Swarm__V1__VolumeCopy *copy = n->record->copies[i];

            if (copy->n_users == 0 && copy->identity != NULL &&
                (copy->identity->requested || n->record->ties_nothing || was_own(p, copy)) &&
                stay(p, n, copy->node))
                return;
        }
    }
}

/* The home of @n has no data, but cannot be given up. Return: true. */
static bool wait_beside_data(const struct placement *p, const struct volume_need *n)
{
    struct volume_wait w = place_wait_of(SW_REASON_VOLUME_NODE_REFUSES, n, n->home->hostname,
                                         place_fit_of(p->q, n->home->node).refusal);

    if (w.why == NULL) {
        w.reason = SW_REASON_VOLUME_SPLIT;
        w.why = LACKS_OTHERS;
        w.target =
            p->answer->node != 0 ? view_node_name(view_node(p->view, p->answer->node)) : NULL;
    }
    return place_wait_for(p->answer, VOLUME_WAIT, n->home->node, w);
}

/* True if an older task of another service has had the tasks of the home of @n stopped, and is yet to be placed. */
static bool is_behind_other_service(const struct placement *p, const struct volume_need *n)
{
    for (size_t i = 0; n->home != NULL && n->home->leaving && i < n->home->n_users; i++) {
        const struct view_service *s = volume_user_service(p->view, n->record, n->home->users[i]);

        if (s == NULL || s == p->q->task->service)
            continue;
        sw_list_each(l, &s->tasks)
        {
            const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

            if (t->node == 0 && task_is_live(t) && t->meta->key < p->q->task->o->key &&
                t->status != NULL && t->status->reason == SW_REASON_VOLUME_STOPPING)
                return true;
        }
    }
    return false;
}

bool place_wait_for_last_writes(const struct placement *p)
{
    struct volume_answer *a = p->answer;

    each_need(n, a)
    {
        const Swarm__V1__VolumeCopy *copies[] = { n->home, n->bound };

        /* That task chooses the node. Otherwise this one might take a node from which it is stopped again. */
        if (is_behind_other_service(p, n)) {
            (void)place_waits_until(p, p->q->now_ns + SW_NS_PER_S);
            return place_wait_for(
                a, VOLUME_WAIT, a->node,
                place_wait_of(SW_REASON_VOLUME_STOPPING, n, n->home->hostname, NULL));
        }
        for (size_t i = 0; i < SW_ARRAY_LEN(copies); i++) {
            const Swarm__V1__VolumeCopy *copy = copies[i];

            if (copy == NULL || (copy->node == a->node && !copy->leaving) || !is_active(p, n, copy))
                continue;
            /* Such a task would return to its data, and take the home back. */
            if (!copy->leaving && place_has_task(p, copy->node, n->name, TASKS_TIED)) {
                if (copy != n->home)
                    continue;
                if (!folder_is_name(n->name) ||
                    (p->old != NULL && p->old->t->node == copy->node && !status_ended(p->old->t)))
                    return wait_beside_data(p, n);
                /* As with constraints: each machine has that path, and it is often only read. */
                n->bound = n->bound != copy ? n->bound : NULL;
                n->home = NULL;
                continue;
            }
            /* Nothing is stopped for a task that could not start anyway. */
            if (a->verdict == VOLUME_CROWDED)
                return place_wait_for(a, VOLUME_WAIT, a->node, a->wait);
            a->may_release = true;
            return place_wait_for(a, VOLUME_WAIT, a->node,
                                  place_wait_of(SW_REASON_VOLUME_STOPPING, n, copy->hostname,
                                                place_fit_of(p->q, copy->node).refusal));
        }
    }
    return false;
}

bool place_is_independent(const struct placement *p, const struct volume_need *n)
{
    for (size_t i = 0; n->record != NULL && i < n->record->n_copies; i++) {
        if (n->record->copies[i]->has_data || n->record->copies[i] == n->home ||
            was_own(p, n->record->copies[i]))
            return false;
    }
    /* The home that a replica is about to leave gets data when another one is placed there. */
    if (volume_copy_of(n->record, p->slot) != NULL ||
        view_label(p->spec->annotations, SW_LABEL_VOLUME_GROUP) != NULL)
        return false;
    return !(n->flags & LOCAL_WRITABLE) || (n->flags & LOCAL_OF_SLOT) || p->key != 0;
}

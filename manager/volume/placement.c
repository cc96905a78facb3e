/* SPDX-License-Identifier: Apache-2.0
 * placement.c - see placement.h. This is locate() of tests/sim/homes/model.py:
 *
 *   a machine has not reported since a restore        --> wait
 *   another copy holds a volume                       --> wait
 *   a home has data                                   --> there; or wait; or leave it if the wait is limited
 *   a home without data is in use, or was last used   --> there if possible
 *   otherwise                                         --> anywhere
 *
 * In the last three cases, a home without data on another node is given up only when its tasks have ended. */
#include "manager/volume/placement.h"

#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/service/project_labels.h"
#include "manager/view/node/argument.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/policy.h"
#include "manager/volume/project.h"
#include "manager/volume/rename.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

/* A new leader does not know for how long the cluster was off, so it waits up to this long itself. */
#define NEW_LEADER_WAIT_NS (600 * SW_NS_PER_S)
/* After a restore, even tasks that do not wait for their data give the nodes this long to report. */
#define REPORT_WAIT_NS (20 * SW_NS_PER_S)
#define LACKS_OTHERS   "lacks the task's other volumes"

struct placement {
    const struct volume_tracker *tracker;
    struct volume_batch records; /* a shallow copy of the tracker's */
    const struct volume_question *q;
    const struct view *view;
    const Swarm__V1__ServiceSpec *spec;
    struct volume_slot slot;
    uint64_t key;                /* volume_slot_key() */
    const struct view_task *old; /* the task that is replaced, or NULL */
    struct volume_answer *answer;
};

#define each_need(n, a)                                                                            \
    for (struct volume_need *n = (a)->needs; n != NULL && n < (a)->needs + (a)->volumes.n; n++)

void volume_answer_fini(struct volume_answer *a)
{
    for (size_t i = 0; a->needs != NULL && i < a->volumes.n; i++)
        pb_free(a->needs[i].draft);
    local_volumes_fini(&a->volumes);
    sw_free(sw_steal(a->needs));
}

static struct volume_fit fit_of(const struct volume_question *q, uint64_t node)
{
    struct volume_fit fit = { .refusal = "was removed" };

    if (view_node(q->view, node) != NULL)
        q->fit(q->arg, q, node, &fit);
    return fit;
}

/* Return: true if @end_ns is still to come. */
static bool waits_until(const struct placement *p, int64_t end_ns)
{
    if (end_ns > p->q->now_ns && (p->answer->retry_ns == 0 || end_ns < p->answer->retry_ns))
        p->answer->retry_ns = end_ns;
    return end_ns > p->q->now_ns;
}

static struct volume_wait wait_of(enum sw_task_reason reason, const struct volume_need *n,
                                  const char *hostname, const char *why)
{
    return (struct volume_wait){ .reason = reason, .need = n, .hostname = hostname, .why = why };
}

/* Return: true. */
static bool wait_for(struct volume_answer *a, enum volume_verdict verdict, uint64_t node,
                     struct volume_wait wait)
{
    a->verdict = verdict;
    a->node = node;
    a->wait = wait;
    return true;
}

/* ---- the home of one volume ------------------------------------------------------------------ */

static bool is_allowed(const struct volume_question *q, uint64_t node)
{
    const struct view_node *n = view_node(q->view, node);

    return n == NULL || q->allows(view_task_spec(q->task, NULL), n->n);
}

enum task_filter {
    TASKS_ALL,
    TASKS_WRITING,           /* that can write to it as data */
    TASKS_OF_OTHER_SLOTS,    /* and that are to continue */
    TASKS_OF_OTHER_SERVICES, /* likewise */
    TASKS_TIED,              /* of other slots, that are to continue and have other data there */
    TASKS_UNFOLLOWED,        /* of global services and the like */
};

/* True if a replicated volume of @t, or one of its local @volumes, keeps it on its node. */
static bool is_tied(const struct placement *p, const struct view_task *t,
                    const struct local_volumes *volumes)
{
    const Swarm__V1__ServiceSpec *spec = t->service != NULL ? t->service->s->spec : NULL;
    const Swarm__V1__ContainerSpec *c = view_task_spec(t, NULL)->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (data_mount_kind(c->mounts[i]) == DATA_MOUNT_REPLICATED)
            return true;
    }
    for (size_t i = 0; spec != NULL && i < volumes->n; i++) {
        const Swarm__V1__Volume *record = volume_batch_get(&p->records, volumes->names[i]);
        const Swarm__V1__VolumeCopy *home =
            volume_copy_of(record, (struct volume_slot){ t->service->o->name, t->t->slot });

        if (home != NULL && home->has_data && home->node == t->t->node &&
            (p->q->allows(spec->task, t->node->n) ||
             volume_policy_wait_ns(p->view, spec, record, home) == SW_LOST_VOLUME_WAIT))
            return true;
    }
    return false;
}

static bool can_write(const struct local_volumes *volumes, const char *name)
{
    for (size_t i = 0; i < volumes->n; i++) {
        if (strcmp(volumes->names[i], name) == 0)
            return (volumes->flags[i] & LOCAL_WRITABLE) != 0;
    }
    return false;
}

/* True if such a task on @node has not ended and mounts @name. */
static bool has_task(const struct placement *p, uint64_t node, const char *name,
                     enum task_filter which)
{
    const struct view_node *n = view_node(p->view, node);

    if (n == NULL)
        return false;
    if (which <= TASKS_OF_OTHER_SLOTS && volume_tracker_has_placed(p->tracker, name, node))
        return true;
    for (struct sw_list *l = n->tasks.prev; l != &n->tasks; l = l->prev) {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);
        const bool is_own = t->service == p->q->task->service;
        SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

        if (status_ended(t->t) || !local_volume_is_mounted_by(p->view, t, name) ||
            (which == TASKS_UNFOLLOWED) !=
                (t->service != NULL && !volume_policy_follows(t->service->s->spec)))
            continue;
        if (which >= TASKS_OF_OTHER_SLOTS && which <= TASKS_TIED &&
            (!status_wanted(t->t) ||
             (is_own && (which == TASKS_OF_OTHER_SERVICES || t->t->slot == p->slot.number))))
            continue;
        if (local_volume_claim(t->t, name) == NULL || which == TASKS_TIED || which == TASKS_WRITING)
            local_data_of(p->view, t, &volumes);
        if (which == TASKS_WRITING && !can_write(&volumes, name))
            continue;
        if (which == TASKS_TIED && !is_tied(p, t, &volumes))
            continue;
        if (!volume_names_include(volumes.disposable, volumes.n_disposable, name))
            return true;
    }
    return false;
}

/* True if a user may have put files into @copy by other means than a task or an import. */
static bool has_supplied_files(const struct placement *p, const struct volume_need *n,
                               const Swarm__V1__VolumeCopy *copy)
{
    const Swarm__V1__NodeVolume *reported =
        local_volume_on(view_node(p->view, copy->node), n->name);

    return reported != NULL && reported->content != MOUNT_CONTENT(EMPTY) &&
           is_allowed(p->q, copy->node) && !has_task(p, copy->node, n->name, TASKS_UNFOLLOWED);
}

/* True if @node reports a folder of this service, which a restored record may not know. */
static bool has_reported_folders(const struct placement *p, uint64_t node)
{
    const Swarm__V1__NodeMount *m;

    for (size_t i = 0;
         (m = node_mount_or_former_at(view_node_msg(view_node(p->view, node)), i)) != NULL; i++) {
        if (strcmp(m->service, p->spec->annotations->name) == 0)
            return true;
    }
    return false;
}

/*
 * A volume without a home takes the only data that exists, so nothing is chosen. A replica that is spread knows its
 * own by the slot. Return: a copy that makes the task wait for a decision instead, or NULL.
 */
static const Swarm__V1__VolumeCopy *find_data(const struct placement *p, struct volume_need *n)
{
    enum { HOLDS, DECIDED, SUPPLIED, KINDS };
    const Swarm__V1__VolumeCopy *found[KINDS] = { NULL };
    size_t count[KINDS] = { 0 };
    size_t kind;

    for (size_t i = 0; n->record != NULL && i < n->record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = n->record->copies[i];
        const bool is_first = p->key == 1 || (n->flags & LOCAL_OF_SLOT);

        if (copy->n_users > 0 ||
            !(p->key == 0 || copy->slot == p->key || (is_first && copy->slot == 0)))
            continue;
        if (!copy->has_data && !has_supplied_files(p, n, copy))
            continue;
        if (folder_is_name(n->name) && !is_allowed(p->q, copy->node) &&
            !has_reported_folders(p, copy->node))
            continue;
        kind = volume_copy_holds(copy) ? HOLDS : copy->has_data ? DECIDED : SUPPLIED;
        found[kind] = copy;
        count[kind]++;
    }
    for (kind = HOLDS; kind < KINDS && count[kind] == 0;)
        kind++;
    if (kind == KINDS)
        return NULL;
    if (kind != DECIDED && count[kind] == 1) {
        n->home = found[kind];
        n->is_tied = true;
        return NULL;
    }
    /* Each machine may have been prepared with files of its own, for readers or for replicas that are spread. */
    if (kind == SUPPLIED && (p->key != 0 || !(n->flags & LOCAL_WRITABLE)))
        return NULL;
    return found[kind];
}

/* True if a replica that is spread should not stay in a home that it shares with others of its service. */
static bool is_to_spread(const struct placement *p, const Swarm__V1__VolumeCopy *bound)
{
    const Swarm__V1__VolumeUser *user =
        volume_users_find(bound->users, bound->n_users, p->slot.service);

    if (p->key == 0 || user->n_slots == 1)
        return false;
    /* The only room there is that of the replica whose data it is, even while that has no task. */
    if (volume_policy_replicas_per_node(p->spec) == 1 && bound->slot != p->key &&
        bound->slot <= mode_replicas(p->spec) && mode_is_replicated(p->spec) &&
        volume_users_have(bound->users, bound->n_users,
                          (struct volume_slot){ p->slot.service, bound->slot }))
        return true;
    return fit_of(p->q, bound->node).is_displaced ||
           (!bound->has_data && user->slots[0] != p->slot.number);
}

/* The last status of a task would tell whether it has written, but a node that is down sends none. */
static bool may_have_unlisted_data(const struct placement *p, const struct volume_need *n)
{
    const struct view_node *node = view_node(p->view, n->home->node);

    return node != NULL && volume_node_is_down(node) && n->home->used_ns != 0 &&
           !folder_is_name(n->name) && !local_volume_list_is_complete(node) &&
           local_volume_on(node, n->name) == NULL;
}

/* Readers that are spread run without a home until a writer has one, so one of them may be on its node already. */
static bool can_join(const void *arg, uint64_t node)
{
    const struct placement *p = arg;

    return is_allowed(p->q, node) && (p->key == 0 || !fit_of(p->q, node).is_displaced);
}

/* True if @home (may be NULL) has data, and has only been used under what may be former names of this service. */
static bool is_home_before_rename(const struct placement *p, const Swarm__V1__VolumeCopy *home)
{
    bool has_former = false;

    for (size_t i = 0; home != NULL && i < home->n_users; i++) {
        const struct view_service *s =
            view_as_service(view_by_name(p->view, VIEW_SERVICE, home->users[i]->service));

        if (!rename_may_continue(p->view, p->q->task->service->s, home->users[i]->service))
            return false;
        /* If the rename is undone, the former name exists again, but only waits for this service to be removed. */
        if (s == NULL || rename_position(s->s, p->q->task->service->o->key) < s->s->n_renamed_from)
            has_former = true;
        else if (s == p->q->task->service || rename_has_placed_task(s))
            return false;
    }
    return has_former && home->has_data;
}

/* True if @home (may be NULL) is used by this service, by another of its stack, or by a possible former name. */
static bool is_home_of_stack(const struct placement *p, const Swarm__V1__VolumeCopy *home)
{
    for (size_t i = 0; home != NULL && i < home->n_users; i++) {
        const char *user = home->users[i]->service;

        if (strcmp(user, p->slot.service) == 0 ||
            rename_is_of_stack(p->view, p->q->task->service->s, user) ||
            (view_by_name(p->view, VIEW_SERVICE, user) == NULL &&
             rename_may_continue(p->view, p->q->task->service->s, user)))
            return true;
    }
    return false;
}

/* Constraints may keep a service from the folder of another one, but not from its own under a former name, even if
 * they allow that of another stack. Return: the home to use instead of @n->home, or that. */
static const Swarm__V1__VolumeCopy *home_before_rename(const struct placement *p,
                                                       const struct volume_need *n)
{
    const Swarm__V1__VolumeCopy *best = NULL;

    if (!folder_is_name(n->name) || is_home_of_stack(p, n->home) ||
        is_home_before_rename(p, n->home))
        return n->home;
    for (size_t i = 0; n->record != NULL && i < n->record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = n->record->copies[i];

        if (is_home_before_rename(p, copy) && (best == NULL || copy->slot == p->key))
            best = copy;
    }
    return best != NULL ? best : n->home;
}

/* Return: a copy that holds the volume, or NULL. */
static const Swarm__V1__VolumeCopy *find_home(const struct placement *p, struct volume_need *n)
{
    const struct volume_node_filter allowed = { can_join, p };
    const Swarm__V1__VolumeCopy *holder;
    const uint64_t *nodes;

    n->record = volume_batch_get(&p->records, n->name);
    if ((n->record == NULL || n->record->n_copies == 0) &&
        volume_holders_of(&p->tracker->holders, n->name, &nodes) > 0) {
        n->record = n->draft = pb_new(&swarm__v1__volume__descriptor);
        pb_set_string(&n->draft->name, n->name);
        n->draft->ties_nothing = (n->flags & LOCAL_NOT_DATA) != 0;
        volume_inventory_add(&p->records, &p->tracker->holders, n->draft);
    }
    p->answer->n_copies += n->record != NULL ? n->record->n_copies : 0;
    n->bound = volume_copy_of(n->record, p->slot);
    if (n->bound != NULL && is_to_spread(p, n->bound) &&
        volume_home_holder(n->record, n->bound) == NULL) {
        n->bound = NULL;
        return NULL;
    }
    n->home = volume_home_among(n->record, p->spec, p->slot.number, &allowed);
    n->home = home_before_rename(p, n);
    if (n->record != NULL && n->record->ties_nothing &&
        (!(n->flags & LOCAL_WRITABLE) || (n->flags & LOCAL_NOT_DATA)))
        return NULL;
    if (n->home == NULL)
        return find_data(p, n);
    n->is_tied = n->home->has_data || may_have_unlisted_data(p, n);
    holder = n->bound != NULL ? volume_home_holder(n->record, n->bound) : NULL;
    return holder != NULL ? holder : volume_home_holder(n->record, n->home);
}

/* ---- a home with data ------------------------------------------------------------------------ */

/* @since_ns: when an outage began that may end by itself; negative if a user has caused it. */
static enum volume_verdict judge_unavailable(const struct placement *p, struct volume_wait *w,
                                             const char *why, int64_t since_ns)
{
    w->why = why;
    w->limit_ns = volume_policy_wait_ns(p->view, p->spec, w->need->record, w->need->home);
    if (w->limit_ns == SW_LOST_VOLUME_WAIT)
        return VOLUME_WAIT;
    if (since_ns < 0 || w->limit_ns == 0)
        return VOLUME_LEAVE;
    return waits_until(p, SW_MAX(since_ns + w->limit_ns,
                                 p->tracker->awake_ns + SW_MIN(w->limit_ns, NEW_LEADER_WAIT_NS)))
               ? VOLUME_WAIT
               : VOLUME_LEAVE;
}

static enum volume_verdict judge_lost(const struct placement *p, struct volume_wait *w)
{
    const Swarm__V1__VolumeCopy *home = w->need->home;
    int64_t since_ns = home->node != 0 ? p->q->now_ns : (int64_t)home->since_ns;

    if (home->loss > VOLUME_LOSS(NODE_REMOVED)) {
        w->reason = SW_REASON_VOLUME_MISSING;
        return judge_unavailable(p, w, "no longer has it",
                                 home->loss == VOLUME_LOSS(MISSING) ? since_ns : -1);
    }
    /* The machine may join again with its data, so it counts as down. */
    w->reason = SW_REASON_VOLUME_DOWN;
    if (home->down_ns > view_cluster(p->view)->restored_ns)
        since_ns = (int64_t)home->down_ns;
    return judge_unavailable(p, w, "was removed", since_ns);
}

/* A job, or a service without replicas, has data there too. */
static bool has_other_service(const struct placement *p, const struct volume_need *n)
{
    for (size_t i = 0; i < n->home->n_users; i++) {
        const struct view_service *s = volume_user_service(p->view, n->record, n->home->users[i]);

        if (s != NULL && s != p->q->task->service)
            return true;
    }
    return false;
}

static enum volume_verdict judge_excluded(const struct placement *p, struct volume_wait *w,
                                          const struct volume_fit *fit)
{
    const struct volume_need *n = w->need;

    /* The node may be up with a failed disk. The wait then begins with the task that the failover has caused. */
    if (fit->has_failed_over)
        return judge_unavailable(p, w, fit->excluded, (int64_t)p->q->task->t->meta->created_ns);
    if (judge_unavailable(p, w, fit->excluded, -1) == VOLUME_WAIT)
        return VOLUME_WAIT;
    /* The constraints of one service must not take the others off their data. And one that asks for moves does not
     * leave a home just because it has not joined it yet, as after a rename. */
    if ((w->limit_ns == 0 || (!fit->is_apart && n->home == n->bound)) &&
        !has_task(p, n->home->node, n->name, TASKS_OF_OTHER_SERVICES) &&
        !(n->home != n->bound && volume_policy_drain_moves(p->view, p->spec)))
        return VOLUME_LEAVE;
    w->limit_ns = 0;
    return VOLUME_WAIT;
}

/* @w->need is tied. The other members of @w are set for any result but VOLUME_GO. */
static enum volume_verdict judge(const struct placement *p, struct volume_wait *w)
{
    const Swarm__V1__VolumeCopy *home = w->need->home;
    const struct view_node *node = view_node(p->view, home->node);
    const struct volume_fit fit = fit_of(p->q, home->node);
    bool awaits_move;

    w->hostname = node_argument_of_copy(p->view, home);
    w->reason = SW_REASON_VOLUME_NODE_REFUSES;
    if (node == NULL)
        return judge_lost(p, w);
    if (fit.refusal == NULL)
        return VOLUME_GO;
    /* A service does not take a copy along that it has never used. */
    awaits_move =
        (volume_users_find(home->users, home->n_users, p->slot.service) != NULL ||
         fit.excluded == NULL) &&
        p->q->awaits_move(p->q->arg, p->q, &p->records, node, &p->answer->volumes, &w->why);
    if (volume_node_is_down(node)) {
        const bool is_given_up = !awaits_move && node_is_drained(node->n);
        enum volume_verdict verdict = judge_unavailable(
            p, w, "is down", is_given_up ? -1 : (int64_t)node->n->status->since_ns);

        w->reason = SW_REASON_VOLUME_DOWN;
        if (!awaits_move || w->limit_ns == 0)
            return verdict;
        w->limit_ns = 0; /* whoever drains a node expects the data to be moved */
        return VOLUME_WAIT;
    }
    if (awaits_move && !node_is_ready(node->n))
        w->why = "is disconnected";
    if (awaits_move)
        return w->why != NULL ? VOLUME_CROWDED : VOLUME_GO;
    if (fit.excluded != NULL)
        return judge_excluded(p, w, &fit);
    if (node_is_drained(node->n))
        return judge_unavailable(p, w, "is drained", -1);
    w->why = fit.refusal;
    return VOLUME_CROWDED;
}

/* The first available home decides, and the slot's own come before those that are new to it. Return: true if the
 * answer is a wait. */
static bool go_to_data(const struct placement *p)
{
    struct volume_answer *a = p->answer;

    for (int own = 1; own >= 0; own--) {
        each_need(n, a)
        {
            struct volume_wait w = { .need = n };
            enum volume_verdict verdict;

            if (own != (n->home == n->bound))
                continue;
            /* Replicas that 1.9 has spread keep their copies, as long as other data keeps them apart. */
            if (a->node != 0 && n->bound != NULL && n->bound->node == a->node) {
                n->home = n->bound;
                n->is_tied = n->home->has_data;
                continue;
            }
            if (!n->is_tied)
                continue;
            verdict = judge(p, &w);
            if (a->node != 0 && a->node != n->home->node &&
                (verdict == VOLUME_GO || verdict == VOLUME_CROWDED)) {
                /* Such as a database and its log: one is of no use without the other. */
                verdict = judge_unavailable(p, &w, LACKS_OTHERS, -1);
                if (w.limit_ns != 0 || has_other_service(p, n))
                    verdict = VOLUME_WAIT;
                w.reason = SW_REASON_VOLUME_SPLIT;
                w.limit_ns = 0;
                w.target = node_argument(p->view, view_node(p->view, a->node));
            }
            if (verdict == VOLUME_WAIT)
                return wait_for(a, verdict, n->home->node, w);
            if (verdict == VOLUME_LEAVE)
                n->left = w.why;
            if (verdict > a->verdict)
                (void)wait_for(a, verdict, verdict != VOLUME_LEAVE ? n->home->node : 0, w);
        }
    }
    return false;
}

/* ---- homes without data ---------------------------------------------------------------------- */

/* True if tasks may still write to @copy (may be NULL), which has no data so far. */
static bool is_active(const struct placement *p, const struct volume_need *n,
                      const Swarm__V1__VolumeCopy *copy)
{
    if (copy == NULL || copy->has_data || copy->n_users == 0)
        return false;
    if (volume_copy_is_unavailable(p->view, copy) && node_reboot_of(p->view, copy->node) == NULL)
        return false;
    /* A reader that is not among the users is not stopped. */
    return has_task(p, copy->node, n->name, copy->leaving ? TASKS_WRITING : TASKS_ALL);
}

static bool was_rejected_on(const struct placement *p, uint64_t node)
{
    return p->old != NULL && p->old->t->node == node &&
           status_state(p->old->t) == SWARM__V1__TASK_STATE__TASK_REJECTED;
}

/* Return: the node to which rebalancing or a planned reboot moves the slot, or 0. */
static uint64_t wanted_node(const struct placement *p)
{
    return p->old != NULL ? p->old->t->move_to : 0;
}

/* Sends the task to @node, where @n has a home without data, if it can or has to run there. Return: true if so. */
static bool stay(const struct placement *p, const struct volume_need *n, uint64_t node)
{
    const struct volume_fit fit = fit_of(p->q, node);
    const struct view_node *there = view_node(p->view, node);
    struct volume_wait w = { .reason = SW_REASON_VOLUME_NODE_REFUSES,
                             .need = n,
                             .why = fit.refusal };

    if (volume_node_is_down(there) || fit.excluded != NULL || node_is_drained(there->n) ||
        !volume_answer_allows(p->answer, node))
        return false;
    w.hostname = node_argument(p->view, there);
    if (fit.refusal == NULL && (wanted_node(p) == 0 || wanted_node(p) == node) &&
        !was_rejected_on(p, node))
        return wait_for(p->answer, VOLUME_GO, node, w);
    /* A full node is no reason to stop other tasks, nor is an error that they may not have. */
    if (!has_task(p, node, n->name, TASKS_OF_OTHER_SLOTS) || fit.is_displaced)
        return false;
    return wait_for(p->answer, fit.refusal == NULL ? VOLUME_GO : VOLUME_CROWDED, node, w);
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
            fit_of(p->q, home->node).excluded != NULL)
            continue;
        *n = (struct volume_need){ .name = record->name, .record = record, .home = home };
        if (!tied) {
            if (is_active(p, n, home) && stay(p, n, home->node))
                return true;
        } else if ((verdict = judge(p, &w)) != VOLUME_LEAVE) {
            return wait_for(a, verdict, home->node, w);
        }
    }
    return false;
}

/* True if the replica has used @copy, which is no home. A task that a restored state lacks may still write to it. */
static bool was_own(const struct placement *p, const Swarm__V1__VolumeCopy *copy)
{
    return p->key != 0 && copy->n_users == 0 && copy->token == 0 && copy->identity != NULL &&
           copy->identity->slot == p->key;
}

static void choose_without_data(const struct placement *p)
{
    struct volume_answer *a = p->answer;

    if (a->verdict == VOLUME_ANYWHERE && join_group(p, true))
        return;
    each_need(n, a)
    {
        if (is_active(p, n, n->home) && !n->home->leaving && stay(p, n, n->home->node))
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
    struct volume_wait w = wait_of(SW_REASON_VOLUME_NODE_REFUSES, n, n->home->hostname,
                                   fit_of(p->q, n->home->node).refusal);

    if (w.why == NULL) {
        w.reason = SW_REASON_VOLUME_SPLIT;
        w.why = LACKS_OTHERS;
        w.target =
            p->answer->node != 0 ? view_node_name(view_node(p->view, p->answer->node)) : NULL;
    }
    return wait_for(p->answer, VOLUME_WAIT, n->home->node, w);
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

/* Many programs first write when they are stopped. Return: true if the task waits for that. */
static bool wait_for_last_writes(const struct placement *p)
{
    struct volume_answer *a = p->answer;

    each_need(n, a)
    {
        const Swarm__V1__VolumeCopy *copies[] = { n->home, n->bound };

        /* That task chooses the node. Otherwise this one might take a node from which it is stopped again. */
        if (is_behind_other_service(p, n)) {
            (void)waits_until(p, p->q->now_ns + SW_NS_PER_S);
            return wait_for(a, VOLUME_WAIT, a->node,
                            wait_of(SW_REASON_VOLUME_STOPPING, n, n->home->hostname, NULL));
        }
        for (size_t i = 0; i < SW_ARRAY_LEN(copies); i++) {
            const Swarm__V1__VolumeCopy *copy = copies[i];

            if (copy == NULL || (copy->node == a->node && !copy->leaving) || !is_active(p, n, copy))
                continue;
            /* Such a task would return to its data, and take the home back. */
            if (!copy->leaving && has_task(p, copy->node, n->name, TASKS_TIED)) {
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
                return wait_for(a, VOLUME_WAIT, a->node, a->wait);
            a->may_release = true;
            return wait_for(a, VOLUME_WAIT, a->node,
                            wait_of(SW_REASON_VOLUME_STOPPING, n, copy->hostname,
                                    fit_of(p->q, copy->node).refusal));
        }
    }
    return false;
}

/* ---- new homes ------------------------------------------------------------------------------- */

/* True if @copy was_own() for another replica of @t, which has no home yet and is about to return there. */
static bool awaits_owner(const struct view_task *t, const Swarm__V1__Volume *record,
                         const Swarm__V1__VolumeCopy *copy)
{
    const Swarm__V1__ServiceSpec *spec = t->service->s->spec;
    const uint64_t owner = copy->identity != NULL ? copy->identity->slot : 0;

    return copy->n_users == 0 && copy->token == 0 && owner != 0 && owner != t->t->slot &&
           volume_slot_key(spec, owner) == owner && mode_is_replicated(spec) &&
           owner <= mode_replicas(spec) &&
           volume_copy_of(record, (struct volume_slot){ t->service->o->name, owner }) == NULL;
}

/* True if the task would find data on @node that is not its own. Whoever limits the wait accepts that, as in Docker. */
static bool is_occupied(const struct volume_answer *a, const struct volume_need *n, uint64_t node)
{
    const Swarm__V1__VolumeCopy *there = volume_copy_on(n->record, node);
    const Swarm__V1__ServiceSpec *spec = a->question.task->service->s->spec;
    bool is_limited;

    if (there == NULL)
        return false;
    /* The source of a move is about to delete its copy, even an empty one. */
    if (there->outdated && moving_volume_find(a->question.view, n->name, node) != NULL)
        return true;
    if (there == n->home || (!there->has_data && !awaits_owner(a->question.task, n->record, there)))
        return false;
    is_limited =
        volume_policy_wait_ns(a->question.view, spec, n->record, n->home) != SW_LOST_VOLUME_WAIT;
    if (there->n_users == 0)
        return !is_limited;
    /* With a limited wait, replicas that were scaled away keep no room. */
    return there != n->bound &&
           volume_policy_home_is_full(spec, there, is_limited ? mode_replicas(spec) : UINT64_MAX);
}

static bool users_can_follow(const struct volume_answer *a, const struct volume_need *n,
                             uint64_t node)
{
    const struct volume_question *q = &a->question;

    for (size_t i = 0; n->home != NULL && n->home->node != node && i < n->home->n_users; i++) {
        const struct view_service *s = volume_user_service(q->view, n->record, n->home->users[i]);

        if (s != NULL && s != q->task->service &&
            !q->allows(s->s->spec->task, view_node_msg(view_node(q->view, node))))
            return false;
    }
    return true;
}

/* Return: a volume that stands for the folder of @n, but would be a new one on @node, or have other files; or NULL. */
static const char *lacked_volume(const struct volume_answer *a, const struct volume_need *n,
                                 uint64_t node)
{
    const struct sw_strs *bound = &a->volumes.bound;

    for (size_t i = 0; a->needs_bound && i < bound->n; i += 2) {
        const Swarm__V1__NodeVolume *there =
            local_volume_on(view_node(a->question.view, node), bound->v[i]);
        char name[FOLDER_NAME_BYTES];

        if (strcmp(bound->v[i + 1], n->name) == 0 &&
            (there == NULL || !there->mounted ||
             (n->is_tied && n->left == NULL && there->folder[0] != '\0' &&
              strcmp(folder_name(there->folder, name), n->name) != 0)))
            return bound->v[i];
    }
    return NULL;
}

/* Whoever limits the wait accepts a new, empty volume, but only if no node with the folder is left. */
static void require_bound_volumes(const struct placement *p)
{
    struct volume_answer *a = p->answer;

    a->needs_bound = a->volumes.bound.n > 0;
    a->is_independent &= !a->needs_bound;
    if (!a->needs_bound ||
        volume_policy_wait_ns(p->view, p->spec, NULL, NULL) == SW_LOST_VOLUME_WAIT)
        return;
    sw_list_each(l, view_list(p->view, VIEW_NODE))
    {
        const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));

        if (!volume_node_is_down(node) && !node_is_drained(node->n) &&
            is_allowed(p->q, node->o->key) && volume_answer_allows(a, node->o->key))
            return;
    }
    a->needs_bound = false;
}

bool volume_answer_allows(const struct volume_answer *a, uint64_t node)
{
    each_need(n, a)
    {
        if (lacked_volume(a, n, node) != NULL || is_occupied(a, n, node) ||
            !users_can_follow(a, n, node))
            return false;
    }
    return true;
}

/* Return: the node that is down and that @move waits for, or NULL. */
static const struct view_node *stalled_by(const struct view *v, const Swarm__V1__VolumeMove *move)
{
    const struct view_node *source = view_node(v, move->source);
    const struct view_node *target = view_node(v, move->target);
    const struct view_node *down = source != NULL && node_is_down(source->n) ? source : target;

    return moving_volume_is_active(move) && down != NULL && node_is_down(down->n) ? down : NULL;
}

/* True if @move has the volume of @n, or another one of a user of its home. */
static bool is_moved_with(const struct view *v, const Swarm__V1__VolumeMove *move,
                          const struct volume_need *n)
{
    for (size_t i = 0; n->home != NULL && i < n->home->n_users; i++) {
        const struct volume_slot slot = { n->home->users[i]->service, n->home->users[i]->slots[0] };

        for (size_t k = 0; k < move->n_volumes; k++) {
            if (volume_copy_of(volume_record(v, move->volumes[k]), slot) != NULL)
                return true;
        }
    }
    return moving_volume_includes(move, n->name);
}

/* "volume use" is refused during a move, so the task must not ask for it while a move waits for a node that is down. */
static void wait_for_stalled_move(struct volume_answer *a)
{
    const struct view *v = a->question.view;
    const Swarm__V1__VolumeMove *move;

    each_need(n, a)
    {
        for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
            if (a->verdict == VOLUME_WAIT && a->wait.reason >= SW_REASON_VOLUME_HELD &&
                a->wait.reason <= SW_REASON_VOLUME_OCCUPIED && stalled_by(v, move) != NULL &&
                is_moved_with(v, move, n))
                a->wait = wait_of(SW_REASON_VOLUME_MOVE_FAILED, n,
                                  node_argument(v, stalled_by(v, move)), "is down");
        }
    }
}

void volume_answer_refuse(struct volume_answer *a, uint64_t node)
{
    const struct view *v = a->question.view;

    each_need(n, a)
    {
        struct volume_wait w =
            wait_of(SW_REASON_VOLUME_OCCUPIED, n, view_node_name(view_node(v, node)), NULL);

        w.lacks = lacked_volume(a, n, node);
        if (w.lacks != NULL) {
            w.reason = SW_REASON_VOLUME_NODE_REFUSES;
        } else if (!is_occupied(a, n, node)) {
            if (users_can_follow(a, n, node))
                continue;
            w.reason = SW_REASON_VOLUME_NODE_REFUSES;
            w.hostname = n->home->hostname;
            w.why = "has to be left, but the services that use it have no other node in common";
        }
        a->may_release = false;
        (void)wait_for(a, VOLUME_WAIT, node, w);
        wait_for_stalled_move(a);
        return;
    }
    assert(false);
}

/* ---- the answer ------------------------------------------------------------------------------ */

/* The lost history may have put data on any machine. */
static bool wait_for_reports(const struct placement *p)
{
    const struct view_node *node = view_node(p->view, p->tracker->unreported.node);

    if (node == NULL)
        return false;
    each_need(n, p->answer)
    {
        struct volume_wait w =
            wait_of(SW_REASON_VOLUME_NOT_REPORTED, n, node_argument(p->view, node), NULL);

        w.limit_ns = volume_policy_wait_ns(p->view, p->spec, n->record, n->home);
        if (w.limit_ns == SW_LOST_VOLUME_WAIT ||
            waits_until(p, (int64_t)view_cluster(p->view)->restored_ns +
                               SW_MAX(w.limit_ns, REPORT_WAIT_NS)))
            return wait_for(p->answer, VOLUME_WAIT, node->o->key, w);
    }
    return false;
}

/* A task that is tied to no node is held too, because it could be placed on the source. */
static void wait_for_move(const struct placement *p, const char *name, const struct volume_need *n)
{
    struct volume_answer *a = p->answer;
    const Swarm__V1__VolumeCopy *home = n != NULL && n->is_tied ? n->home : NULL;
    const uint64_t node = home == NULL ? 0 : home->node != 0 ? home->node : home->former_node;
    const bool may_leave =
        home != NULL && (n->left != NULL || (a->wait.need == n && a->verdict == VOLUME_WAIT &&
                                             a->wait.limit_ns != SW_LOST_VOLUME_WAIT &&
                                             a->wait.reason == SW_REASON_VOLUME_DOWN));
    const Swarm__V1__VolumeMove *move;

    for (size_t i = 0; a->move == NULL && (move = moving_volume_at(p->view, i)) != NULL; i++) {
        const bool is_involved = node == move->source || node == move->target;
        struct volume_wait w = { .reason = SW_REASON_VOLUME_MOVE_FAILED, .need = n };

        if (!moving_volume_includes(move, name) ||
            !(moving_volume_is_active(move) ||
              moving_volume_lost_node(move, view_node(p->view, node))) ||
            !(moving_volume_holds_tasks(move) ? is_involved || home == NULL || n->left != NULL
                                              : is_involved && may_leave))
            continue;
        if (n == NULL) {
            a->needs[a->volumes.n] = (struct volume_need){ .name = name };
            w.need = &a->needs[a->volumes.n];
        }
        if (moving_volume_stops_tasks(move))
            w.reason = SW_REASON_VOLUME_MOVING;
        w.hostname = home != NULL ? node_argument_of_copy(p->view, home) : move->source_hostname;
        w.why = n != NULL && n->left != NULL ? n->left : a->wait.why;
        (void)wait_for(a, VOLUME_WAIT, home != NULL ? home->node : 0, w);
        a->may_release = false;
        a->move = move;
    }
}

static bool is_independent(const struct placement *p, const struct volume_need *n)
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

static void locate(const struct placement *p)
{
    struct volume_answer *a = p->answer;
    struct volume_wait held = { 0 };

    each_need(n, a)
    {
        const Swarm__V1__VolumeCopy *holder = find_home(p, n);

        /* With a limited wait, the placement marks the other copies as diverged. */
        if (holder != NULL &&
            volume_policy_wait_ns(p->view, p->spec, n->record, n->home) == SW_LOST_VOLUME_WAIT)
            held = wait_of(SW_REASON_VOLUME_HELD, n, node_argument_of_copy(p->view, holder), NULL);
        a->is_independent &= is_independent(p, n);
    }
    if (wait_for_reports(p))
        return;
    if (held.need != NULL) {
        (void)wait_for(a, VOLUME_WAIT, held.need->home != NULL ? held.need->home->node : 0, held);
        return;
    }
    if (go_to_data(p))
        return;
    require_bound_volumes(p);
    if (a->node == 0)
        choose_without_data(p);
    if (a->verdict == VOLUME_WAIT)
        return;
    if (a->node != 0 && !volume_answer_allows(a, a->node))
        volume_answer_refuse(a, a->node);
    else
        (void)wait_for_last_writes(p);
}

void volume_place(const struct volume_tracker *t, const struct volume_question *q,
                  struct volume_answer *out)
{
    const struct view_service *s = q->task->service;
    const struct view_node *silent;
    struct placement p = {
        .tracker = t, .records = t->batch, .q = q, .view = q->view, .answer = out
    };

    *out = (struct volume_answer){ .question = *q, .is_independent = true };
    if (s == NULL)
        return;
    p.records.view = q->view; /* a tracker that is only asked has never begun a step */
    p.records.now_ns = q->now_ns;
    p.spec = s->s->spec;
    p.slot = (struct volume_slot){ s->o->name, q->task->t->slot };
    p.key = volume_slot_key(p.spec, p.slot.number);
    p.old = view_task(q->view, q->task->t->replaces);
    local_data_of(q->view, q->task, &out->volumes);
    out->needs = sw_calloc(out->volumes.n + 1, sizeof(*out->needs));
    for (size_t i = 0; i < out->volumes.n; i++)
        out->needs[i] =
            (struct volume_need){ .name = out->volumes.names[i], .flags = out->volumes.flags[i] };
    if (volume_policy_follows(p.spec))
        locate(&p);
    /* No move can start while a node has not reported, but a limited wait no longer names that node. */
    silent = view_node(q->view, t->unreported.node);
    if (out->verdict == VOLUME_WAIT && out->wait.reason == SW_REASON_VOLUME_SPLIT &&
        silent != NULL && node_is_down(silent->n))
        out->wait = wait_of(SW_REASON_VOLUME_MOVE_FAILED, out->wait.need,
                            node_argument(q->view, silent), "is down");
    each_need(n, out) wait_for_move(&p, n->name, n);
    wait_for_stalled_move(out);
    for (size_t i = 0; i < out->volumes.n_disposable; i++)
        wait_for_move(&p, out->volumes.disposable[i], NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 * placement.c - see placement.h.
 *
 * An unbound first slot needs a current copy if there is one, and otherwise takes an unused one.
 * Further slots only prefer a copy on a node without a replica. A service that is new to another
 * service's copy gets its own if it writes and its constraints exclude the node.
 *
 * A *follower* is a job, or mounts the volume read-only. It joins the writer that was placed
 * after it if its own copy has no writer and was left, or is a *placeholder* that was created
 * for the follower. In a restored cluster a job joins in any case, unless a user has kept the
 * two apart. Nobody waits for a placeholder in which the node has found nothing, unless the
 * policy is "wait". */
#include "manager/volume/placement.h"

#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/policy.h"
#include "manager/volume/project.h"
#include "manager/volume/recognize.h"
#include "manager/volume/restored.h"
#include "manager/volume/writers.h"

/* A new leader does not know for how long the cluster was off, so it waits up to this long itself. */
#define NEW_LEADER_WAIT_NS (600 * SW_NS_PER_S)

#define ADVICE_NEW                                                                                 \
    "to start without the data, set " SW_LABEL_LOST_VOLUME "=new until it runs; "                  \
    "meanwhile, no replica of the service waits for its data"

struct placement {
    const struct volume_tracker *tracker;
    struct volume_batch records; /* a shallow copy of the tracker's */
    const struct volume_question *q;
    const Swarm__V1__Service *service;
    struct volume_slot slot;
    bool is_job;
    struct volume_answer *answer;
};

void volume_answer_fini(struct volume_answer *a)
{
    local_volumes_fini(&a->volumes);
    sw_free(sw_steal(a->needs));
}

static bool has_left(const struct placement *p, const Swarm__V1__VolumeCopy *copy)
{
    return copy != NULL && volume_users_have(copy->departed, copy->n_departed, p->slot);
}

/* True if a replicated service other than the task's uses @copy. */
static bool is_shared(const struct placement *p, const struct volume_need *n,
                      const Swarm__V1__VolumeCopy *copy)
{
    return copy != NULL && volume_copy_has_replicas(p->q->view, n->record, copy, p->slot.service);
}

/* Services that must run on different nodes may each write to their own copy under one name. */
static bool may_have_own_copy(const struct placement *p, const struct volume_need *n)
{
    if (n->is_bound || n->was_written || local_volume_is_follower(p->service->spec, n->name))
        return false;
    return is_shared(p, n, n->copy) ||
           !volume_copy_is_valuable(n->copy, view_node(p->q->view, n->node), n->name);
}

static void want(const struct placement *p, struct volume_need *n,
                 const Swarm__V1__VolumeCopy *copy, uint64_t node)
{
    n->copy = copy;
    n->node = node;
    n->hostname = copy != NULL ? copy->hostname : view_node_name(view_node(p->q->view, node));
    n->must_exist = copy != NULL && copy->has_data;
}

/* True if the copy on @node has only a project's files. @copy is its entry, or NULL if there is no record. */
static bool has_only_project_files(const struct placement *p, const char *name,
                                   const Swarm__V1__VolumeCopy *copy, uint64_t node)
{
    const Swarm__V1__NodeVolume *reported;

    if (copy != NULL)
        return copy->no_data && !folder_is_name(name);
    reported = local_volume_on(view_node(p->q->view, node), name);
    return reported != NULL && volume_project_is_empty(reported) &&
           volume_is_of_project(p->service->spec->task, name);
}

/* ---- the copy for a slot that has none ------------------------------------------------------- */

/* The first slot must have existing data. Further ones only prefer it, so that replicas still spread.
 * All slots of a job need it if they run one after the other, or share the volume with a service. */
static bool insists(const struct placement *p, const struct volume_need *n,
                    const Swarm__V1__VolumeCopy *copy)
{
    return n->was_written || p->slot.number == (p->is_job ? 0 : 1) ||
           local_data_is_of_slot(&p->answer->volumes, n->name) ||
           (p->is_job &&
            (p->service->spec->replicated_job->max_concurrent == 1 || is_shared(p, n, copy)));
}

/* Without a current copy, as after a restore, one that has replaced another is probably the latest. */
static bool has_replaced_another(const struct placement *p, const char *name, uint64_t node)
{
    const Swarm__V1__VolumeIdentity *identity = volume_writers_identity_on(p->q->view, name, node);

    return identity != NULL && (identity->move != 0 || identity->stamp != NULL);
}

/* Return: the rank of the copy on @node, of which lower is better; UINT64_MAX if it is no choice. */
static uint64_t rank_of(const struct placement *p, const struct volume_need *n,
                        const Swarm__V1__VolumeCopy *copy, uint64_t node)
{
    bool is_current = copy != NULL && copy->n_users > 0;
    bool has_data = copy != NULL && copy->has_data;
    bool has_replica = view_node(p->q->view, node) != NULL && p->q->has_replica(p->q->arg, node);
    bool required = insists(p, n, copy);
    uint64_t rank = 0;
    struct volume_fit fit;

    if ((has_replica && !required) || has_only_project_files(p, n->name, copy, node))
        return UINT64_MAX;
    if (copy != NULL && !is_current && !has_left(p, copy) &&
        (copy->outdated || copy->n_departed > 0 || node == 0 || !(copy->listed || has_data)))
        return UINT64_MAX;
    /* The other slots of the service keep their own copies. */
    if (is_current && !local_data_is_of_slot(&p->answer->volumes, n->name) && copy->n_users == 1 &&
        volume_users_find(copy->users, 1, p->slot.service) != NULL && has_replica)
        return UINT64_MAX;
    fit = volume_question_fit(p->q, node);
    /* A task that failed there may have created the volume itself. If another service
     * is on its way there, avoiding the node would split their volume. */
    if (fit.has_failed && !(required && (has_data || is_shared(p, n, copy))))
        return UINT64_MAX;
    if ((fit.refusal != NULL && !required) ||
        (fit.excluded != NULL && !is_current &&
         !volume_copy_is_valuable(copy, view_node(p->q->view, node), n->name)))
        return UINT64_MAX;
    /* A follower that was placed before the writer has only created an empty volume. */
    if (fit.refusal != NULL && is_current && !local_volume_is_follower(p->service->spec, n->name) &&
        volume_copy_is_placeholder(p->q->view, n->record, copy))
        return UINT64_MAX;
    const bool drawbacks[] = {
        /* the worst first */
        !is_current,
        fit.excluded != NULL,
        !has_left(p, copy),
        !is_shared(p, n, copy),
        node != p->answer->node,
        is_current && required && !volume_copy_is_chosen(n->record, copy),
        !is_current && required && !has_replaced_another(p, n->name, node),
        fit.refusal != NULL,
        has_replica,
        !is_current && !local_volume_is_in_use(view_node(p->q->view, node), n->name),
    };
    for (size_t i = 0; i < SW_ARRAY_LEN(drawbacks); i++)
        rank = rank << 1 | drawbacks[i];
    return rank << 32 | fit.n_tasks;
}

/* Wants the copy that was last written by the slot with @slot_hash, or by any slot if that is 0. @outdated
 * selects the copies to consider. Return: the epoch of that run; 0 if there is none. */
static uint64_t choose_last_written(const struct placement *p, struct volume_need *n,
                                    uint32_t slot_hash, bool outdated)
{
    const uint64_t *holders;
    size_t n_holders = volume_holders_of(&p->tracker->holders, n->name, &holders);
    bool recorded = n->record != NULL && n->record->n_copies > 0;
    uint64_t best_epoch = 0;
    uint64_t best_move = 0;

    for (size_t i = 0; i < (recorded ? n->record->n_copies : n_holders); i++) {
        const Swarm__V1__VolumeCopy *copy = recorded ? n->record->copies[i] : NULL;
        uint64_t node = recorded ? copy->node : holders[i];
        const Swarm__V1__VolumeIdentity *identity =
            recorded ? copy->identity : volume_writers_identity_on(p->q->view, n->name, node);
        uint64_t epoch =
            volume_writer_epoch(slot_hash == 0 ? n->record : NULL, identity, slot_hash);

        if (epoch == 0 || epoch < best_epoch || node == 0 ||
            (copy != NULL && copy->outdated != outdated) ||
            has_only_project_files(p, n->name, copy, node))
            continue;
        /* Constraints choose among the copies that other services left, unless they may be outdated. */
        if (slot_hash == 0 && view_cluster(p->q->view)->restored_ns == 0 &&
            volume_question_fit(p->q, node).excluded != NULL)
            continue;
        /* A move or a rejoin keeps the writers, and the former node may still list the volume. */
        if (epoch == best_epoch &&
            (identity->move != best_move ? identity->move < best_move : node < n->node))
            continue;
        best_epoch = epoch;
        best_move = identity->move;
        want(p, n, copy, node);
        n->must_exist = true;
    }
    return best_epoch;
}

static bool is_of_other_replica(const struct placement *p, const Swarm__V1__VolumeCopy *copy)
{
    return volume_writer_epoch(NULL, copy->identity, volume_writer_hash(p->slot)) == 0 &&
           (volume_users_find(copy->users, copy->n_users, p->slot.service) != NULL ||
            volume_writers_have_service(copy->identity, p->slot.service));
}

/* A "volume use" cannot switch a slot that is not bound, so the choice of @chosen (may be NULL) is applied
 * here, unless it was meant for another replica. Return: false if the slot has not written to any copy. */
static bool choose_own(const struct placement *p, struct volume_need *n,
                       const Swarm__V1__VolumeCopy *chosen)
{
    const uint32_t hash = volume_writer_hash(p->slot);
    uint64_t epoch = choose_last_written(p, n, hash, false);

    if (chosen == NULL)
        return epoch != 0;
    if (epoch == 0)
        epoch = choose_last_written(p, n, hash, true);
    if (epoch != 0 && epoch < n->record->chosen_epoch && !is_of_other_replica(p, chosen))
        want(p, n, chosen, chosen->node);
    return epoch != 0;
}

/* Looks for data from runs that the record lacks. A follower needs the data of others, not its own. */
static bool choose_by_writers(const struct placement *p, struct volume_need *n)
{
    const Swarm__V1__VolumeCopy *chosen = NULL;
    const bool has_current = volume_has_current_copy(n->record);
    bool has_diverged = false;

    if (p->slot.number > VOLUME_WRITER_SLOT_MAX && !p->answer->volumes.of_slot)
        return false;
    for (size_t i = 0; n->record != NULL && i < n->record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = n->record->copies[i];

        has_diverged |= copy->n_departed > 0;
        if (volume_copy_is_chosen(n->record, copy))
            chosen = copy;
    }
    if (has_current && local_volume_is_follower(p->service->spec, n->name))
        return false;
    n->was_written = choose_own(p, n, chosen);
    return n->was_written || (!has_current && !has_diverged && insists(p, n, NULL) &&
                              choose_last_written(p, n, 0, false) != 0);
}

static void choose(const struct placement *p, struct volume_need *n)
{
    const uint64_t *holders;
    size_t n_holders = volume_holders_of(&p->tracker->holders, n->name, &holders);
    bool recorded = n->record != NULL && n->record->n_copies > 0;
    uint64_t best = UINT64_MAX;

    for (size_t i = 0; i < (recorded ? n->record->n_copies : n_holders); i++) {
        const Swarm__V1__VolumeCopy *copy = recorded ? n->record->copies[i] : NULL;
        uint64_t node = recorded ? copy->node : holders[i];
        uint64_t rank;

        /* This is most copies of a large service. */
        if (copy != NULL && !insists(p, n, copy) &&
            volume_users_find(copy->users, copy->n_users, p->slot.service) != NULL)
            continue;
        rank = rank_of(p, n, copy, node);
        if (rank < best) {
            best = rank;
            want(p, n, copy, node);
        }
    }
    if (n->hostname == NULL)
        return;
    /* The only volume of that name existed before the service, so somebody has put data there. */
    n->must_exist |= n_holders == 1 && holders[0] == n->node && p->q->task->t->replaces == 0 &&
                     (n->copy == NULL || n->copy->n_users == 0);
    n->must_exist &= insists(p, n, n->copy);
}

/* ---- the verdict for one volume -------------------------------------------------------------- */

static enum volume_verdict wait_until(const struct placement *p, int64_t end_ns)
{
    if (end_ns <= p->q->now_ns)
        return VOLUME_LEAVE;
    if (p->answer->retry_ns == 0 || end_ns < p->answer->retry_ns)
        p->answer->retry_ns = end_ns;
    return VOLUME_WAIT;
}

/* @since_ns: when an outage began that may end by itself; negative if a user has caused it. */
static enum volume_verdict judge_unavailable(const struct placement *p, struct volume_need *n,
                                             const char *why, int64_t since_ns)
{
    n->why = why;
    n->wait_ns = volume_policy_wait_ns(p->q->view, p->service->spec, n->record, n->copy);
    if (n->wait_ns == SW_LOST_VOLUME_WAIT)
        return VOLUME_WAIT;
    /* A backup job must not report success on an empty volume. It leaves when the service does. */
    if (p->is_job && view_label(p->service->spec->annotations, SW_LABEL_LOST_VOLUME) == NULL &&
        (is_shared(p, n, n->copy) || volume_restored_has_unbound_writer(p->q, n))) {
        n->wait_ns = 0;
        return VOLUME_WAIT;
    }
    if (since_ns < 0 || n->wait_ns == 0)
        return VOLUME_LEAVE;
    return wait_until(p, SW_MAX(since_ns + n->wait_ns,
                                p->tracker->awake_ns + SW_MIN(n->wait_ns, NEW_LEADER_WAIT_NS)));
}

static enum volume_verdict judge_down(const struct placement *p, struct volume_need *n,
                                      const struct view_node *node)
{
    return judge_unavailable(p, n, "is down", (int64_t)node->n->status->since_ns);
}

/* The machine may join again with its data, so it counts as down. */
static enum volume_verdict judge_removed(const struct placement *p, struct volume_need *n)
{
    uint64_t since_ns =
        n->copy->loss == VOLUME_LOSS(NONE) ? (uint64_t)p->q->now_ns : n->copy->since_ns;

    if (n->copy->down_ns > view_cluster(p->q->view)->restored_ns)
        since_ns = n->copy->down_ns;
    if (volume_restored_is_unused(p->q->view, n->copy) && n->copy->former_node == 0)
        n->advice = "another replica has the copy on the node that replaced it: import or create "
                    "the volume on a further node, and run \"swarm volume use\"";
    return judge_unavailable(p, n, "was removed", (int64_t)since_ns);
}

static enum volume_verdict judge_lost(const struct placement *p, struct volume_need *n)
{
    if (n->copy->loss == VOLUME_LOSS(NONE) || n->copy->loss == VOLUME_LOSS(NODE_REMOVED))
        return judge_removed(p, n);
    n->advice = "import the volume there, create it to start empty, or run \"swarm volume use\" to "
                "continue with another copy";
    return judge_unavailable(p, n, "no longer has it",
                             n->copy->loss == VOLUME_LOSS(MISSING) ? (int64_t)n->copy->since_ns
                                                                   : -1);
}

/* True if an update took the slot away from its data, failed, and was rolled back automatically. */
static bool undoes_failed_update(const struct placement *p, const struct volume_need *n)
{
    size_t last = p->service->n_spec_history;
    const Swarm__V1__SpecChange *update =
        last >= 2 ? p->service->spec_history[last - 2]->change : NULL;
    const Swarm__V1__SpecChange *rollback =
        last >= 2 ? p->service->spec_history[last - 1]->change : NULL;

    if (update == NULL || rollback == NULL ||
        rollback->action != SWARM__V1__SPEC_CHANGE__ACTION__AUTOMATIC_ROLLBACK)
        return false;
    for (size_t i = 0; i < n->record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = n->record->copies[i];

        if (has_left(p, copy) && copy->used_ns != 0 && copy->departed_ns >= update->time_ns &&
            volume_question_fit(p->q, copy->node).refusal == NULL)
            return true;
    }
    return false;
}

/* The node may be up with a failed disk. The wait then begins with the task that the failover has caused. */
static enum volume_verdict judge_failed_over(const struct placement *p, struct volume_need *n,
                                             const struct volume_fit *fit)
{
    const struct view_node *node = view_node(p->q->view, n->node);

    if (volume_node_is_down(node))
        return judge_down(p, n, node);
    return judge_unavailable(p, n, fit->excluded, (int64_t)p->q->task->t->meta->created_ns);
}

static enum volume_verdict judge_excluded(const struct placement *p, struct volume_need *n,
                                          const struct volume_fit *fit)
{
    int64_t wait_ns = volume_policy_wait_ns(p->q->view, p->service->spec, n->record, n->copy);

    if (may_have_own_copy(p, n))
        return VOLUME_ANYWHERE;
    if (fit->has_failed_over && n->must_exist)
        return judge_failed_over(p, n, fit);
    n->why = fit->excluded;
    n->advice =
        fit->is_apart ? VOLUME_ADVICE_MOVE : "change the constraints, or " VOLUME_ADVICE_MOVE;
    if (wait_ns == SW_LOST_VOLUME_WAIT) {
        n->wait_ns = wait_ns;
        return VOLUME_WAIT;
    }
    if (fit->is_apart && wait_ns != 0 && n->must_exist && !p->is_job)
        return VOLUME_WAIT;
    /* The backup may have the constraints from before the run that it lacks. */
    if (wait_ns != 0 && volume_restored_has_lost_run(p->q, n))
        return VOLUME_WAIT;
    /* A label may have excluded the node while the service waited for the one with its former name. */
    if (wait_ns != 0 && !n->is_bound && n->must_exist && p->service->n_renamed_from > 0)
        return VOLUME_WAIT;
    if (!n->is_bound || wait_ns == 0)
        return VOLUME_LEAVE;
    /* Nobody has asked for these constraints now. */
    return fit->allowed_later || volume_restored_was_found(p->q, n->copy) ||
                   (p->service->constraints_restored && !undoes_failed_update(p, n))
               ? VOLUME_WAIT
               : VOLUME_LEAVE;
}

/* Until the volumes have been moved, only the state of the node and n->why keep the task from it. */
static enum volume_verdict judge_awaiting_move(const struct placement *p, struct volume_need *n,
                                               const struct view_node *node)
{
    if (!node_is_ready(node->n))
        n->why = volume_node_is_down(node) ? "is down" : "is disconnected";
    if (volume_node_is_down(node) &&
        volume_policy_wait_ns(p->q->view, p->service->spec, n->record, n->copy) == 0)
        return VOLUME_LEAVE;
    if (volume_node_is_down(node) && volume_copy_is_blank(p->q->view, n->record, n->copy))
        return judge_down(p, n, node);
    if (volume_node_is_down(node))
        n->advice = ADVICE_NEW;
    return n->why != NULL ? VOLUME_CROWDED : VOLUME_GO;
}

static enum volume_verdict judge_crowded(const struct placement *p, struct volume_need *n,
                                         const struct volume_fit *fit)
{
    int64_t wait_ns = volume_policy_wait_ns(p->q->view, p->service->spec, n->record, n->copy);

    n->why = fit->refusal;
    if (n->is_bound || n->was_written || wait_ns == SW_LOST_VOLUME_WAIT ||
        fit->refusal_if_active == NULL)
        return VOLUME_CROWDED;
    /* It may never fit beside the other service, because of a port or an anti-affinity. */
    return wait_ns == 0 || (!p->is_job && is_shared(p, n, n->copy)) ? VOLUME_LEAVE : VOLUME_CROWDED;
}

/* The nodes must first report what the backup has missed. */
static bool waits_after_restore(const struct placement *p)
{
    int64_t restored_ns = (int64_t)view_cluster(p->q->view)->restored_ns;

    return restored_ns != 0 && restored_ns <= p->q->now_ns &&
           view_count(p->q->view, VIEW_NODE) > 1 &&
           wait_until(p, restored_ns + VOLUME_RESTORE_HOLD_NS) == VOLUME_WAIT;
}

static enum volume_verdict judge(const struct placement *p, struct volume_need *n)
{
    const struct view *v = p->q->view;
    const struct view_node *node = view_node(v, n->node);
    struct volume_fit fit = volume_question_fit(p->q, n->node);

    if (waits_after_restore(p)) {
        n->why = "may be out of date, because the swarm has just been restored";
        return VOLUME_WAIT;
    }
    if (node == NULL) {
        assert(n->copy != NULL); /* the index of holders has only existing nodes */
        return judge_lost(p, n);
    }
    /* A service does not take a copy along that it has never used. */
    if (fit.refusal != NULL && (n->is_bound || fit.excluded == NULL) &&
        p->q->awaits_move(p->q->arg, p->q, &p->records, node, &p->answer->volumes, &n->why))
        return judge_awaiting_move(p, n, node);
    if (fit.excluded != NULL)
        return judge_excluded(p, n, &fit);
    if (node_is_drained(view_node_msg(node)))
        return judge_unavailable(p, n, volume_node_is_down(node) ? "is down" : "is drained", -1);
    if (volume_node_is_down(node))
        return judge_down(p, n, node);
    if (fit.displaced != NULL && !p->is_job)
        return judge_unavailable(p, n, fit.displaced, -1);
    return fit.refusal == NULL ? VOLUME_GO : judge_crowded(p, n, &fit);
}

/* ---- all volumes of the task ----------------------------------------------------------------- */

/* The first task with a volume may have started without the leader knowing. A slot therefore keeps a copy
 * without data, until its node has reported the end of its tasks or the slot's data is found. */
static bool holds_slot(const struct placement *p, const struct volume_need *n,
                       const Swarm__V1__VolumeCopy *copy)
{
    const struct view_node *node = view_node(p->q->view, copy->node);

    if (copy->has_data)
        return true;
    return (volume_node_is_down(node) || volume_node_has_slot(node, p->q->task->t)) &&
           !volume_restored_has_run_elsewhere(p->q, n, copy);
}

/* A job does not stay with the copy of a replica that no longer exists. */
static bool has_lost_its_replica(const struct placement *p, const struct volume_need *n,
                                 const Swarm__V1__VolumeCopy *copy)
{
    for (size_t i = 0; p->is_job && p->slot.number == 0 && i < copy->n_users; i++) {
        const struct view_service *s = volume_user_service(p->q->view, n->record, copy->users[i]);

        if (s != NULL && volume_user_is_scaled_away(s, copy->users[i]))
            return !is_shared(p, n, copy);
    }
    return false;
}

/* The copy is available, but another volume takes the task to another node. If both are the slot's own,
 * such as a database and its log, one is of no use without the other. */
static enum volume_verdict judge_apart(const struct placement *p, struct volume_need *n)
{
    const struct volume_need *other = p->answer->cause;
    enum volume_verdict verdict = judge_unavailable(p, n, "lacks the task's other volumes", -1);

    n->advice = VOLUME_ADVICE_MOVE;
    if (verdict == VOLUME_WAIT || n->wait_ns == 0 || !(n->is_bound || n->was_written) ||
        p->is_job || is_shared(p, n, n->copy) || is_shared(p, other, other->copy))
        return verdict;
    n->wait_ns = 0;
    return VOLUME_WAIT;
}

static void add_need(const struct placement *p, struct volume_need *n)
{
    struct volume_answer *a = p->answer;
    bool is_apart = a->node != 0 && a->node != n->node;
    bool is_current = n->copy != NULL && n->copy->n_users > 0;

    if (folder_may_be_left(p->service->spec, n->copy))
        return;
    if (is_apart && (may_have_own_copy(p, n) || !(is_current || n->must_exist) ||
                     !(n->is_bound || insists(p, n, n->copy))))
        return;
    n->verdict = judge(p, n);
    if (is_apart && (n->verdict == VOLUME_GO || n->verdict == VOLUME_CROWDED))
        n->verdict = judge_apart(p, n);
    if (n->verdict == VOLUME_WAIT && volume_copy_is_blank(p->q->view, n->record, n->copy) &&
        (n->wait_ns != SW_LOST_VOLUME_WAIT ||
         !volume_policy_awaits_blank(p->q->view, p->service->spec, n->record, n->copy)))
        n->verdict = VOLUME_ANYWHERE;
    if (n->verdict <= a->verdict)
        return;
    a->verdict = n->verdict;
    a->cause = n;
    if (n->verdict != VOLUME_LEAVE)
        a->node = n->node;
}

/* True if @node has a task of the service, unless it has the one that is being replaced. */
static bool has_other_slot(const struct placement *p, uint64_t node)
{
    const struct view_task *old = view_task(p->q->view, p->q->task->t->replaces);

    return p->q->has_replica(p->q->arg, node) &&
           (old == NULL || old->t->node != node || !status_wanted(old->t));
}

/* A task that leaves its data prefers an earlier copy of its own, one with the same ID, or the node to which
 * another service has gone with the same volume. */
static uint64_t preferred_node(const struct placement *p, const struct volume_need *n)
{
    uint64_t found = 0;

    for (size_t i = 0; n->copy != NULL && i < n->record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = n->record->copies[i];
        /* A slot that is not known to have run joins the other services, like a new one. */
        bool joins = n->copy->used_ns == 0 && is_shared(p, n, copy);
        bool is_successor = copy->node == n->copy->successor && !joins;
        bool is_same = copy->candidate && volume_copy_id(copy) == volume_copy_id(n->copy);
        bool may_have_rejoined =
            n->copy->identity == NULL && copy->listed && strcmp(copy->hostname, n->hostname) == 0;
        struct volume_fit fit;

        if (copy == n->copy ||
            !(has_left(p, copy) || is_same || joins || is_successor || may_have_rejoined))
            continue;
        fit = volume_question_fit(p->q, copy->node);
        if (fit.refusal != NULL ||
            (!has_left(p, copy) && ((fit.has_failed && !joins) || has_other_slot(p, copy->node))))
            continue;
        if (found == 0 || !is_successor)
            found = copy->node;
    }
    return found;
}

/* A task that is tied to no node is held too, because it could be placed on the source. */
static void wait_for_move(const struct view *v, struct volume_answer *a,
                          const struct volume_need *n)
{
    const Swarm__V1__VolumeMove *move;
    uint64_t node = n->copy != NULL && n->node == 0 ? n->copy->former_node : n->node;
    bool untied = n->verdict <= VOLUME_LEAVE;
    bool may_leave = n->verdict == VOLUME_LEAVE ||
                     (n->verdict == VOLUME_WAIT && n->wait_ns != SW_LOST_VOLUME_WAIT);

    for (size_t i = 0; a->move == NULL && (move = moving_volume_at(v, i)) != NULL; i++) {
        bool involved = node != 0 && (node == move->source || node == move->target);

        if (!moving_volume_includes(move, n->name) ||
            (!moving_volume_is_active(move) && !moving_volume_lost_node(move, view_node(v, node))))
            continue;
        if (moving_volume_holds_tasks(move) ? involved || untied : involved && may_leave) {
            a->verdict = VOLUME_WAIT;
            a->node = n->node;
            a->cause = n;
            a->move = move;
        }
    }
}

/* The current copy was removed. On a node with an outdated one, the task would not start empty but with
 * data that the user has rejected. */
static void wait_if_only_outdated(const struct placement *p, struct volume_need *n)
{
    const Swarm__V1__VolumeCopy *found = NULL;

    if (n->record == NULL || volume_has_current_copy(n->record) || !insists(p, n, NULL) ||
        volume_policy_wait_ns(p->q->view, p->service->spec, NULL, NULL) == 0)
        return;
    for (size_t i = 0; i < n->record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = n->record->copies[i];

        if (copy->outdated && copy->has_data &&
            !has_only_project_files(p, n->name, copy, copy->node) &&
            volume_question_fit(p->q, copy->node).refusal == NULL)
            found = copy;
    }
    if (found == NULL)
        return;
    want(p, n, found, found->node);
    n->why = "has only an outdated copy";
    n->advice = "run \"swarm volume use\" to start with it, or \"swarm volume rm\" to delete it "
                "and start empty";
    p->answer->verdict = n->verdict = VOLUME_WAIT;
    p->answer->node = n->node;
    p->answer->cause = n;
}

/* Return: true if the task waits for the machines that have not reported since a restore. */
static bool wait_for_reports(const struct placement *p, struct volume_need *n)
{
    const int64_t restored_ns = (int64_t)view_cluster(p->q->view)->restored_ns;
    struct volume_need awaited;

    if (!volume_restored_awaits_report(p->tracker, p->q, n, insists(p, n, NULL), &awaited) ||
        waits_after_restore(p))
        return false;
    if (awaited.wait_ns != SW_LOST_VOLUME_WAIT &&
        wait_until(p, restored_ns + awaited.wait_ns) != VOLUME_WAIT)
        return false;
    *n = awaited;
    p->answer->verdict = VOLUME_WAIT;
    p->answer->cause = n;
    return true;
}

/* True if the task will not use the copy that was selected for its unbound slot. No report identifies a folder. */
static bool does_without(const struct volume_need *n)
{
    return n->hostname != NULL && n->verdict <= VOLUME_LEAVE && !n->is_bound && !n->was_written &&
           !folder_is_name(n->name);
}

/* Such a copy is no reason to end the wait for reports. Creating or choosing another would not change the selection. */
static void wait_without_copies(const struct placement *p)
{
    struct volume_answer *a = p->answer;

    for (struct volume_need *n = a->needs; n < a->needs + a->volumes.n; n++) {
        struct volume_need none = { .name = n->name, .record = n->record };

        if (a->verdict <= VOLUME_LEAVE && does_without(n) && wait_for_reports(p, &none)) {
            *n = none;
            n->advice = ADVICE_NEW;
            a->cause = n;
        }
    }
}

/* True if the slot's copy @bound (may be NULL) has only a project's files. A restored store may have missed that the
 * slot has left it, and has written elsewhere. */
static bool needs_no_data(const struct placement *p, const struct volume_need *n,
                          const Swarm__V1__VolumeCopy *bound)
{
    return bound != NULL && has_only_project_files(p, n->name, bound, bound->node) &&
           !volume_restored_has_run_elsewhere(p->q, n, bound);
}

/* Volumes that the slot has used decide before those that are new to it. */
static void add_needs(const struct placement *p)
{
    struct volume_need *needs = p->answer->needs;

    for (struct volume_need *n = needs; n < needs + p->answer->volumes.n; n++) {
        const Swarm__V1__VolumeCopy *bound;

        n->record = volume_batch_get(&p->records, n->name);
        bound = volume_copy_of(n->record, p->slot);
        n->is_bound = bound != NULL && !has_only_project_files(p, n->name, bound, bound->node) &&
                      holds_slot(p, n, bound) && !has_lost_its_replica(p, n, bound);
        p->answer->n_copies += n->record != NULL ? n->record->n_copies : 0;
        if (n->is_bound) {
            n->was_written = volume_writers_is_tentative(p->q->view, bound, p->slot);
            want(p, n, bound, bound->node);
            n->must_exist |= bound->since_ns < view_cluster(p->q->view)->restored_ns &&
                             volume_restored_needs_request(p->q->view, p->q->task);
            if (p->tracker->unreported.node != 0 && p->answer->verdict <= VOLUME_LEAVE &&
                volume_writers_is_only_assigned(p->q->view, n->record, bound, p->slot) &&
                wait_for_reports(p, n))
                return;
            add_need(p, n);
        }
    }
    for (struct volume_need *n = needs; n < needs + p->answer->volumes.n; n++) {
        const Swarm__V1__VolumeCopy *bound = volume_copy_of(n->record, p->slot);
        const bool joins_group = volume_group_exists(p->service->spec) && !insists(p, n, NULL) &&
                                 volume_has_current_copy(n->record);

        if (n->is_bound || needs_no_data(p, n, bound))
            continue;
        if (!choose_by_writers(p, n) && !joins_group)
            choose(p, n);
        /* If another volume ties the task to a node, a run would have been there too. */
        if (p->answer->verdict <= VOLUME_LEAVE && wait_for_reports(p, n))
            return;
        if (n->hostname != NULL)
            add_need(p, n);
        else
            wait_if_only_outdated(p, n);
        if (p->answer->verdict == VOLUME_ANYWHERE && waits_after_restore(p)) {
            p->answer->verdict = n->verdict = VOLUME_WAIT;
            p->answer->cause = n;
        }
    }
    wait_without_copies(p);
}

/* ---- project volumes and groups -------------------------------------------------------------- */

/* Return: the node on which the slot has last used its volumes, or 0. */
static uint64_t former_node(const struct placement *p)
{
    const struct view_task *old = view_task(p->q->view, p->q->task->t->replaces);

    for (size_t i = 0; i < p->answer->volumes.n; i++) {
        const Swarm__V1__VolumeCopy *bound = volume_copy_of(p->answer->needs[i].record, p->slot);

        if (bound != NULL && bound->no_data && !folder_is_name(p->answer->needs[i].name))
            return bound->node;
    }
    return old != NULL ? old->t->node : 0;
}

/* Sends the task to the best copy among the volumes @names. @best receives it. */
static void join_group(const struct placement *p, const struct sw_strs *names, uint64_t former,
                       struct volume_need *best)
{
    struct volume_answer *a = p->answer;
    const struct volume_group_search search = { p->q, &p->records, &p->tracker->holders, names,
                                                former };

    if (!volume_group_choose(&search, best))
        return;
    want(p, best, best->copy, best->node);
    a->verdict = best->verdict = judge(p, best);
    a->node = a->verdict != VOLUME_LEAVE ? best->node : 0;
    a->cause = best;
    wait_for_move(p->q->view, a, best);
    /* The claims must protect the data that the task finds there. */
    for (struct volume_need *n = a->needs; n < a->needs + a->volumes.n; n++) {
        const Swarm__V1__VolumeCopy *here = volume_copy_on(n->record, a->node);

        if (n->hostname == NULL && here != NULL && here->n_users > 0 && !here->no_data)
            want(p, n, here, here->node);
    }
}

/* Many programs first write when they are stopped. Unless the node @former has failed, the task therefore
 * leaves only when that node has deleted its copies of @names, or has had the time to report new data. */
static void wait_for_last_writes(const struct placement *p, const struct sw_strs *names,
                                 uint64_t former, struct volume_need *n)
{
    const struct view_node *node = view_node(p->q->view, former);
    struct volume_answer *a = p->answer;

    if (node == NULL || (volume_node_is_down(node) && node_reboot_of(p->q->view, former) == NULL))
        return;
    for (size_t i = 0; i < names->n; i++) {
        const Swarm__V1__Volume *record = volume_batch_get(&p->records, names->v[i]);
        const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, former);
        struct volume_fit fit;
        int64_t settled_ns;

        if (copy == NULL || !copy->no_data || copy->n_users == 0)
            continue;
        settled_ns =
            volume_project_settled_ns(node, record->name, p->q->task, p->tracker->awake_ns);
        if (settled_ns != INT64_MAX && wait_until(p, settled_ns) != VOLUME_WAIT)
            continue;
        fit = volume_question_fit(p->q, former);
        *n = (struct volume_need){ .name = record->name, .record = record, .why = fit.refusal };
        want(p, n, copy, former);
        /* It may take its predecessor's place after all, unless other data is elsewhere. */
        a->verdict = a->verdict == VOLUME_GO || fit.is_apart || fit.has_failed_over
                         ? VOLUME_WAIT
                         : VOLUME_CROWDED;
        a->node = former;
        a->cause = n;
        a->awaits_report = true;
        return;
    }
}

static void add_group_need(const struct placement *p)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    struct volume_answer *a = p->answer;
    struct volume_need *n = &a->needs[a->volumes.n + a->volumes.n_disposable];
    const uint64_t former = former_node(p);

    volume_group_names(p->service->spec, &names);
    for (size_t i = 0; i < a->volumes.n; i++) {
        if (!folder_is_name(a->needs[i].name) && !sw_strs_has(&names, a->needs[i].name))
            sw_strs_add(&names, a->needs[i].name);
    }
    if (a->verdict == VOLUME_ANYWHERE)
        join_group(p, &names, former, n);
    if (a->verdict <= VOLUME_GO && a->node != former)
        wait_for_last_writes(p, &names, former, n);
}

/* ---- the answer ------------------------------------------------------------------------------ */

/* A report that a folder has no data may be out of date, so the only replica returns to it in any case. */
static void find_preferred_folder(const struct placement *p)
{
    struct volume_answer *a = p->answer;

    for (size_t i = a->volumes.n; i < a->volumes.n + a->volumes.n_preferred; i++) {
        const Swarm__V1__VolumeCopy *copy =
            volume_copy_of(volume_batch_get(&p->records, a->volumes.names[i]), p->slot);

        if (copy == NULL ||
            (copy->no_data && (a->folder != NULL || mode_replicas(p->service->spec) != 1)))
            continue;
        a->folder = a->volumes.names[i];
        a->folder_node = copy->node;
        if (!copy->no_data)
            return;
    }
}

void volume_place(const struct volume_tracker *t, const struct volume_question *q,
                  struct volume_answer *out)
{
    const struct view_service *s = q->task->service;
    struct placement p = { .tracker = t, .records = t->batch, .q = q, .answer = out };

    *out = (struct volume_answer){ 0 };
    if (s == NULL)
        return;
    p.records.view = q->view; /* a tracker that is only asked has never begun a step */
    p.service = s->s;
    p.slot = (struct volume_slot){ s->o->name, q->task->t->slot };
    p.is_job = mode_is_replicated_job(s->s->spec);
    local_data_of(q->task, &out->volumes);
    out->needs = sw_calloc(out->volumes.n + out->volumes.n_disposable + 1, sizeof(*out->needs));
    for (size_t i = 0; i < out->volumes.n; i++)
        out->needs[i].name = out->volumes.names[i];
    for (size_t i = 0; i < out->volumes.n_disposable; i++)
        out->needs[out->volumes.n + i].name = out->volumes.disposable[i];
    if (volume_policy_follows(s->s->spec)) {
        add_needs(&p);
        add_group_need(&p);
        find_preferred_folder(&p);
    }
    for (size_t i = 0; i < out->volumes.n + out->volumes.n_disposable; i++)
        wait_for_move(q->view, out, &out->needs[i]);
    if (out->verdict == VOLUME_LEAVE)
        out->node = preferred_node(&p, out->cause);
}

/* SPDX-License-Identifier: Apache-2.0
 * with_data.c - a task goes to its data, waits for it, or leaves it when a limited wait has ended. */
#include <assert.h>

#include "common/base/macro.h"
#include "common/base/time.h"
#include "manager/view/node/argument.h"
#include "manager/view/predicates.h"
#include "manager/volume/place/parts.h"
#include "manager/volume/policy.h"

/* A new leader does not know for how long the cluster was off, so it waits up to this long itself. */
#define NEW_LEADER_WAIT_NS (600 * SW_NS_PER_S)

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
    return place_waits_until(p,
                             SW_MAX(since_ns + w->limit_ns,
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
        !place_has_task(p, n->home->node, n->name, TASKS_OF_OTHER_SERVICES) &&
        !(n->home != n->bound && volume_policy_drain_moves(p->view, p->spec)))
        return VOLUME_LEAVE;
    w->limit_ns = 0;
    return VOLUME_WAIT;
}

enum volume_verdict place_judge(const struct placement *p, struct volume_wait *w)
{
    const Swarm__V1__VolumeCopy *home = w->need->home;
    const struct view_node *node;
    struct volume_fit fit;
    bool awaits_move;

    assert(home != nullptr);
    node = view_node(p->view, home->node);
    fit = place_fit_of(p->q, home->node);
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

bool place_go_to_data(const struct placement *p)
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
            verdict = place_judge(p, &w);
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
                return place_wait_for(a, verdict, n->home->node, w);
            if (verdict == VOLUME_LEAVE)
                n->left = w.why;
            if (verdict > a->verdict)
                (void)place_wait_for(a, verdict, verdict != VOLUME_LEAVE ? n->home->node : 0, w);
        }
    }
    return false;
}

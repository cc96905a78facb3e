/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/move/target.h"

#include "common/base/macro.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/service/scheduler/inspect.h"
#include "manager/view/each.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"

#define MATCHES_PER_WORK 64 /* of constraints with a node; see move_source.work */

static bool is_failed_attempt(const struct move_plan *p, const Swarm__V1__VolumeMove *move)
{
    return move->for_drain && move->stage == MOVE_STAGE(ABORTED) &&
           move->source == p->source->o->key && move->drain_version == p->source->n->spec_base &&
           moving_volume_among(move, p->volumes, p->n_volumes) != NULL;
}

static uint64_t last_update_ns(const struct move_plan *p)
{
    uint64_t last_ns = 0;

    for (size_t i = 0; i < p->n_users; i++) {
        const Swarm__V1__Service *s = p->users[i]->service != NULL ? p->users[i]->service->s : NULL;

        if (s != NULL)
            last_ns = SW_MAX(last_ns, s->meta->created_ns);
        if (s != NULL && s->n_spec_history > 0 &&
            s->spec_history[s->n_spec_history - 1]->change != NULL)
            last_ns = SW_MAX(last_ns, s->spec_history[s->n_spec_history - 1]->change->time_ns);
    }
    return last_ns;
}

struct target_attempts target_find_attempts(const struct move_plan *p)
{
    struct target_attempts a = { .updated_ns = last_update_ns(p) };
    const Swarm__V1__VolumeMove *move;

    for (size_t i = 0; (move = moving_volume_at(p->view, i)) != NULL; i++) {
        if (!is_failed_attempt(p, move))
            continue;
        a.refusal = move->target == 0 ? move : NULL;
        /* An update has the time of its request, so an attempt with a later time may not have seen it. */
        a.is_refusal_outdated = move->seen_update_ns < a.updated_ns;
        /* The update itself may have aborted a move that began before it. */
        if (move->target != 0 &&
            (move->canceled ? move->stage_ns : move->seen_update_ns) >= a.updated_ns)
            a.failure = move;
    }
    return a;
}

/* The tasks of another drain's move count before they arrive, or both drains would choose the same node. */
static uint64_t rank_of(const struct move_plan *p, const struct scheduler *scheduler,
                        const struct view_node *node)
{
    const Swarm__V1__VolumeMove *move;
    uint64_t rank = inspect_count_all(scheduler, node->o->key);

    for (size_t i = 0; (move = moving_volume_at(p->view, i)) != NULL; i++) {
        if (move->target != node->o->key)
            continue;
        if (is_failed_attempt(p, move))
            rank |= UINT64_C(1) << 32;
        else if (move->stage <= MOVE_STAGE(COMMITTED))
            rank += move->n_services;
    }
    return rank;
}

/* Parses the constraints of the first user that has any. @out stays empty otherwise. */
static void parse_constraints(const struct move_plan *p, struct constraint_set *out)
{
    struct sw_err ignored;

    for (size_t i = 0; out->n == 0 && i < p->n_users; i++) {
        const struct view_service *s = p->users[i]->service;
        const Swarm__V1__Placement *placement = s != NULL ? s->s->spec->task->placement : NULL;

        if (placement != NULL)
            (void)constraint_parse(placement->constraints, placement->n_constraints, out, &ignored);
    }
}

/* Return: 0; otherwise the refusal of the first node that could run the services but has a
 * conflicting copy or move, or else that of the first node that is active. */
static int choose_node(const struct move_plan *p, struct scheduler *scheduler,
                       const struct view_node **out, struct sw_err *err)
{
    SW_CLEANUP(constraint_fini) struct constraint_set constraints = { NULL, 0 };
    const struct view_node *best = NULL;
    bool explained = false;

    parse_constraints(p, &constraints); /* to skip most nodes of a large cluster cheaply */
    p->from->work += view_count(p->view, VIEW_NODE) / MATCHES_PER_WORK;
    (void)sw_err_set(err, SW_E_PRECONDITION, "no other node is active");
    view_each_node(node, p->view)
    {
        struct sw_err why;

        if (node == p->source || !node_is_ready(view_node_msg(node)) ||
            node_reboot_is_planned(node->n) || !node_is_active(node->n) ||
            (explained && !constraint_match(&constraints, node->n)) ||
            (best != NULL && rank_of(p, scheduler, node) >= rank_of(p, scheduler, best)))
            continue;
        if (plan_check_target(p, scheduler, node, &why) == 0) {
            if (out == NULL)
                return 0;
            *out = best = node;
            continue;
        }
        /* Removing a copy is bad advice if the services cannot run there anyway. */
        if (why.code == SW_E_CONFLICT)
            (void)plan_check_users(p, scheduler, node, &why);
        if (!explained || (why.code == SW_E_CONFLICT && err->code != SW_E_CONFLICT)) {
            (void)sw_err_set(err, why.code, "no suitable node: %s", why.msg);
            explained = true;
        }
    }
    return best != NULL ? 0 : err->code;
}

int target_choose(const struct move_plan *p, struct scheduler *scheduler,
                  const struct view_node **out, struct sw_err *err)
{
    if (plan_check_source(p, err) < 0)
        return err->code;
    return choose_node(p, scheduler, out, err);
}

/* SPDX-License-Identifier: Apache-2.0
 * placement.c - see placement.h. This is locate() of tests/sim/homes/model.py:
 *
 *   1. a machine has not reported since a restore       --> wait
 *   2. another copy holds a volume                      --> wait                        place/homes.c
 *   3. a home has data                                  --> there; wait; or leave it    place/with_data.c
 *   4. a home without data is in use, or was last used  --> there if possible           place/without_data.c
 *   5. otherwise                                        --> anywhere                    place/new_home.c
 *
 * In the last three cases, a home without data on another node is given up only when its tasks have ended.
 * In all of them, a task waits while one of its volumes is moved (place/moves.c). */
#include "manager/volume/placement.h"

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "manager/view/node/argument.h"
#include "manager/volume/place/parts.h"
#include "manager/volume/policy.h"

/* After a restore, even tasks that do not wait for their data give the nodes this long to report. */
#define REPORT_WAIT_NS (20 * SW_NS_PER_S)

/* The lost history may have put data on any machine. */
static bool wait_for_reports(const struct placement *p)
{
    const struct view_node *node = view_node(p->view, p->tracker->unreported.node);

    if (node == NULL)
        return false;
    each_need(n, p->answer)
    {
        struct volume_wait w =
            place_wait_of(SW_REASON_VOLUME_NOT_REPORTED, n, node_argument(p->view, node), NULL);

        w.limit_ns = volume_policy_wait_ns(p->view, p->spec, n->record, n->home);
        if (w.limit_ns == SW_LOST_VOLUME_WAIT ||
            place_waits_until(p, (int64_t)view_cluster(p->view)->restored_ns +
                                     SW_MAX(w.limit_ns, REPORT_WAIT_NS)))
            return place_wait_for(p->answer, VOLUME_WAIT, node->o->key, w);
    }
    return false;
}

/* Finds the homes. Return: the wait for a copy that holds one of the volumes; its need is NULL if none does. */
static struct volume_wait find_homes(const struct placement *p)
{
    struct volume_wait held = {};

    each_need(n, p->answer)
    {
        const Swarm__V1__VolumeCopy *holder = place_find_home(p, n);

        /* With a limited wait, the placement marks the other copies as diverged. */
        if (holder != nullptr &&
            volume_policy_wait_ns(p->view, p->spec, n->record, n->home) == SW_LOST_VOLUME_WAIT)
            held = place_wait_of(SW_REASON_VOLUME_HELD, n, node_argument_of_copy(p->view, holder),
                                 nullptr);
        p->answer->is_independent &= place_is_independent(p, n);
    }
    return held;
}

static void locate(const struct placement *p)
{
    struct volume_answer *a = p->answer;
    const struct volume_wait held = find_homes(p);

    if (wait_for_reports(p)) /* case 1 */
        return;
    if (held.need != nullptr) { /* case 2 */
        (void)place_wait_for(a, VOLUME_WAIT, held.need->home != nullptr ? held.need->home->node : 0,
                             held);
        return;
    }
    if (place_go_to_data(p)) /* case 3 */
        return;
    place_require_bound_volumes(p);
    if (a->node == 0) /* case 4; if this chooses no node either, case 5 */
        place_choose_without_data(p);
    if (a->verdict == VOLUME_WAIT)
        return;
    if (a->node != 0 && !volume_answer_allows(a, a->node))
        volume_answer_refuse(a, a->node);
    else
        (void)place_wait_for_last_writes(p);
}

void volume_place(const struct volume_tracker *t, const struct volume_question *q,
                  struct volume_answer *out)
{
    const struct view_service *s = q->task->service;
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
    place_wait_for_moves(&p);
}

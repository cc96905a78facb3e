/* SPDX-License-Identifier: Apache-2.0
 * one_off.c - place the task of "service run" where its replica has its data.
 *
 * A user is waiting, so the task is rejected where a replica would stay pending. It never starts without the data,
 * whatever swarm.lost-volume says, and no task is stopped for it. */
#include "manager/view/job/one_off.h"

#include "manager/service/scheduler/scheduler_priv.h"
#include "manager/service/scheduler/volume_affinity.h"
#include "manager/view/predicates.h"
#include "manager/volume/policy.h"

/* Return: false, with @why, unless the task may have the volumes of @answer. */
static bool has_its_data(const struct volume_answer *answer, struct sw_buf *why)
{
    if (answer->verdict > VOLUME_GO) {
        volume_answer_explain(answer, "", why);
        return false;
    }
    for (size_t i = 0; answer->needs != NULL && i < answer->volumes.n; i++) {
        const struct volume_need *n = &answer->needs[i];

        if (n->left != NULL) {
            sw_buf_printf(why, "the data of %s is on %s, which %s", n->name, n->home->hostname,
                          n->left);
            return false;
        }
    }
    return true;
}

/* @required: the key of the only possible node, or 0. Return: the key of a node; 0 with @why. */
static uint64_t choose(struct filter_run *f, const struct volume_answer *answer, uint64_t required,
                       uint64_t preferred, struct sw_buf *why)
{
    const uint32_t first = nodes_find(f->nodes, required != 0 ? required : preferred);
    const enum filter refusal = first != NODES_NONE ? filter_refusal(f, first) : FILTER_READY;

    if (refusal == FILTERS && volume_answer_allows(answer, f->nodes->rare[first].key))
        return f->nodes->rare[first].key;
    if (required != 0 && first != NODES_NONE) {
        sw_buf_printf(
            why, "its data is on %s, which %s", view_node_name(view_node(f->view, required)),
            refusal != FILTERS ? filter_types[refusal].phrase : "lacks its other volumes");
        return 0;
    }
    for (uint32_t i = 0; required == 0 && i < f->nodes->n; i++) {
        if (filter_node(f, i) && volume_answer_allows(answer, f->nodes->rare[i].key))
            return f->nodes->rare[i].key;
    }
    filter_explain(f, why);
    return 0;
}

static bool is_brief(enum sw_task_reason reason)
{
    return reason == SW_REASON_WRITER_STOPPING || reason == SW_REASON_VOLUME_STOPPING;
}

bool one_off_place(struct attempt *a, const struct view_task *vt)
{
    const struct view_task replica = one_off_as_replica(a->f.view, vt);
    const uint64_t last = vt->t->origin->one_off->node;
    SW_CLEANUP(volume_answer_fini) struct volume_answer answer = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    /* It has no ports and no reservations, and does not count as a replica. */
    const struct service_specs svc = { .key = a->svc->key, .msg = a->svc->msg };
    const struct spec spec = { .task = vt->t->origin->spec,
                               .constraints = a->spec->constraints,
                               .unsatisfiable = a->spec->unsatisfiable };
    struct filter_run f = { .view = a->f.view, .nodes = a->f.nodes, .svc = &svc, .spec = &spec };
    enum sw_task_reason reason;
    uint64_t required, node = 0;
    Swarm__V1__Task *t;

    if (replica.service == NULL)
        return true; /* the orchestrator removes it */
    if (volume_tracker_has_new_paths(&a->s->volumes) || volume_tracker_is_behind(&a->s->volumes)) {
        a->s->volume_retry_ns = sched_earlier(a->s->volume_retry_ns, a->now_ns);
        return false;
    }
    if (!attempt_is_held(a, &replica, &required, &reason, &why)) {
        volume_affinity_find(&a->s->volumes, &f, &replica, a->now_ns, &answer);
        reason = answer.verdict > VOLUME_GO ? answer.wait.reason : SW_REASON_NONE;
        if (required == 0)
            required = answer.verdict == VOLUME_GO             ? answer.node
                       : !volume_policy_follows(svc.msg->spec) ? last
                                                               : 0;
        if (has_its_data(&answer, &why))
            node = choose(&f, &answer, required, last, &why);
    }
    if (is_brief(reason) && !answer.may_release)
        return false;
    t = txn_edit_task(a->txn, vt);
    t->node = node;
    if (node != 0) {
        volume_answer_apply(&answer, &a->s->volumes, t);
        status_write(t, SWARM__V1__TASK_STATE__TASK_ASSIGNED, a->now_ns,
                     "scheduler assigned task to node", "");
    } else {
        status_write(t, SWARM__V1__TASK_STATE__TASK_REJECTED, a->now_ns, "no node",
                     sw_buf_str(&why));
    }
    txn_mark(a->txn);
    return true;
}

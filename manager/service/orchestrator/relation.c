/* SPDX-License-Identifier: Apache-2.0
 * relation.c - is a task's older specification as good as the current one? */
#include "common/base/alloc.h"
#include "manager/service/orchestrator/step.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/view/spec_compare.h"
#include "manager/view/update/attempt.h"
#include "proto/pb.h"

#define LARGE_SERVICE_BYTES (256u * 1024)

static enum relation compare(const Swarm__V1__Service *s, uint64_t version)
{
    for (size_t i = 0; s->spec != NULL && i < s->n_history; i++) {
        const Swarm__V1__ServiceSpecVersion *h = s->history[i];

        if (h->spec_version != version)
            continue;
        if (!spec_same_endpoint(h->endpoint, s->spec->endpoint))
            return RELATION_OUTDATED;
        if (spec_is_current(h->task, s->spec))
            return RELATION_CLEAN;
        return spec_is_current_but_placement(h->task, s->spec) ? RELATION_PLACEMENT
                                                               : RELATION_OUTDATED;
    }
    return RELATION_OUTDATED; /* nobody knows what it was made from */
}

bool relation_is_clean(const struct orch_step *x, struct svc *s, const struct view_task *vt)
{
    struct version *v;

    if (vt->t->spec_version == s->msg->spec_version)
        return true;
    v = cache_version(s, vt->t->spec_version);
    if (v == NULL)
        return false;
    if (v->relation == RELATION_UNKNOWN || v->relation_to != s->msg->spec_version) {
        v->relation = compare(s->msg, v->version);
        v->relation_to = s->msg->spec_version;
    }
    if (update_attempt_retries(s->msg, vt->t))
        return false; /* only now, because update_restart_version() reads v->relation */
    if (v->relation == RELATION_PLACEMENT && !status_wanted(vt->t)) /* nothing left to move */
        return status_state(vt->t) != SWARM__V1__TASK_STATE__TASK_REJECTED;
    /* A task that stays with its data is replaced by the move, so an update need not restart it first. */
    if (v->relation == RELATION_PLACEMENT)
        return vt->node != NULL && !s->constraints_bad &&
               (constraint_match(&s->constraints, vt->node->n) ||
                volume_drain_keeps_task(x->view, vt));
    return v->relation == RELATION_CLEAN;
}

/* The cache does not count the tasks of this step, which may have been created just before a rollback. */
static bool may_have_tasks(struct svc *s, uint64_t version)
{
    return version == s->msg->spec_version || cache_version(s, version) != NULL;
}

/* A few unused entries are let be: each write of a service makes a client's concurrent update fail.
 * They go with the next write, or when they become many. A large service drops them at once,
 * because they could make its next update too large to store. */
void relation_prune_history(struct orch_step *x, struct svc *s)
{
    const Swarm__V1__Service *edited = txn_peek(x->txn, s->key);
    const Swarm__V1__Service *cur = edited != NULL ? edited : s->msg;
    Swarm__V1__Service *edit;
    size_t unused = 0;
    size_t n = 0;

    for (size_t i = 0; i < cur->n_history; i++)
        unused += !may_have_tasks(s, cur->history[i]->spec_version);
    if (unused == 0 || (edited == NULL && unused < 4 &&
                        protobuf_c_message_get_packed_size(&cur->base) < LARGE_SERVICE_BYTES))
        return;
    edit = step_edit_service(x, s);
    for (size_t i = 0; i < edit->n_history; i++) {
        if (may_have_tasks(s, edit->history[i]->spec_version))
            edit->history[n++] = edit->history[i];
        else
            pb_free(edit->history[i]);
    }
    edit->n_history = n;
    txn_mark(x->txn);
}

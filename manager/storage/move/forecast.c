/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/move/forecast.h"

#include "common/base/alloc.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/storage/move/target.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
#include "manager/volume/replicated/tasks.h"

struct forecast {
    const struct drain_query *q;
    Swarm__V1__Node next; /* a shallow copy */
    bool of_followers;
    unsigned searches;
};

/* The replicated volumes of such a service keep its task on the node until the local one is moved. */
static bool blocks_role_swap(const struct drain_query *q, const struct volume_visit *at)
{
    const Swarm__V1__ServiceSpec *spec = at->service->s->spec;

    return replicated_mounts_any(spec->task) && at->service->s->job_status == NULL &&
           !volume_node_is_down(q->node) &&
           volume_policy_wait_ns(q->view, spec, at->record, at->copy) != 0;
}

static int check_move(struct forecast *f, const struct volume_visit *at, struct sw_err *err)
{
    SW_CLEANUP(plan_fini) struct move_plan plan = { 0 };
    const struct drain_query *q = f->q;
    const struct view_node *target;

    if (!folder_is_name(at->record->name) && f->searches++ >= q->searches_max)
        return 0;
    if (plan_make_ahead(&plan, q->view, q->node, f->next.spec, at->record->name, err) < 0)
        return err->code;
    return target_choose(&plan, q->scheduler, &target, err);
}

static enum drain_outcome outcome_of(struct forecast *f, const struct volume_visit *at,
                                     struct sw_err *why)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
    const struct drain_query *q = f->q;
    const Swarm__V1__ServiceSpec *spec = at->service->s->spec;

    if (moving_volume_find(q->view, at->record->name, at->copy->node) != NULL)
        return DRAIN_MOVES;
    local_data_of_slot(spec, at->service->o->id, at->user->slots[0], &volumes);
    if (volume_drain_awaits(q->view, q->node, &f->next, at->service, &volumes))
        return check_move(f, at, why) < 0 ? DRAIN_STAYS : DRAIN_MOVES;
    if (blocks_role_swap(q, at)) {
        (void)sw_err_set(
            why, SW_E_PRECONDITION,
            "its replicated volume cannot leave without it: run \"swarm volume move\"");
        return DRAIN_STAYS;
    }
    return volume_policy_wait_ns(q->view, spec, at->record, at->copy) == SW_LOST_VOLUME_WAIT
               ? DRAIN_WAITS
               : DRAIN_LEAVES;
}

static bool visit_user(void *arg, const struct volume_visit *at)
{
    struct forecast *f = arg;
    const struct drain_query *q = f->q;
    struct drain_forecast result = { .service = at->service, .volume = at->record->name };
    const Swarm__V1__NodeVolume *there;
    struct sw_err why;

    if (at->service == NULL ||
        local_volume_is_follower(at->service->s->spec, result.volume) != f->of_followers ||
        !volume_drain_applies(q->view, q->node, &f->next, at->service, at->copy))
        return false;
    there = local_volume_on(q->node, result.volume);
    if (!folder_is_name(result.volume) &&
        (there == NULL || there->mounted || volume_copy_was_only_read(q->view, at->copy)))
        return false;
    if (at->service->s->spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_REPLICATED_JOB &&
        volume_copy_has_replicas(q->view, at->record, at->copy, ""))
        return false; /* it follows that service */
    result.outcome = outcome_of(f, at, &why);
    result.reason = result.outcome == DRAIN_STAYS ? why.msg : "";
    result.is_new = !volume_drain_applies(q->view, q->node, NULL, at->service, at->copy);
    q->visit(q->arg, &result);
    return false;
}

/* volume_visit_users() leaves out the folders. */
static void visit_folders(struct forecast *f, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };
    const struct drain_query *q = f->q;

    if (!status_wanted(t->t) || status_ended(t->t) || !folder_holds_task(q->view, t))
        return;
    local_data_of(t, &data);
    for (size_t i = 0; i < data.n; i++) {
        struct volume_visit at = { .record = volume_record(q->view, data.names[i]),
                                   .service = t->service };

        at.copy = volume_copy_on(at.record, q->node->o->key);
        if (at.copy != NULL && folder_is_name(data.names[i]))
            at.user = volume_users_find(at.copy->users, at.copy->n_users, t->service->o->name);
        if (at.user != NULL && at.user->slots[0] == t->t->slot)
            (void)visit_user(f, &at);
    }
}

void drain_forecast(const struct drain_query *q)
{
    struct forecast f = { .q = q, .next = *q->node->n };
    Swarm__V1__NodeSpec spec;

    if (q->next != NULL) {
        spec = *q->next;
        f.next.spec = &spec;
        f.next.role = spec.desired_role;
    }
    (void)volume_visit_users(q->view, q->node->o->key, visit_user, &f);
    sw_list_each(l, &q->node->tasks) visit_folders(&f, sw_list_entry(l, struct view_task, of_node));
    f.of_followers = true;
    (void)volume_visit_users(q->view, q->node->o->key, visit_user, &f);
}

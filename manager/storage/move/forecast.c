/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/move/forecast.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/storage/move/target.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
#include "manager/volume/replicated/tasks.h"

#define WORK_MAX 4000 /* see move_source.work */

struct forecast {
    const struct drain_query *q;
    Swarm__V1__Node next; /* a shallow copy */
    bool of_followers;
    struct move_source from;
    struct sw_map results; /* Volume.name -> the struct sw_err for the move of its group */
};

/* The replicated volumes of such a service keep its task on the node until the local one is moved. */
static bool blocks_role_swap(const struct drain_query *q, const struct volume_visit *at)
{
    const Swarm__V1__ServiceSpec *spec = at->service->s->spec;

    return replicated_mounts_any(spec->task) && at->service->s->job_status == NULL &&
           !volume_node_is_down(q->node) &&
           volume_policy_wait_ns(q->view, spec, at->record, at->copy) != 0;
}

/* An update of the node ends the effect of earlier attempts. A refusal is not renewed during another move. */
static int check_attempts(const struct drain_query *q, const struct move_plan *p,
                          struct sw_err *err)
{
    const struct target_attempts a =
        q->next == NULL ? target_find_attempts(p) : (struct target_attempts){ 0 };

    if (a.failure != NULL)
        return sw_err_set(err, SW_E_PRECONDITION, "the last attempt failed: %s", a.failure->error);
    if (a.refusal != NULL && !a.is_refusal_outdated && !plan_node_is_busy(q->view, q->node))
        return sw_err_set(err, SW_E_PRECONDITION, "%s", a.refusal->error);
    return 0;
}

static void examine_group(struct forecast *f, char *name)
{
    SW_CLEANUP(plan_fini) struct move_plan plan = { 0 };
    struct sw_err why;

    if (plan_make(&plan, &f->from, &name, 1, &why) == 0 &&
        target_choose(&plan, NULL, NULL, &why) == 0 && check_attempts(f->q, &plan, &why) == 0)
        why.code = 0;
    for (size_t i = 0; i < plan.n_group; i++) {
        const Swarm__V1__Volume *record = volume_record(f->q->view, plan.group[i]);

        if (record != NULL && sw_strmap_get(&f->results, record->name) == NULL)
            sw_strmap_set(&f->results, record->name,
                          memcpy(sw_malloc(sizeof(why)), &why, sizeof(why)));
    }
}

static enum drain_outcome outcome_of_move(struct forecast *f, char *name, struct sw_err *why)
{
    const struct sw_err *result;

    if (sw_strmap_get(&f->results, name) == NULL && !f->q->without_targets &&
        f->from.work < WORK_MAX)
        examine_group(f, name);
    result = sw_strmap_get(&f->results, name);
    if (result == NULL)
        return DRAIN_UNKNOWN;
    *why = *result;
    return why->code < 0 ? DRAIN_STAYS : DRAIN_MOVES;
}

static enum drain_outcome outcome_of(struct forecast *f, const struct volume_visit *at,
                                     struct sw_err *why)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
    const struct drain_query *q = f->q;
    const Swarm__V1__ServiceSpec *spec = at->service->s->spec;

    if (moving_volume_find(q->view, at->record->name, at->copy->node) != NULL)
        return DRAIN_MOVES;
    local_data_of_slot(q->view, spec, at->service->o->id, at->user->slots[0], &volumes);
    if (volume_drain_awaits(&(struct volume_batch){ .view = q->view }, q->node, &f->next,
                            at->service, &volumes))
        return outcome_of_move(f, at->record->name, why);
    if (blocks_role_swap(q, at)) {
        (void)sw_err_set(why, SW_E_PRECONDITION,
                         "its replicated volume cannot leave without it: run \"swarm volume "
                         "move\"");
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
    struct sw_err why;

    if (at->service == NULL || (q->service != NULL && at->service != q->service) ||
        local_volume_is_follower(at->service->s->spec, result.volume) != f->of_followers ||
        !volume_drain_applies(q->node, &f->next, at->service, at->copy))
        return false;
    if (!plan_copy_has_files(at->copy))
        return false;
    if (node_is_drained(&f->next) && mode_is_replicated_job(at->service->s->spec) &&
        volume_copy_has_replicas(q->view, at->record, at->copy, ""))
        return false; /* it follows that service, which has to leave too */
    result.outcome = outcome_of(f, at, &why);
    result.reason = result.outcome == DRAIN_STAYS ? why.msg : "";
    result.is_new = !volume_drain_applies(q->node, NULL, at->service, at->copy);
    return q->visit(q->arg, &result);
}

void drain_forecast(const struct drain_query *q)
{
    struct forecast f = { .q = q,
                          .next = *q->node->n,
                          .from = { .view = q->view, .node = q->node, .next = q->next } };
    struct sw_err *result;
    bool done;
    Swarm__V1__NodeSpec spec;

    if (q->next != NULL) {
        spec = *q->next;
        f.next.spec = &spec;
        f.next.role = spec.desired_role;
    }
    done = volume_visit_users(q->view, q->node->o->key, visit_user, &f);
    f.of_followers = true;
    if (!done)
        (void)volume_visit_users(q->view, q->node->o->key, visit_user, &f);
    for (size_t it = 0; (result = sw_map_next(&f.results, &it)) != NULL;)
        sw_free(result);
    sw_map_fini(&f.results);
    move_source_fini(&f.from);
}

static bool keep_first_refusal(void *why, const struct drain_forecast *f)
{
    if (f->outcome == DRAIN_STAYS)
        sw_buf_printf(why, "%s %s cannot be moved: %s", folder_noun(f->volume), f->volume,
                      f->reason);
    return f->outcome == DRAIN_STAYS;
}

bool drain_is_blocked(const struct view *v, const struct view_node *node,
                      const struct view_service *s, struct sw_buf *why)
{
    const size_t before = why->len;

    drain_forecast(&(struct drain_query){
        .view = v, .node = node, .service = s, .visit = keep_first_refusal, .arg = why });
    return why->len > before;
}

bool volume_move_has_conflict(const struct view *v, const struct view_node *source,
                              const char *volume, const struct view_node *target,
                              struct sw_err *why)
{
    SW_CLEANUP(move_source_fini) struct move_source from = { .view = v, .node = source };
    SW_CLEANUP(plan_fini) struct move_plan plan = {};
    SW_CLEANUP(sw_free_ptr) char *name = sw_strdup(volume);

    return source != nullptr && plan_make(&plan, &from, &name, 1, why) == 0 &&
           plan_check_target(&plan, nullptr, target, why) == SW_E_CONFLICT;
}

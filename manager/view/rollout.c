/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/rollout.h"

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/service/update.h"
#include "common/rules/task_status.h"
#include "manager/view/each.h"
#include "manager/view/service_labels.h"
#include "manager/view/spec_compare.h"
#include "manager/view/spec_history.h"
#include "manager/view/status.h"
#include "manager/view/update/attempt.h"
#include "manager/view/update/creation.h"
#include "proto/pb.h"

#define STATE(x) SWARM__V1__UPDATE_STATUS__STATE__##x

static Swarm__V1__UpdateStatus__State state_of(const Swarm__V1__Service *s)
{
    return s->update_status != NULL ? s->update_status->state : STATE(UNKNOWN);
}

void rollout_keep_version(Swarm__V1__Service *edit)
{
    Swarm__V1__ServiceSpecVersion current = SWARM__V1__SERVICE_SPEC_VERSION__INIT;

    current.spec_version = edit->spec_version;
    current.task = edit->spec->task;
    current.endpoint = edit->spec->endpoint;
    pb_add(&edit->n_history, &edit->history, pb_clone(&current));
}

void rollout_amend(Swarm__V1__Service *edit)
{
    const uint64_t was = edit->spec_version;

    spec_history_complete(edit);
    rollout_keep_version(edit);
    edit->spec_version++;
    edit->promoted_version += edit->promoted_version == was;
    edit->repeated_version += edit->repeated_version == was;
    edit->skipped_version += edit->skipped_version == was;
    if (edit->update_attempt != NULL && edit->update_attempt->spec_version == was)
        edit->update_attempt->spec_version++;
}

static bool asks_for(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__TaskSpec *task,
                     const Swarm__V1__EndpointSpec *endpoint)
{
    return spec_is_current(task, spec) && spec_same_endpoint(spec->endpoint, endpoint);
}

/* True if the oldest task of @s has neither its current specification nor @next. An update has then
 * followed one that did not finish, and @next may be that one, which was never promoted. */
static bool has_third_spec(const struct view_service *s, const Swarm__V1__ServiceSpec *next)
{
    const struct view_task *oldest = NULL;
    const Swarm__V1__EndpointSpec *endpoint = NULL;
    const Swarm__V1__TaskSpec *task;

    service_each_task(t, s)
    {
        if (status_wanted(t->t) && (oldest == NULL || t->t->spec_version < oldest->t->spec_version))
            oldest = t;
    }
    if (oldest == NULL)
        return false;
    task = view_task_spec(oldest, &endpoint);
    return !asks_for(s->s->spec, task, endpoint) && !asks_for(next, task, endpoint);
}

static bool stays_promoted(const Swarm__V1__Service *edit, const struct view_service *was,
                           Swarm__V1__SpecChange__Action action)
{
    bool promoted = was->s->promoted_version == was->s->spec_version;
    bool rollback = action == SPEC_ACTION(ROLLBACK) || action == SPEC_ACTION(AUTOMATIC_ROLLBACK);
    bool exempt = action == SPEC_ACTION(RESTART) ||
                  (rollback && (promoted || !has_third_spec(was, edit->spec)));

    if (promoted == exempt)
        return promoted;
    return asks_for(was->s->spec, edit->spec->task, edit->spec->endpoint) ? promoted : exempt;
}

void rollout_record(Swarm__V1__Service *edit, const struct view_service *was,
                    const Swarm__V1__SpecChange *change)
{
    edit->promoted_version = stays_promoted(edit, was, change->action) ? edit->spec_version : 0;
    spec_history_record(edit, was->s, change);
    update_attempt_record(edit, was, change);
}

/* ---- stop and start -------------------------------------------------------------------------- */

void rollout_stop(Swarm__V1__Service *edit, int64_t now_ns)
{
    edit->stopped_ns = (uint64_t)now_ns;
    if (edit->job_status != NULL)
        return;
    spec_history_complete(edit);
    rollout_keep_version(edit);
    edit->stopped_version = edit->spec_version++;
    update_attempt_abandon(edit);
    pb_free(sw_steal(edit->update_status));
}

void rollout_start(Swarm__V1__Service *edit)
{
    edit->stopped_ns = 0;
    edit->stopped_with_stack = false;
    pb_free(sw_steal(edit->update_status));
}

/* ---- promotion ------------------------------------------------------------------------------- */

bool rollout_is_active(const Swarm__V1__Service *s)
{
    const Swarm__V1__UpdateStatus *u = s != NULL ? s->update_status : NULL;

    return u != NULL && (u->state == STATE(UPDATING) || u->state == STATE(ROLLBACK_STARTED));
}

bool rollout_awaits_promotion(const Swarm__V1__Service *s)
{
    return s->update_status != NULL && s->update_status->awaits_promotion;
}

static bool needs_promotion(const Swarm__V1__Service *s)
{
    struct sw_labels labels = service_labels(s->spec);

    return s->promoted_version != s->spec_version && sw_update_settings(&labels).pause_after != 0;
}

bool rollout_is_unpromoted(const Swarm__V1__Service *s)
{
    return state_of(s) != STATE(UNKNOWN) && state_of(s) != STATE(COMPLETED) &&
           state_of(s) != STATE(ROLLBACK_COMPLETED) && !creation_has_failed(s) &&
           needs_promotion(s);
}

void rollout_promote(Swarm__V1__Service *edit)
{
    Swarm__V1__UpdateStatus *u = edit->update_status;

    edit->promoted_version = edit->spec_version;
    u->state = u->state == STATE(ROLLBACK_PAUSED) ? STATE(ROLLBACK_STARTED) : STATE(UPDATING);
    u->started_ns = 0;
    u->awaits_promotion = false;
    pb_set_string(&u->message, "update promoted");
    u->reason &= SW_UPDATE_DEPENDENCY_ROLLED_BACK;
}

/* ---- what earlier specifications refer to ---------------------------------------------------- */

static bool uses(const Swarm__V1__TaskSpec *t, uint64_t key)
{
    for (size_t i = 0; t != NULL && i < t->n_networks; i++) {
        if (t->networks[i]->network == key)
            return true;
    }
    return revision_ref_to(t, key).number != 0;
}

/* True between a change of the specification and the orchestrator's first step on it. */
static bool is_about_to_update(const struct view_service *s)
{
    if (state_of(s->s) != STATE(UNKNOWN))
        return false;
    service_each_task(task, s)
    {
        const Swarm__V1__Task *t = task->t;

        if (t->spec_version != s->s->spec_version && status_wanted(t))
            return true;
    }
    return false;
}

bool rollout_needs(const struct view_service *s, uint64_t key)
{
    const Swarm__V1__Service *msg = s->s;
    const Swarm__V1__UpdateConfig *c = msg->spec->update;
    const Swarm__V1__ServiceSpec *target = update_attempt_target(msg);
    bool rolls_back =
        c != NULL && c->failure_action == SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__ROLLBACK;

    for (size_t i = 0; i < msg->n_history; i++) {
        if (uses(msg->history[i]->task, key) && rollout_is_unpromoted(msg))
            return true;
    }
    if (target == NULL || !uses(target->task, key) || !(rolls_back || needs_promotion(msg)))
        return false;
    return state_of(msg) == STATE(UPDATING) || is_about_to_update(s);
}

bool rollout_can_restore(const struct view *v, const Swarm__V1__Service *s, struct revision_ref ref)
{
    const struct view_object *o = view_object(v, ref.key);

    return (o != NULL && revision_held(o) == ref.number) ||
           revision_ref_to(s->spec->task, ref.key).number == ref.number ||
           (s->previous_spec != NULL &&
            revision_ref_to(s->previous_spec->task, ref.key).number == ref.number);
}

const char *rollout_missing(const struct view *v, const Swarm__V1__TaskSpec *t,
                            enum view_kind *kind)
{
    const Swarm__V1__ContainerSpec *c = t != NULL ? t->container : NULL;

    *kind = VIEW_NETWORK;
    for (size_t i = 0; t != NULL && i < t->n_networks; i++) {
        if (view_object(v, t->networks[i]->network) == NULL)
            return t->networks[i]->target;
    }
    *kind = VIEW_SECRET;
    for (size_t i = 0; c != NULL && i < c->n_secrets; i++) {
        if (view_object(v, c->secrets[i]->key) == NULL)
            return c->secrets[i]->name;
    }
    *kind = VIEW_CONFIG;
    for (size_t i = 0; c != NULL && i < c->n_configs; i++) {
        if (view_object(v, c->configs[i]->key) == NULL)
            return c->configs[i]->name;
    }
    return NULL;
}

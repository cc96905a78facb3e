/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/object_state.h"

#include "common/base/time.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_compare.h"
#include "manager/view/stack/compose.h"
#include "manager/view/status.h"

int64_t state_ms(uint64_t ns)
{
    return (int64_t)(ns / (uint64_t)SW_NS_PER_MS);
}

const char *state_service_name(const Swarm__V1__Service *s)
{
    return s->spec != NULL && s->spec->annotations != NULL ? s->spec->annotations->name : "";
}

const char *state_task_error(const Swarm__V1__Task *t)
{
    if (t->status == NULL || t->status->err == NULL)
        return "";
    return t->status->interrupted && status_ended(t) ? "its node lost power or was restarted"
                                                     : t->status->err;
}

int state_task_exit(const Swarm__V1__Task *t)
{
    const Swarm__V1__TaskStatus *s = t->status;

    return s != NULL && s->has_exit_code && !s->interrupted ? s->exit_code : 0;
}

const Swarm__V1__RestartPolicy *state_restart_policy(const struct view *v, const Swarm__V1__Task *t)
{
    const struct view_task *vt = view_task(v, t->meta->key);
    const Swarm__V1__TaskSpec *spec = vt != NULL ? view_task_spec(vt, NULL) : NULL;

    return spec != NULL ? spec->restart : NULL;
}

bool state_has_slot(const struct view *v, const Swarm__V1__Task *t)
{
    const struct view_service *s = t->slot == 0 ? view_service(v, t->service) : NULL;

    return t->slot != 0 || (s != NULL && mode_is_replicated_job(s->s->spec));
}

bool state_restarts_after_exit_0(const struct view *v, const Swarm__V1__Task *t)
{
    const struct view_service *s;
    const Swarm__V1__RestartPolicy *policy;

    if (status_state(t) != SWARM__V1__TASK_STATE__TASK_COMPLETE)
        return false;
    s = view_service(v, t->service);
    if (s == NULL || s->s->spec == NULL || mode_is_job(s->s->spec))
        return false;
    policy = state_restart_policy(v, t);
    return policy == NULL ? !compose_applies(s->s->spec)
                          : policy->condition == SWARM__V1__RESTART_POLICY__CONDITION__ANY;
}

int64_t state_task_ms(const Swarm__V1__Task *t)
{
    const Swarm__V1__TaskStatus *s = t->status;
    uint64_t ns = s != NULL && s->applied_ns != 0     ? s->applied_ns
                  : s != NULL && s->timestamp_ns != 0 ? s->timestamp_ns
                                                      : t->meta->created_ns;

    return state_ms(ns);
}

void state_put_int(json_t *o, const char *key, int64_t n)
{
    if (n != 0)
        (void)json_object_set_new(o, key, json_integer(n));
}

bool state_matches_current_spec(const Swarm__V1__Service *s,
                                const Swarm__V1__ServiceSpecVersion *old)
{
    return s->spec != NULL && spec_is_current(old->task, s->spec) &&
           spec_same_endpoint(old->endpoint, s->spec->endpoint);
}

bool state_is_current(const Swarm__V1__Service *s, uint64_t version)
{
    for (size_t i = 0; i < s->n_history; i++) {
        if (s->history[i]->spec_version == version)
            return state_matches_current_spec(s, s->history[i]);
    }
    return version == s->spec_version;
}

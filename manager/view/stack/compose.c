/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/stack/compose.h"

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/rules/service/project_labels.h"
#include "common/rules/settings/settings.h"
#include "common/rules/task_status.h"
#include "manager/view/job/one_off.h"
#include "manager/view/predicates.h"

static bool setting_of(const Swarm__V1__ServiceSpec *spec, const char *key)
{
    return sw_setting_value(key, view_label(spec->annotations, key)) != 0;
}

bool compose_applies(const Swarm__V1__ServiceSpec *spec)
{
    return spec != NULL && view_label(spec->annotations, SW_LABEL_COMPOSE) != NULL &&
           setting_of(spec, SW_LABEL_COMPOSE);
}

bool compose_ends_on_success(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__TaskSpec *task)
{
    return task != NULL && task->restart == NULL && compose_applies(spec);
}

bool compose_may_complete(const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__RestartPolicy *restart = spec->task != NULL ? spec->task->restart : NULL;

    return restart != NULL ? restart->condition != SWARM__V1__RESTART_POLICY__CONDITION__ANY
                           : compose_ends_on_success(spec, spec->task);
}

bool compose_must_keep_running(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Task *t)
{
    if (mode_is_job(spec) || !compose_applies(spec) || !compose_may_complete(spec))
        return false;
    return spec->task->restart == NULL
               ? compose_is_server(spec, t)
               : t->n_ports > 0 || (spec->endpoint != NULL && spec->endpoint->routed);
}

static bool program_has_exited(const Swarm__V1__Task *t)
{
    if (status_state(t) != SWARM__V1__TASK_STATE__TASK_FAILED)
        return status_state(t) == SWARM__V1__TASK_STATE__TASK_COMPLETE;
    return status_reason(t) == SW_REASON_NOT_RUNNABLE ||
           (t->status->has_exit_code && !t->status->interrupted &&
            status_reason(t) != SW_REASON_UNHEALTHY);
}

bool compose_replaces(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Task *t)
{
    if (!compose_applies(spec) || mode_is_job(spec) || program_has_exited(t))
        return false;
    return status_state(t) < SWARM__V1__TASK_STATE__TASK_STARTING ||
           setting_of(spec, SW_LABEL_AFTER_REBOOT);
}

bool compose_is_server(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Task *t)
{
    return t->n_ports > 0 || (spec->endpoint != NULL && spec->endpoint->routed) ||
           t->n_awaited_ports > 0 || (t->status != NULL && t->status->n_listening > 0);
}

bool compose_has_lost_replica(const struct view_service *s, compose_node_fn *is_eligible,
                              const void *arg)
{
    const bool global = mode_is_global(s->s->spec);
    SW_CLEANUP(sw_map_fini)
    struct sw_map deciding = { 0 }; /* slot or node -> its wanted or newest task */
    const struct view_task *t;

    sw_list_each(l, &s->tasks)
    {
        struct view_task *next = sw_list_entry(l, struct view_task, of_service);
        const uint64_t key = (global ? next->t->node : next->t->slot) + 1;

        if (one_off_of(next->t) != NULL ||
            (global && (next->node == NULL || !is_eligible(arg, next->node->n))))
            continue;
        t = sw_map_get(&deciding, key);
        if (next->t->desired < SWARM__V1__TASK_STATE__TASK_REMOVE &&
            (t == NULL || status_wanted(next->t) ||
             (!status_wanted(t->t) && next->o->key > t->o->key)))
            sw_map_set(&deciding, key, next);
    }
    for (size_t it = 0; (t = sw_map_next(&deciding, &it)) != NULL;) {
        if (!status_wanted(t->t) && (status_state(t->t) != SWARM__V1__TASK_STATE__TASK_COMPLETE ||
                                     compose_is_server(s->s->spec, t->t)))
            return true;
    }
    return false;
}

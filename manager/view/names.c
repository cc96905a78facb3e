/* SPDX-License-Identifier: Apache-2.0
 * names.c - see names.h. */
#include "manager/view/names.h"

#include <stdio.h>

#include "common/base/macro.h"
#include "manager/view/predicates.h"

#define TASK(x) SWARM__V1__TASK_STATE__TASK_##x

const char *task_state_name(Swarm__V1__TaskState state)
{
    static const struct {
        Swarm__V1__TaskState state;
        const char *name;
    } names[] = {
        { TASK(NEW), "new" },
        { TASK(PENDING), "pending" },
        { TASK(ASSIGNED), "assigned" },
        { TASK(ACCEPTED), "accepted" },
        { TASK(PREPARING), "preparing" },
        { TASK(READY), "ready" },
        { TASK(STARTING), "starting" },
        { TASK(RUNNING), "running" },
        { TASK(COMPLETE), "complete" },
        { TASK(SHUTDOWN), "shutdown" },
        { TASK(FAILED), "failed" },
        { TASK(REJECTED), "rejected" },
        { TASK(REMOVE), "remove" },
        { TASK(ORPHANED), "orphaned" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        if (names[i].state == state)
            return names[i].name;
    }
    return "unknown";
}

const char *node_state_name(Swarm__V1__NodeState state)
{
    static const char *const names[] = { "unknown", "down", "ready", "disconnected" };

    return (size_t)state < SW_ARRAY_LEN(names) ? names[state] : "unknown";
}

const char *node_availability_name(const Swarm__V1__Node *n)
{
    static const char *const names[] = { "active", "pause", "drain" };
    size_t i = (size_t)node_availability(n);

    return i < SW_ARRAY_LEN(names) ? names[i] : "unknown";
}

const char *node_role_name(const Swarm__V1__Node *n)
{
    return n->role == SWARM__V1__NODE_ROLE__MANAGER ? "manager" : "worker";
}

const char *mode_name(const Swarm__V1__ServiceSpec *spec)
{
    if (mode_is_global(spec))
        return mode_is_job(spec) ? "global-job" : "global";
    return mode_is_job(spec) ? "replicated-job" : "replicated";
}

const char *update_state_name(const Swarm__V1__UpdateStatus *u)
{
    static const char *const names[] = { "",
                                         "updating",
                                         "paused",
                                         "completed",
                                         "rollback_started",
                                         "rollback_paused",
                                         "rollback_completed" };

    return u != NULL && (size_t)u->state < SW_ARRAY_LEN(names) ? names[u->state] : "";
}

void task_name(const struct view_task *t, char *out, size_t cap)
{
    const Swarm__V1__Annotations *service = view_task_service(t);
    const char *name = service != NULL ? service->name : "";

    if (t->t->slot != 0)
        (void)snprintf(out, cap, "%s.%llu.%s", name, (unsigned long long)t->t->slot, t->o->id);
    else
        (void)snprintf(out, cap, "%s.%s.%s", name, t->node != NULL ? t->node->o->id : "", t->o->id);
}

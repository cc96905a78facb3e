/* SPDX-License-Identifier: Apache-2.0
 * resource_wait.c - lists of the tasks that hold and that wait for named resources. A node offers
 * at most SW_OPT_LIST_MAX of them, so the lists are short. */
#include "agent/cluster/worker/resource_wait.h"

#include <stdio.h>

#include "agent/cluster/worker/resources.h"
#include "agent/cluster/worker/unit.h"
#include "common/rules/task_status.h"

static bool has_named_resource(const struct unit *u)
{
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);

    for (size_t i = 0; i < t->n_generic; i++) {
        if (t->generic[i]->value[0] != '\0')
            return true;
    }
    return false;
}

static void hold(struct unit *u)
{
    sw_list_del(&u->resource_link);
    sw_list_push_back(&u->w->resource_holders, &u->resource_link);
    u->holds_resources = true;
}

static const Swarm__V1__AssignedTask *holder_of(const struct worker *w,
                                                const Swarm__V1__GenericResource *g)
{
    sw_list_each(l, &w->resource_holders)
    {
        const struct unit *u = sw_list_entry(l, struct unit, resource_link);
        const Swarm__V1__AssignedTask *t = task_assigned(u->task);

        if (resources_have(t->generic, t->n_generic, g))
            return t;
    }
    return NULL;
}

bool resource_wait_check(struct unit *u)
{
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);
    char why[SW_ERR_MSG_MAX];

    if (u->holds_resources || !has_named_resource(u) || !task_is_about_to_start(u->task))
        return false;
    for (size_t i = 0; i < t->n_generic; i++) {
        const Swarm__V1__GenericResource *g = t->generic[i];
        const Swarm__V1__AssignedTask *holder = g->value[0] != '\0' ? holder_of(u->w, g) : NULL;

        if (holder == NULL)
            continue;
        sw_list_del(&u->resource_link);
        sw_list_push_back(&u->w->resource_waiters, &u->resource_link);
        (void)snprintf(why, sizeof(why),
                       "waiting for %.64s %.128s: task %.128s" SW_TASK_WAIT_STOPPING, g->kind,
                       g->value, holder->name);
        task_block_start(u->task, SW_REASON_RESOURCE_IN_USE, why);
        return true;
    }
    hold(u);
    task_block_start(u->task, SW_REASON_NONE, NULL);
    return false;
}

void resource_wait_update(struct unit *u)
{
    if (!has_named_resource(u))
        return;
    if (unit_has_process(u) && !u->holds_resources)
        hold(u);
    else if (!unit_has_process(u) && task_is_ending(u->task))
        resource_wait_remove(u);
}

void resource_wait_remove(struct unit *u)
{
    struct sw_list *l;

    sw_list_del(&u->resource_link);
    while (u->holds_resources && (l = sw_list_pop_front(&u->w->resource_waiters)) != NULL)
        sw_timer_start(&sw_list_entry(l, struct unit, resource_link)->step, 0);
    u->holds_resources = false;
}

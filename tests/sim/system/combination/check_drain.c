/* SPDX-License-Identifier: Apache-2.0
 * check_drain.c - a drain keeps as many replicas serving as an update would (C3). */
#include <stdlib.h>

#include "manager/view/exclusive.h"
#include "tests/sim/system/combination/check.h"
#include "tests/sim/system/combination/state.h"

/* By the key of a service: the slots that served before the drain and whose replacement has not been
 * blocked, as bits. */
static struct sw_map watched;

static uint64_t slots_where(const struct view_service *s, bool (*test)(const struct view_task *t))
{
    uint64_t slots = 0;

    each_task(t, s) slots |= test(t) ? UINT64_C(1) << t->t->slot % 64 : 0;
    return slots;
}

static bool is_never_replaced(const struct view_task *t)
{
    const Swarm__V1__RestartPolicy *p = is_live(t) ? view_task_spec(t, NULL)->restart : NULL;

    return p != NULL && p->condition == SWARM__V1__RESTART_POLICY__CONDITION__NONE;
}

static uint64_t allowed_outage(const Swarm__V1__Service *s)
{
    const Swarm__V1__UpdateConfig *c = s->spec->update;

    if (c != NULL && c->order == SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST &&
        !exclusive_service(s))
        return 0;
    return update_parallelism(s);
}

static void on_commit(void *arg, const struct view *v)
{
    (void)arg;
    (void)v;
    each_service(s)
    {
        uint64_t *slots = sw_map_get(&watched, s->o->key);
        unsigned out;

        if (slots == NULL)
            continue;
        *slots &= ~slots_where(s, is_blocked);
        out = (unsigned)__builtin_popcountll(*slots & ~slots_where(s, is_serving));
        if (out > allowed_outage(s->s))
            sim_fail("C3: a drain stops %u replicas of %s at once, %lu allowed", out, s->o->name,
                     ul(allowed_outage(s->s)));
    }
}

static struct view_observer observer = { .on_commit = on_commit };

void check_drain_start(void)
{
    each_service(s)
    {
        uint64_t *slots;

        if (!is_replicated(s->s) || is_updating(s->s) || is_bad_image(service_image(s->s)) ||
            count_tasks(s, will_fail) > 0)
            continue;
        slots = sim_alloc(sizeof(*slots));
        *slots = slots_where(s, is_serving) & ~slots_where(s, is_never_replaced);
        sw_map_set(&watched, s->o->key, slots);
    }
    view_observe(cluster.committed, &observer);
}

void check_drain_stop(void)
{
    view_unobserve(&observer);
    each_service(s) free(sw_map_del(&watched, s->o->key));
}

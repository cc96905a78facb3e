/* SPDX-License-Identifier: Apache-2.0
 * updates.h - a small test cluster and helpers to inspect updates in it. */
#ifndef SWARM_TESTS_UNIT_MANAGER_SERVICE_ORCHESTRATOR_UPDATES_H
#define SWARM_TESTS_UNIT_MANAGER_SERVICE_ORCHESTRATOR_UPDATES_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "proto/pb.h"
#include "tests/sim/model.h"

#define GIB          (1ll << 30)
#define CPU          1000000000ll
#define UPDATE(x)    SWARM__V1__UPDATE_STATUS__STATE__##x
#define ACTION(x)    SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__##x
#define ORDER(x)     SWARM__V1__UPDATE_CONFIG__ORDER__##x
#define CONDITION(x) SWARM__V1__RESTART_POLICY__CONDITION__##x

struct fixture {
    struct model m;
};

static inline int setup(void **state)
{
    static struct fixture f;

    model_init(&f.m, 3);
    for (unsigned i = 0; i < 4; i++) {
        char name[8];

        (void)snprintf(name, sizeof(name), "n%u", i);
        (void)model_node(&f.m, name, 8 * CPU, 8 * GIB);
    }
    *state = &f;
    return 0;
}

static inline int teardown(void **state)
{
    struct fixture *f = *state;

    model_settle(&f->m);
    assert_true(model_is_quiet(&f->m));
    model_fini(&f->m);
    return 0;
}

static inline const Swarm__V1__Service *get(struct fixture *f, uint64_t key)
{
    return view_service(f->m.view, key)->s;
}

static inline int update_state(struct fixture *f, uint64_t key)
{
    return get(f, key)->update_status != NULL ? (int)get(f, key)->update_status->state : -1;
}

static inline void change_image(struct fixture *f, uint64_t key, const char *image)
{
    Swarm__V1__Service *s = model_edit(&f->m, key);

    build_image(s, image);
    model_update(&f->m, s);
}

/* Tasks of the current version that are wanted, by observed state. */
static inline unsigned fresh(struct fixture *f, uint64_t key, Swarm__V1__TaskState at_least)
{
    const struct view_service *vs = view_service(f->m.view, key);
    unsigned n = 0;

    sw_list_each(l, &vs->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

        n += t->spec_version == vs->s->spec_version && status_wanted(t) &&
             status_state(t) >= at_least && !status_ended(t);
    }
    return n;
}

static inline unsigned running(struct fixture *f, uint64_t key)
{
    const struct view_service *vs = view_service(f->m.view, key);
    unsigned n = 0;

    sw_list_each(l, &vs->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

        n += status_wanted(t) && status_state(t) == TASK_STATE(RUNNING);
    }
    return n;
}

static inline uint64_t service(struct fixture *f, uint64_t replicas, uint64_t parallelism,
                               int64_t delay, int64_t monitor, Swarm__V1__UpdateConfig__Order order)
{
    Swarm__V1__Service *s = build_service("web", replicas);
    uint64_t key;

    build_update(s, parallelism, delay, monitor)->order = order;
    build_restart(s, CONDITION(ANY), 0, 0, 0);
    key = model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    return key;
}

#endif

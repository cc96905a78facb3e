/* SPDX-License-Identifier: Apache-2.0
 * placement.h - a model cluster for the tests of affinity, strategies and rebalancing. */
#ifndef SWARM_TESTS_UNIT_MANAGER_SERVICE_SCHEDULER_PLACEMENT_H
#define SWARM_TESTS_UNIT_MANAGER_SERVICE_SCHEDULER_PLACEMENT_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>

#include "common/base/macro.h"
#include "tests/sim/model.h"

#define GIB             (1ll << 30)
#define CPU             1000000000ll
#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x
#define TEST(f)         cmocka_unit_test_setup_teardown(f, setup, teardown)

static struct model m;
static uint64_t nodes[8];
static unsigned n_nodes;

static inline void add_node(const char *zone)
{
    char name[16];

    (void)snprintf(name, sizeof(name), "n%u", n_nodes);
    nodes[n_nodes] = model_node(&m, name, 4 * CPU, 8 * GIB);
    model_node_label(&m, nodes[n_nodes++], "zone", zone);
}

/* Three nodes in the zone "east", with the order of loops that the leader uses. */
static inline int setup(void **state)
{
    (void)state;
    model_init(&m, 7);
    m.orchestrator_first = true;
    n_nodes = 0;
    for (unsigned i = 0; i < 3; i++)
        add_node("east");
    return 0;
}

static inline int teardown(void **state)
{
    (void)state;
    model_settle(&m);
    assert_true(model_is_quiet(&m));
    model_fini(&m);
    return 0;
}

/* Lets time pass until no loop has a timer left. */
static inline void run_to_rest(void)
{
    model_run(&m);
    for (unsigned i = 0; m.wake_ns != 0 && m.wake_ns < m.now_ns + MODEL_S(3600); i++) {
        assert_in_range(i, 0, 200);
        model_advance(&m, m.wake_ns - m.now_ns);
        model_run(&m);
    }
}

static inline Swarm__V1__Service *labeled(const char *name, uint64_t replicas, const char *key,
                                          const char *value)
{
    Swarm__V1__Service *s = build_service(name, replicas);

    build_label(s, key, value);
    return s;
}

static inline Swarm__V1__Service *constrained(const char *name, const char *constraint)
{
    Swarm__V1__Service *s = build_service(name, 1);

    build_constraint(s, constraint);
    return s;
}

static inline uint64_t create(Swarm__V1__Service *s)
{
    uint64_t key = model_create(&m, VIEW_SERVICE, s);

    run_to_rest();
    return key;
}

static inline void set_label(uint64_t service, const char *key, const char *value)
{
    Swarm__V1__Service *s = model_edit(&m, service);

    build_label(s, key, value);
    model_update(&m, s);
}

/* One digit for each node: the number of the service's wanted tasks there. */
static inline const char *layout(uint64_t service)
{
    static char text[SW_ARRAY_LEN(nodes) + 1];

    for (unsigned i = 0; i < n_nodes; i++) {
        text[i] = '0';
        sw_list_each(l, &view_service(m.view, service)->tasks)
        {
            const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

            if (status_wanted(t) && t->node == nodes[i])
                text[i]++;
        }
    }
    text[n_nodes] = '\0';
    return text;
}

#endif

/* SPDX-License-Identifier: Apache-2.0
 * A new task gets its addresses and its node in the round that creates it (txn_make_drafts()). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "tests/sim/model.h"

#define CPU 1000000000ll

static struct model m;
static uint64_t lan;

static int setup(void **state)
{
    (void)state;
    model_init(&m, 3);
    m.orchestrator_first = m.drafts = true;
    (void)model_node(&m, "n1", 2 * CPU, 8ll << 30);
    (void)model_node(&m, "n2", 2 * CPU, 8ll << 30);
    lan = model_network(&m, "lan", "10.1.0.0/28");
    model_settle(&m);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    model_settle(&m);
    assert_true(model_is_quiet(&m));
    model_fini(&m);
    return 0;
}

/* Return: a service on the network whose tasks reserve @nano_cpus. It has its virtual IP. */
static uint64_t empty_service(int64_t nano_cpus)
{
    Swarm__V1__Service *s = build_service("web", 0);
    uint64_t key;

    build_network(s, lan);
    build_reserve(s, nano_cpus, 0);
    key = model_create(&m, VIEW_SERVICE, s);
    model_settle(&m);
    return key;
}

static const Swarm__V1__Task *in_slot(uint64_t service, uint64_t slot)
{
    return model_task(&m, model_in_slot(&m, service, slot));
}

static unsigned assigned(uint64_t service)
{
    return model_count(&m, service, TASK_STATE(RUNNING), TASK_STATE(ASSIGNED));
}

static void task_is_created_with_its_address_and_node(void **state)
{
    uint64_t web = empty_service(CPU);

    (void)state;
    model_scale(&m, web, 2);
    (void)model_round(&m);
    assert_int_equal(assigned(web), 2);
    assert_int_not_equal(in_slot(web, 1)->node, in_slot(web, 2)->node);
    assert_int_not_equal(in_slot(web, 1)->networks[0]->addr, in_slot(web, 2)->networks[0]->addr);
}

static void task_that_fits_nowhere_is_created_with_the_reason(void **state)
{
    uint64_t web = empty_service(CPU);

    (void)state;
    model_scale(&m, web, 5);
    (void)model_round(&m);
    assert_int_equal(assigned(web), 4);
    assert_non_null(strstr(in_slot(web, 5)->status->err, "no suitable node"));
    model_settle(&m);
    (void)model_node(&m, "n3", 2 * CPU, 8ll << 30);
    model_advance(&m, MODEL_S(5));
    assert_int_equal(assigned(web), 5);
}

static void task_is_not_allocated_before_its_service_is_stored(void **state)
{
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t web;

    (void)state;
    build_publish(s, 0, 80, false);
    web = model_create(&m, VIEW_SERVICE, s);
    (void)model_round(&m);
    assert_int_equal(status_state(in_slot(web, 1)), TASK_STATE(NEW));
    model_settle(&m);
    assert_int_equal(assigned(web), 1);
}

static bool lose(void *arg, struct model *model)
{
    (void)arg;
    (void)model;
    return false;
}

static void tasks_that_were_never_created_hold_nothing(void **state)
{
    uint64_t web = empty_service(CPU / 2);

    (void)state;
    m.interfere = lose;
    model_scale(&m, web, 8); /* all processors, and more than half of the addresses */
    (void)model_round(&m);
    assert_int_equal(assigned(web), 0);
    m.interfere = NULL;
    orchestrator_reset(m.orch);
    model_settle(&m);
    assert_int_equal(assigned(web), 8);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(task_is_created_with_its_address_and_node),
        T(task_that_fits_nowhere_is_created_with_the_reason),
        T(task_is_not_allocated_before_its_service_is_stored),
        T(tasks_that_were_never_created_hold_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

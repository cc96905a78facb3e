/* SPDX-License-Identifier: Apache-2.0
 * Which ports a task waits for, and which it passes on. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/cluster/worker/listen/awaited_ports.h"
#include "common/base/macro.h"

#define FOUND(...)                                                                                 \
    (&(struct ctr_listening){ .ports = { __VA_ARGS__ },                                            \
                              .n = SW_ARRAY_LEN(((int[]){ __VA_ARGS__ })) })
#define AWAITED(...) task_with(FOUND(__VA_ARGS__))

/* The service publishes the ports 3000 and 50051, and has a route to 8000. */
static Swarm__V1__AssignedTask *task_with(struct ctr_listening *awaited)
{
    static char key[] = "swarm.route", value[] = "example.com,port=8000";
    static Swarm__V1__PortConfig web = { .target = 3000 }, grpc = { .target = 50051 };
    static Swarm__V1__PortConfig *ports[] = { &web, &grpc };
    static Swarm__V1__Label route = { .key = key, .value = value }, *labels[] = { &route };
    static Swarm__V1__AssignedTask t = {
        .n_ports = 2, .ports = ports, .n_service_labels = 1, .service_labels = labels
    };

    t.n_awaited_ports = awaited->n;
    t.awaited_ports = awaited->ports;
    return &t;
}

static void every_port_of_the_predecessor_is_awaited(void **state)
{
    (void)state;
    assert_int_equal(awaited_ports_missing(AWAITED(80, 9090), NULL, FOUND(9090)), 80);
    assert_int_equal(awaited_ports_missing(AWAITED(80, 9090), NULL, FOUND(80, 81, 40000)), 9090);
    assert_int_equal(awaited_ports_missing(AWAITED(80, 9090), NULL, FOUND(80, 81, 9090)), 0);
}

static void a_random_port_is_replaced_by_another(void **state)
{
    (void)state;
    assert_int_equal(awaited_ports_missing(AWAITED(80, 41000), NULL, FOUND(80)), 41000);
    assert_int_equal(awaited_ports_missing(AWAITED(80, 41000), NULL, FOUND(80, 39000)), 0);
    assert_int_equal(awaited_ports_missing(AWAITED(41000, 42000), NULL, FOUND(39000)), 42000);
    assert_int_equal(awaited_ports_missing(AWAITED(41000, 50052), NULL, FOUND(39000)), 50052);
    assert_int_equal(awaited_ports_missing(AWAITED(50051), NULL, FOUND(39000)), 50051);
}

static void a_new_stated_port_replaces_one_that_is_not_stated(void **state)
{
    (void)state;
    assert_int_equal(awaited_ports_missing(AWAITED(80), NULL, FOUND(3000)), 0);
    assert_int_equal(awaited_ports_missing(AWAITED(80), NULL, FOUND(8000)), 0);
    assert_int_equal(awaited_ports_missing(AWAITED(80, 3000), NULL, FOUND(3000)), 80);
    assert_int_equal(awaited_ports_missing(AWAITED(8000), NULL, FOUND(3000)), 8000);
}

static void a_task_that_starts_again_awaits_its_own_ports(void **state)
{
    const Swarm__V1__TaskStatus s = { .state = SWARM__V1__TASK_STATE__TASK_RUNNING,
                                      .n_listening = 1,
                                      .listening = (uint32_t[]){ 81 } };

    (void)state;
    assert_int_equal(awaited_ports_missing(AWAITED(80), &s, FOUND(80)), 81);
    assert_int_equal(awaited_ports_missing(AWAITED(80), &s, FOUND(81)), 0);
}

static void a_new_random_port_is_not_passed_on_after_a_timeout(void **state)
{
    struct ctr_listening out;

    (void)state;
    awaited_ports_select(AWAITED(80), false, FOUND(80, 33060, 41000), &out);
    assert_int_equal(out.n, 3);
    awaited_ports_select(AWAITED(80, 33060, 41000), true, FOUND(80, 81, 33060, 39000, 50051), &out);
    assert_int_equal(out.n, 4);
    assert_memory_equal(out.ports, ((uint32_t[]){ 80, 81, 33060, 50051 }), 4 * sizeof(uint32_t));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_port_of_the_predecessor_is_awaited),
        cmocka_unit_test(a_random_port_is_replaced_by_another),
        cmocka_unit_test(a_new_stated_port_replaces_one_that_is_not_stated),
        cmocka_unit_test(a_task_that_starts_again_awaits_its_own_ports),
        cmocka_unit_test(a_new_random_port_is_not_passed_on_after_a_timeout),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 * Whether the routes of a service work, as a waiting command or a deploy needs to know. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/rules/service/wait.h"

#define SETTLED(...) ((struct sw_wait_routes){ .has_settled = true, __VA_ARGS__ })

static void expect(struct sw_wait_routes w, const char *cause, bool lacks_certificate,
                   enum sw_wait_result result, const char *text)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf said = SW_BUF_INIT;

    sw_wait_routes_add(&w, &(struct sw_wait_route){ .name = "a.test",
                                                    .label = "swarm.route",
                                                    .cause = cause,
                                                    .problem = "the problem",
                                                    .lacks_certificate = lacks_certificate });
    assert_int_equal(sw_wait_routes_finish(&w, &said), result);
    assert_string_equal(sw_buf_str(&said), text);
}

static void route_needs_a_valid_certificate_and_time_for_the_probes(void **)
{
    expect((struct sw_wait_routes){ 0 }, "", false, SW_ROUTES_PENDING,
           "verifying that the proxies reach the tasks");
    expect(SETTLED(), "", false, SW_ROUTES_READY, "1 route working");
    expect(SETTLED(), "", true, SW_ROUTES_PENDING, "route a.test: waiting for its certificate");
    expect(SETTLED(), "port", false, SW_ROUTES_PENDING, "route a.test: the problem");
    expect(SETTLED(), "certificate", true, SW_ROUTES_PENDING, "route a.test: the problem");
    expect(SETTLED(), "certificate", false, SW_ROUTES_READY, "1 route working");
}

static void route_with_failed_requests_still_needs_the_other_checks(void **)
{
    expect((struct sw_wait_routes){ .only_others_changed = true }, "requests", false,
           SW_ROUTES_PENDING, "verifying that the proxies reach the tasks");
    expect(SETTLED(.only_others_changed = true), "requests", true, SW_ROUTES_PENDING,
           "route a.test: the problem");
    expect(SETTLED(.only_others_changed = true), "requests", false, SW_ROUTES_READY,
           "0 routes working");
}

static void failing_requests_are_waited_for_except_beside_a_canary(void **)
{
    expect(SETTLED(), "requests", false, SW_ROUTES_PENDING, "route a.test: the problem");
    expect(SETTLED(.awaits_promotion = true), "requests", false, SW_ROUTES_READY,
           "0 routes working");
}

static void conflict_is_refused_and_a_wrong_label_is_invalid(void **)
{
    expect(SETTLED(), "conflict", false, SW_ROUTES_REFUSED, "route a.test: the problem");
    expect(SETTLED(), "label", false, SW_ROUTES_INVALID, "route a.test: the problem");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(route_needs_a_valid_certificate_and_time_for_the_probes),
        cmocka_unit_test(route_with_failed_requests_still_needs_the_other_checks),
        cmocka_unit_test(failing_requests_are_waited_for_except_beside_a_canary),
        cmocka_unit_test(conflict_is_refused_and_a_wrong_label_is_invalid),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

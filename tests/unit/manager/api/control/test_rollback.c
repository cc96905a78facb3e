/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/test_clock.h"
#include "tests/unit/manager/api/control/fake.h"

static void rollback_is_an_update_to_the_previous_spec(void **state)
{
    uint64_t web = model_create(&f.m, VIEW_SERVICE, build_service("web", 1));
    struct control_service_update u = { .what = "web", .version = version_of(web) };
    struct outcome o = { 0 };
    const Swarm__V1__Service *now;
    struct sw_err err;

    (void)state;
    u.spec = spec_of(build_service("web", 2));
    assert_int_equal(control_service_update(&f.c, &u, on_done, &o, &err), 0);
    decide();
    u.version = version_of(web);
    u.spec = NULL;
    u.rollback = true;
    assert_int_equal(control_service_update(&f.c, &u, on_done, &o, &err), 0);
    decide();
    assert_int_equal(o.fired, 2);
    now = view_service(f.m.view, web)->s;
    assert_int_equal(now->spec->replicated->replicas, 1);
    assert_int_equal(now->previous_spec->replicated->replicas, 2);
    assert_int_equal(now->update_status->started_ns, TEST_REAL_NS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(rollback_is_an_update_to_the_previous_spec, fake_setup,
                                        fake_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

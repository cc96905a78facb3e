/* SPDX-License-Identifier: Apache-2.0
 * The labels for a service's devices, privileged mode and namespaces. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "common/rules/service/host_options.h"
#include "tests/unit/common/rules/first_mistake.h"

static struct sw_host_options o;
static struct sw_label_err e;

static int parse(const char *key, const char *value)
{
    const struct sw_label label = { key, value };
    const struct sw_labels l = sw_labels_of_array("web", SW_SERVICE_REPLICATED, &label, 1);

    sw_host_options_fini(&o);
    return first_mistake(&l, &e) < 0 ? e.err.code : sw_host_options_parse(&l, &o, &e);
}

static int teardown(void **state)
{
    (void)state;
    sw_host_options_fini(&o);
    return 0;
}

static void expect_device(size_t i, const char *source, const char *target, const char *permissions)
{
    assert_string_equal(o.devices[i].source, source);
    assert_string_equal(o.devices[i].target, target);
    assert_string_equal(o.devices[i].permissions, permissions);
}

static void devices_have_the_forms_of_docker_run(void **state)
{
    (void)state;
    assert_int_equal(
        parse("swarm.devices", "/dev/a, /dev/b:r,/dev/c:/dev/x,/dev/d:/dev/y:rw,a.com/gpu=0:1"), 0);
    assert_int_equal(o.n_devices, 5);
    expect_device(0, "/dev/a", "/dev/a", "rwm");
    expect_device(1, "/dev/b", "/dev/b", "r");
    expect_device(2, "/dev/c", "/dev/x", "rwm");
    expect_device(3, "/dev/d", "/dev/y", "rw");
    assert_string_equal(o.devices[4].source, "a.com/gpu=0:1");
    assert_null(o.devices[4].target);
}

static void later_device_replaces_one_with_the_same_target(void **state)
{
    (void)state;
    assert_int_equal(parse("swarm.devices", "/dev/a:/dev/x,/dev/b:/dev/x:r"), 0);
    assert_int_equal(o.n_devices, 1);
    expect_device(0, "/dev/b", "/dev/x", "r");
}

static void each_label_sets_its_option(void **state)
{
    (void)state;
    assert_true(parse("swarm.privileged", "true") == 0 && o.privileged);
    assert_true(parse("swarm.privileged", "false") == 0 && !o.privileged);
    assert_true(parse("swarm.shm-size", "256m") == 0 && o.shm_bytes == 268435456);
    assert_true(parse("swarm.pid", "host") == 0 && o.host_pid && !o.host_ipc);
    assert_true(parse("swarm.ipc", "host") == 0 && o.host_ipc && !o.host_pid);
    assert_true(parse("swarm.ipc", "none") == 0 && o.no_shm);
    assert_true(parse("swarm.ipc", "shareable") == 0 && o.ipc_shareable);
}

static void wrong_values_are_reported_with_their_label(void **state)
{
    static const char *const cases[][3] = {
        { "swarm.devices", "dev/a", "\"dev/a\" is neither an absolute path nor a CDI device" },
        { "swarm.devices", "/dev/a,", "\"\" is neither" },
        { "swarm.devices", "/dev/a:b", "\"b\" is not an absolute path" },
        { "swarm.devices", "/dev/a:/b:rx", "some of r, w and m, not \"rx\"" },
        { "swarm.devices", "/dev/a:/b:r:w", "some of r, w and m, not \"r:w\"" },
        { "swarm.privileged", "1", "true or false" },
        { "swarm.shm-size", "-1", "must be a size" },
        { "swarm.ipc", "service:db", "service:db" },
        { "swarm.pid", "container:x", "container:x" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        assert_int_equal(parse(cases[i][0], cases[i][1]), SW_E_INVALID);
        assert_string_equal(e.key, cases[i][0]);
        if (strstr(e.err.msg, cases[i][2]) == NULL)
            fail_msg("%s: %s", cases[i][1], e.err.msg);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(devices_have_the_forms_of_docker_run),
        cmocka_unit_test(later_device_replaces_one_with_the_same_target),
        cmocka_unit_test(each_label_sets_its_option),
        cmocka_unit_test(wrong_values_are_reported_with_their_label),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}

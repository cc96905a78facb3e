/* SPDX-License-Identifier: Apache-2.0
 * The keys of a stack file for devices, GPUs, privileged mode and namespaces. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/unit/cli/stackfile/world.h"

static struct sw_err err, warning;

/* @lines begin on line 4. Return: the service's spec, or NULL with err. */
static json_t *convert(const char *lines)
{
    SW_CLEANUP(sw_free_ptr) char *text = cli_printf("services:\n  web:\n    image: a\n%s", lines);
    const char *texts[] = { text };
    json_auto_t *all = NULL;
    const struct compose_world w = world_with_warnings(&warning);
    struct compose c;

    if (world_load(&c, &err, 1, texts) < 0)
        return NULL;
    assert_int_equal(c.unsupported.n, 0);
    (void)compose_convert(&c, "st", &w, &all, &err);
    compose_fini(&c);
    return json_incref(json_array_get(js_get(all, "services"), 0));
}

/* @want: NULL if the label must be absent. */
static void expect_label(const char *lines, const char *key, const char *want)
{
    json_auto_t *spec = convert(lines);
    const char *got = json_string_value(json_object_get(js_get(spec, "Labels"), key));

    if (spec == NULL)
        fail_msg("%s%s", lines, err.msg);
    assert_string_equal(got != NULL ? got : "-", want != NULL ? want : "-");
}

static void expect_gpus(const char *lines, int64_t want)
{
    json_auto_t *spec = convert(lines);
    const json_t *list = js_get(spec, "TaskTemplate.Resources.Reservations.GenericResources");

    if (spec == NULL)
        fail_msg("%s%s", lines, err.msg);
    assert_int_equal(json_array_size(list), 1);
    assert_string_equal(js_str(json_array_get(list, 0), "DiscreteResourceSpec.Kind"), "gpu");
    assert_int_equal(js_int(json_array_get(list, 0), "DiscreteResourceSpec.Value"), want);
}

static void expect_warning(const char *lines, const char *want)
{
    json_auto_t *spec = convert(lines);

    assert_non_null(spec);
    if (strstr(warning.msg, want) == NULL)
        fail_msg("%s got %s\nwant %s", lines, warning.msg, want);
}

#define RESERVE(request) "    deploy: {resources: {reservations: {devices: [" request "]}}}\n"

static void keys_become_labels(void **state)
{
    (void)state;
    expect_label("    privileged: true\n", "swarm.privileged", "true");
    expect_label("    privileged: false\n", "swarm.privileged", NULL);
    expect_label("    shm_size: 2gb\n", "swarm.shm-size", "2gb");
    expect_label("    shm_size: 4096\n", "swarm.shm-size", "4096");
    expect_label("    ipc: host\n", "swarm.ipc", "host");
    expect_label("    ipc: private\n", "swarm.ipc", NULL);
    expect_label("    pid: host\n", "swarm.pid", "host");
    expect_label("    pid: null\n", "swarm.pid", NULL);
    expect_label("    devices: [/dev/a:/dev/b:r, {source: /dev/c}, a.com/b=c]\n", "swarm.devices",
                 "/dev/a:/dev/b:r,/dev/c:/dev/c:rwm,a.com/b=c");
    expect_label("    devices: [{source: a.com/b=c, target: a.com/b=c, permissions: rwm}]\n",
                 "swarm.devices", "a.com/b=c");
}

static void number_of_gpus_is_reserved(void **state)
{
    (void)state;
    expect_gpus(RESERVE("{driver: nvidia, count: 2, capabilities: [gpu]}"), 2);
    expect_gpus(RESERVE("{count: '2', capabilities: [gpu, utility]}"), 2);
    expect_gpus(RESERVE("{count: all, capabilities: [gpu]}"), -1);
    expect_gpus(RESERVE("{capabilities: [gpu]}"), -1);
    expect_gpus("    gpus: all\n", -1);
    expect_gpus("    gpus: [{count: 1}]\n" RESERVE("{count: 2, capabilities: [gpu]}"), 3);
}

static void device_ids_are_cdi_devices(void **state)
{
    (void)state;
    expect_label(RESERVE("{device_ids: ['0', 3], capabilities: [gpu]}"), "swarm.devices",
                 "nvidia.com/gpu=0,nvidia.com/gpu=3");
    expect_label(RESERVE("{driver: cdi, device_ids: [a.com/b=c], capabilities: [x]}"),
                 "swarm.devices", "a.com/b=c");
}

static void unusable_values_get_a_warning_with_line_and_key(void **state)
{
    (void)state;
    expect_warning("    devices:\n      - /dev/a\n      - b\n", ":6: services.web.devices.1: ");
    expect_warning("    devices: ['/dev/a,b']\n", "cannot contain a comma");
    expect_warning("    ipc: service:db\n", ":4: services.web.ipc: ");
    expect_warning("    pid: container:x\n", ":4: services.web.pid: ");
    expect_warning("    shm_size: large\n", ":4: services.web.shm_size: ");
    expect_label("    ipc: service:db\n", "swarm.ipc", NULL);
    expect_label("    devices: [b, /dev/a]\n", "swarm.devices", "/dev/a");
    expect_warning("    ports: ['[::1]:80:80']\n", "published on 127.0.0.1 only");
    expect_warning("    ports: ['224.0.0.1:80:80']\n", ":4: services.web.ports.0: cannot publish");
    assert_null(convert("    gpus: some\n"));
    expect_warning("    ipc: host\n    deploy: {labels: {swarm.ipc: none}}\n",
                   ":4: services.web.ipc: conflicts with the label swarm.ipc on line 5");
    expect_warning(RESERVE("{count: -2}"), "devices.0.count: must be \"all\" or a number");
    expect_warning(RESERVE("{count: 1, device_ids: ['0']}"), "cannot be used together");
    expect_warning(RESERVE("{capabilities: [tpu]}"), "\"tpu\" is not a capability of GPUs");
    expect_warning(RESERVE("{driver: other}"), "\"other\" is not one of nvidia, amd, cdi");
    expect_warning(RESERVE("{options: {a: b}}"), "options of a device driver are not supported");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_become_labels),
        cmocka_unit_test(number_of_gpus_is_reserved),
        cmocka_unit_test(device_ids_are_cdi_devices),
        cmocka_unit_test(unusable_values_get_a_warning_with_line_and_key),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 * CDI files: which devices they define, and the edits that a request for them yields. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>

#include <cmocka.h>

#include "agent/container/cdi/cdi.h"
#include "common/base/macro.h"

#define HEAD(kind) "cdiVersion: 0.7.0\nkind: " kind "\n"
#define TEXT(s)    ((char[]){ s })

static struct {
    struct cdi_registry *r;
    struct cdi_edits edits;
    struct sw_strs names;
    struct sw_err err;
} t;

static int setup(void **state)
{
    (void)state;
    return cdi_load(&t.r, &(struct cdi_dirs){ 0 }, &t.err);
}

static int teardown(void **state)
{
    (void)state;
    cdi_edits_fini(&t.edits);
    sw_strs_fini(&t.names);
    cdi_free(t.r);
    return 0;
}

static int add(const char *path, const char *text)
{
    return cdi_add(t.r, path, text, strlen(text), &t.err);
}

static void edits_of_a_file_apply_once_for_all_its_devices(void **state)
{
    char *names[] = { TEXT("a.com/x=0"), TEXT("a.com/x=1"), TEXT("a.com/x=0") };

    (void)state;
    assert_int_equal(
        add("/d/a.yaml",
            HEAD("a.com/x") "containerEdits:\n"
                            "  hooks: [{hookName: createContainer, path: /h, args: [h, -v], "
                            "timeout: 5}]\n"
                            "  mounts: [{hostPath: /l, containerPath: /m, options: [ro, nosuid]}]\n"
                            "  additionalGids: [0, 44]\n"
                            "  env:\n"
                            "devices:\n"
                            "- {name: 0, containerEdits: {env: [A=0], deviceNodes: [{path: "
                            "/dev/x}]}}\n"
                            "- name: 1\n"
                            "  containerEdits:\n"
                            "    deviceNodes: [{path: /dev/x, hostPath: /dev/y, fileMode: 0o640, "
                            "uid: 0}]"),
        0);
    assert_int_equal(cdi_resolve(t.r, names, SW_ARRAY_LEN(names), &t.edits, &t.err), 0);
    assert_true(t.edits.n_hooks == 1 && t.edits.hooks[0].timeout_s == 5);
    assert_string_equal(t.edits.hooks[0].argv[1], "-v");
    assert_true(t.edits.n_mounts == 1 && t.edits.mounts[0].read_only);
    assert_int_equal(t.edits.mounts[0].attrs, MOUNT_ATTR_NOSUID);
    assert_true(t.edits.env.n == 1 && t.edits.groups.n == 1 && t.edits.n_devices == 1);
    assert_string_equal(t.edits.devices[0].source, "/dev/y");
    assert_int_equal(t.edits.devices[0].mode, 0640);
    assert_true(t.edits.devices[0].uid_set && !t.edits.devices[0].gid_set);
}

static void later_directory_wins_and_one_directory_conflicts(void **state)
{
    char *name[] = { TEXT("a.com/x=0") };

    (void)state;
    assert_int_equal(add("/etc/a.yaml", HEAD("a.com/x") "devices: [{name: 0}, {name: 1}]"), 0);
    assert_int_equal(add("/etc/b.yaml", HEAD("a.com/x") "devices: [{name: 1}]"), 0);
    assert_int_equal(add("/run/a.json",
                         "{\"cdiVersion\":\"0.5.0\",\"kind\":\"a.com/x\",\"devices\":"
                         "[{\"name\":\"0\",\"containerEdits\":{\"env\":[\"A=run\"]}}]}"),
                     0);
    cdi_names(t.r, &t.names);
    assert_int_equal(t.names.n, 1);
    assert_int_equal(cdi_warnings(t.r)->n, 1);
    assert_int_equal(cdi_resolve(t.r, name, 1, &t.edits, &t.err), 0);
    assert_string_equal(t.edits.env.v[0], "A=run");
}

static void invalid_files_are_refused(void **state)
{
    static const char *const files[] = {
        "",
        "[a, b",
        "kind: a.com/x\ndevices: [{name: 0}]",
        HEAD("a.com") "devices: [{name: 0}]",
        HEAD("a.com/x") "devices: []",
        HEAD("a.com/x") "devices: [{name: a=b}]",
        HEAD("a.com/x") "devices: [&a {name: 0}, *a]",
        "[[[[[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]]]]]",
        "{[a]: b}",
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(files); i++)
        if (add("/d/a.yaml", files[i]) != SW_E_INVALID)
            fail_msg("%s", files[i]);
}

static void unsupported_and_invalid_edits_are_named(void **state)
{
    static const struct {
        const char *edits, *message;
    } cases[] = {
        { "intelRdt: {closID: a}", "the edit intelRdt is not supported" },
        { "hooks: [{hookName: poststop, path: /h}]", "hook poststop is not supported" },
        { "mounts: [{type: tmpfs, containerPath: /t}]", "mount type tmpfs is not supported" },
        { "mounts: [{hostPath: /a, containerPath: /a, options: [x]}]", "mount option x" },
        { "deviceNodes: [{path: dev/x}]", "invalid value of path" },
        { "deviceNodes: [{path: /x, uid: -1}]", "invalid value of uid" },
        { "env: [A]", "invalid value of env" },
    };
    char *name[] = { TEXT("a.com/x=0") };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        char path[32];
        char text[256];

        (void)snprintf(path, sizeof(path), "/%zu/a.yaml", i);
        (void)snprintf(text, sizeof(text),
                       HEAD("a.com/x") "devices: [{name: 0, containerEdits: {%s}}]",
                       cases[i].edits);
        assert_int_equal(add(path, text), 0);
        assert_true(cdi_resolve(t.r, name, 1, &t.edits, &t.err) < 0);
        if (strstr(t.err.msg, cases[i].message) == NULL)
            fail_msg("%s", t.err.msg);
    }
}

static int select_gpus(const char *driver, int64_t count, const char *id)
{
    sw_strs_fini(&t.names);
    return cdi_select_gpus(t.r, &(struct cdi_gpu_request){ driver, count, &id, id != NULL },
                           &t.names, &t.err);
}

static void gpu_requests_become_qualified_names(void **state)
{
    (void)state;
    assert_int_equal(select_gpus("", -1, NULL), CDI_NO_GPUS);
    assert_int_equal(add("/d/a.yaml", HEAD("amd.com/gpu") "devices: [{name: 0}, {name: 1}]"), 0);
    assert_int_equal(select_gpus("nvidia", -1, NULL), CDI_NO_GPUS);
    assert_int_equal(select_gpus("", -1, NULL), 0);
    assert_int_equal(t.names.n, 2);
    assert_int_equal(add("/d/n.yaml", HEAD("nvidia.com/gpu") "devices: [{name: 0}, {name: all}]"),
                     0);
    assert_int_equal(select_gpus("", -1, NULL), 0);
    assert_int_equal(t.names.n, 1);
    assert_string_equal(t.names.v[0], "nvidia.com/gpu=all");
    assert_int_equal(select_gpus("amd", 2, NULL), 0);
    assert_string_equal(t.names.v[1], "amd.com/gpu=1");
    assert_int_equal(select_gpus("", 0, "GPU-1"), 0);
    assert_string_equal(t.names.v[0], "nvidia.com/gpu=GPU-1");
    assert_int_equal(select_gpus("", 1, "0"), SW_E_INVALID);
    assert_int_equal(select_gpus("", INT64_MAX, NULL), SW_E_INVALID);
}

static void unknown_keys_are_reported_once(void **state)
{
    const struct sw_strs *warnings = cdi_warnings(t.r);

    (void)state;
    assert_int_equal(add("/a.yaml",
                         HEAD("a.com/x") "annotations: {any: key}\ndevices:\n"
                                         "- {name: a, containeredits: {}}\n"
                                         "- {name: b, containeredits: {mounts: [{from: /a}]}}\n"),
                     0);
    assert_int_equal(warnings->n, 2);
    assert_string_equal(
        warnings->v[0],
        "/a.yaml: unknown key \"containeredits\"; did you mean \"containerEdits\"?");
    assert_string_equal(warnings->v[1], "/a.yaml: unknown key \"from\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)
        T(edits_of_a_file_apply_once_for_all_its_devices),
        T(later_directory_wins_and_one_directory_conflicts),
        T(invalid_files_are_refused),
        T(unsupported_and_invalid_edits_are_named),
        T(gpu_requests_become_qualified_names),
        T(unknown_keys_are_reported_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/provision/software.h"
#include "common/base/macro.h"
#include "common/rules/node/software.h"

#define HAS(name, version) "\"" name "\":{\"Installed\":true,\"Version\":\"" version "\"}"
#define UTILS              HAS("DRBDUtils", "9.22.0") ","
#define NO_MODULE          "\"DRBD\":{\"Installed\":false},"
#define ROCKY              "\"Kernel\":\"6.12.0-55.9.1.el10_0.x86_64\""

static json_t *node_with(const char *members)
{
    SW_CLEANUP(sw_free_ptr)
    char *text = cli_printf("{\"Description\":{\"Software\":{%s}}}", members);
    json_t *node = json_loads(text, 0, NULL);

    assert_non_null(node);
    return node;
}

static void versions_are_compared_by_number(void **state)
{
    (void)state;
    assert_true(sw_version_is_older("2.4.24", "2.6"));
    assert_true(sw_version_is_older("0.9.6", "0.14"));
    assert_true(sw_version_is_older("2", "2.6"));
    assert_true(sw_version_is_older("5.15.0-91-generic", "6.1"));
    assert_false(sw_version_is_older("2.6", "2.6.0"));
    assert_false(sw_version_is_older("2.10", "2.6"));
    assert_false(sw_version_is_older("3.0", "2.6"));
    assert_false(sw_version_is_older("6.1.0-18-amd64", "6.1"));
    assert_false(sw_version_is_older("", "2.6"));
}

static void each_state_has_its_reason(void **state)
{
    static const struct {
        const char *members;
        enum software program;
        enum software_state state;
        const char *why;
    } cases[] = {
        { HAS("HAProxy", "2.6.12"), SOFTWARE_HAPROXY, SOFTWARE_USABLE, "" },
        { HAS("HAProxy", "2.4.24"), SOFTWARE_HAPROXY, SOFTWARE_UNSUITABLE,
          "HAProxy 2.4.24 is too old: install version 2.6 or later" },
        { HAS("Restic", "0.12.1"), SOFTWARE_RESTIC, SOFTWARE_UNSUITABLE,
          "restic 0.12.1 is too old: install version 0.14 or later" },
        { "\"Restic\":{\"Installed\":false}", SOFTWARE_RESTIC, SOFTWARE_MISSING,
          "restic is not installed" },
        { "\"Restic\":{\"Installed\":true,\"Error\":\"it failed\"}", SOFTWARE_RESTIC,
          SOFTWARE_UNKNOWN, "the version of restic is not known: it failed" },
        { "", SOFTWARE_RESTIC, SOFTWARE_UNKNOWN, "the node does not report whether it has restic" },
        { UTILS HAS("DRBD", "8.4.11"), SOFTWARE_DRBD, SOFTWARE_USABLE, "" },
        { UTILS HAS("DRBD", "9.2.5"), SOFTWARE_DRBD, SOFTWARE_UNSUITABLE,
          "the kernel module drbd has version 9.2.5: use 8.4, which Linux includes" },
        { UTILS "\"DRBD\":{\"Installed\":false}", SOFTWARE_DRBD, SOFTWARE_MISSING,
          "the kernel module drbd is not installed" },
        { "\"Kernel\":\"5.15.0-91\"", SOFTWARE_DRBD, SOFTWARE_UNSUITABLE,
          "Linux 5.15.0-91 is too old for DRBD: boot version 6.1 or later" },
        { UTILS HAS("DRBD", "8.4.11") ",\"NextKernel\":\"6.8.0\",\"NextKernelDRBD\":false",
          SOFTWARE_DRBD, SOFTWARE_MISSING,
          "Linux 6.8.0, which the next boot will use, has no module drbd" },
        { UTILS NO_MODULE
          "\"NextKernel\":\"6.8.0\",\"NextKernelDRBD\":true,\"RebootRequired\":true",
          SOFTWARE_DRBD, SOFTWARE_UNSUITABLE,
          "DRBD needs a reboot into Linux 6.8.0: run \"swarm node reboot --all --if-needed\"" },
        { UTILS NO_MODULE "\"NextKernelDRBD\":true,\"RebootRequired\":false", SOFTWARE_DRBD,
          SOFTWARE_MISSING, "the kernel module drbd is not installed" },
        { NO_MODULE ROCKY, SOFTWARE_DRBD, SOFTWARE_UNSUITABLE, SW_RHEL_LACKS_DRBD },
        { UTILS NO_MODULE "\"Kernel\":\"6.12.0-1.el9uek.x86_64\"", SOFTWARE_DRBD, SOFTWARE_MISSING,
          "the kernel module drbd is not installed" },
        { "\"Restic\":{\"Installed\":false}," ROCKY, SOFTWARE_RESTIC, SOFTWARE_MISSING,
          "restic is not installed, and needs EPEL: on Rocky Linux and AlmaLinux, run \"dnf "
          "install epel-release\" first" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
        json_auto_t *node = node_with(cases[i].members);

        assert_int_equal(software_check(node, cases[i].program, &why), cases[i].state);
        assert_string_equal(sw_buf_str(&why), cases[i].why);
    }
}

static void what_is_missing_or_unknown_is_lacking(void **state)
{
    json_auto_t *node = node_with(HAS("HAProxy", "2.4.24") ",\"Restic\":{\"Installed\":false}");

    (void)state;
    assert_int_equal(software_lacking(node, SOFTWARE_ALL),
                     1u << SOFTWARE_RESTIC | 1u << SOFTWARE_DRBD);
    assert_int_equal(software_lacking(node, 1u << SOFTWARE_HAPROXY), 0);
}

static void a_list_with_an_unknown_name_adds_nothing(void **state)
{
    struct sw_err err;
    unsigned set = 0;

    (void)state;
    assert_int_equal(software_parse("restic,nginx", &set, &err), SW_E_INVALID);
    assert_int_equal(software_parse("", &set, &err), SW_E_INVALID);
    assert_int_equal(set, 0);
    assert_int_equal(software_parse("drbd,haproxy", &set, &err), 0);
    assert_int_equal(set, 1u << SOFTWARE_HAPROXY | 1u << SOFTWARE_DRBD);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(versions_are_compared_by_number),
        cmocka_unit_test(each_state_has_its_reason),
        cmocka_unit_test(what_is_missing_or_unknown_is_lacking),
        cmocka_unit_test(a_list_with_an_unknown_name_adds_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

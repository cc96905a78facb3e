/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/api/tls/address.h"
#include "common/base/macro.h"

static void tcp_defaults_to_dockers_ports(void **state)
{
    static const struct {
        const char *text;
        bool tls;
        const char *host;
        uint16_t port;
    } cases[] = {
        { "tcp://127.0.0.1", false, "127.0.0.1", 2375 },
        { "tcp://localhost:99", false, "127.0.0.1", 99 },
        { "tcp://[::1]", false, "::1", 2375 },
        { "tcp://0.0.0.0", true, "0.0.0.0", 2376 },
        { "tcp://:2376", true, "", 2376 },
        { "tcp://[fd00::1]:1", true, "fd00::1", 1 },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        struct host_address a;
        struct sw_err err = { 0 };

        assert_int_equal(host_address_parse(cases[i].text, cases[i].tls, &a, &err), 0);
        assert_null(a.path);
        assert_string_equal(a.at.host, cases[i].host);
        assert_int_equal(a.at.port, cases[i].port);
    }
}

static void non_loopback_address_requires_tls(void **state)
{
    static const char *const open[] = { "tcp://0.0.0.0:2375", "tcp://:2375", "tcp://10.0.0.1",
                                        "tcp://[::]:1", "tcp://128.0.0.1" };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(open); i++) {
        struct host_address a;
        struct sw_err err = { 0 };

        assert_int_equal(host_address_parse(open[i], false, &a, &err), SW_E_INVALID);
        assert_non_null(strstr(err.msg, "--tlsverify, with --tlscacert, --tlscert and --tlskey"));
        assert_int_equal(host_address_parse(open[i], true, &a, &err), 0);
    }
}

static void unix_path_is_kept_unchanged(void **state)
{
    struct host_address a;
    struct sw_err err = { 0 };

    (void)state;
    assert_int_equal(host_address_parse("unix:///run/x.sock", false, &a, &err), 0);
    assert_string_equal(a.path, "/run/x.sock");
}

static void malformed_address_is_refused(void **state)
{
    static const char *const wrong[] = { "",          "fd://",       "unix://x",
                                         "127.0.0.1", "tcp://",      "tcp://myhost:2376",
                                         "http://:1", "tcp://:70000" };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(wrong); i++) {
        struct host_address a;
        struct sw_err err = { 0 };

        assert_int_equal(host_address_parse(wrong[i], true, &a, &err), SW_E_INVALID);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tcp_defaults_to_dockers_ports),
        cmocka_unit_test(non_loopback_address_requires_tls),
        cmocka_unit_test(unix_path_is_kept_unchanged),
        cmocka_unit_test(malformed_address_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 * Validation of names, limits, constraints, predefined networks and log drivers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "common/rules/constraint.h"
#include "common/rules/limit.h"
#include "common/rules/log_driver.h"
#include "common/rules/name.h"
#include "common/rules/predefined.h"

struct row {
    const char *name;
    bool good;
};

static void check(bool (*is)(const char *s), const struct row *rows, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (is(rows[i].name) != rows[i].good)
            fail_msg("\"%s\" should be %s", rows[i].name, rows[i].good ? "good" : "bad");
    }
}

static void names_of_services_are_dns_labels(void **state)
{
    static const struct row rows[] = {
        { "web", true },
        { "a", true },
        { "My-web_2", true },
        { "1", true },
        { "", false },
        { "-web", false },
        { "web-", false },
        { "we b", false },
        { "web.", false },
        { "a.b", false },
        { "w\xc3\xa9", false },
        { "012345678901234567890123456789012345678901234567890123456789012", true },
        { "0123456789012345678901234567890123456789012345678901234567890123", false },
    };

    (void)state;
    check(sw_name_is_dns, rows, SW_ARRAY_LEN(rows));
}

static void names_of_secrets_may_have_dots(void **state)
{
    static const struct row rows[] = {
        { "site.crt", true },
        { "a_b-c.d", true },
        { ".crt", false },
        { "crt.", false },
        { "a/b", false },
        { "", false },
        { "0123456789012345678901234567890123456789012345678901234567890123", true },
        { "01234567890123456789012345678901234567890123456789012345678901234", false },
    };

    (void)state;
    check(sw_name_is_data, rows, SW_ARRAY_LEN(rows));
}

#define DIGEST "sha256:04e9c6fec62057d42cd64139ef885c79a103bc52cfae047e92616d09b3a0ec8c"

static void image_names_must_be_valid_references(void **state)
{
    static const struct row rows[] = {
        { "web", true },
        { "web:1", true },
        { "web:1@" DIGEST, true },
        { "web@" DIGEST, true },
        { DIGEST, true },
        { "localhost:5000/a/b:v1.2", true },
        { "r.example/a__b/c-d:latest", true },
        { "", false },
        { "Web", false },
        { "web:", false },
        { "web:-1", false },
        { "web@sha256:04e9", false },
        { "web@" DIGEST "0", false },
        { "a//b", false },
        { "a/", false },
        { "a..b", false },
        { "we b", false },
    };

    (void)state;
    check(sw_name_is_image, rows, SW_ARRAY_LEN(rows));
}

static void limits_are_enforced_at_their_bounds(void **state)
{
    struct sw_err err;

    (void)state;
    assert_int_equal(sw_limit_cpus(0, &err), 0);
    assert_int_equal(sw_limit_cpus(1000000, &err), 0);
    assert_int_equal(sw_limit_cpus(999999, &err), SW_E_INVALID);
    assert_string_equal(err.msg, "invalid cpu value 0.000999999: Must be at least 0.001");
    assert_int_equal(sw_limit_memory(4 << 20, &err), 0);
    assert_int_equal(sw_limit_memory((4 << 20) - 1, &err), SW_E_INVALID);
    assert_int_equal(sw_limit_pids(-1, &err), SW_E_INVALID);
    assert_int_equal(sw_limit_port(0, 80, &err), 0);
    assert_int_equal(sw_limit_port(80, 0, &err), SW_E_INVALID);
    assert_int_equal(sw_limit_port(65536, 80, &err), SW_E_INVALID);
    assert_int_equal(sw_limit_ratio(1, &err), 0);
    assert_int_equal(sw_limit_ratio(1.01, &err), SW_E_INVALID);
    assert_int_equal(sw_limit_secret(0, &err), SW_E_INVALID);
    assert_int_equal(sw_limit_secret(512000, &err), SW_E_INVALID);
    assert_int_equal(sw_limit_secret(511999, &err), 0);
    assert_int_equal(sw_limit_config(0, &err), 0);
    assert_int_equal(sw_limit_config(1024001, &err), SW_E_INVALID);
}

static void a_constraint_is_key_operator_value(void **state)
{
    struct sw_constraint c;
    struct sw_err err;

    (void)state;
    assert_int_equal(sw_constraint_split(" node.role != manager ", &c, &err), 0);
    assert_false(c.equal);
    assert_int_equal(c.key_len, 9);
    assert_memory_equal(c.key, "node.role", 9);
    assert_int_equal(c.value_len, 7);
    assert_memory_equal(c.value, "manager", 7);
    assert_int_equal(sw_constraint_split("node.role = manager", &c, &err), SW_E_INVALID);
    assert_string_equal(err.msg, "constraint expected one operator from ==, !=");
    assert_int_equal(sw_constraint_split("no de==a", &c, &err), SW_E_INVALID);
    assert_string_equal(err.msg, "key 'no de' is invalid");
    assert_int_equal(sw_constraint_split("node.id==", &c, &err), SW_E_INVALID);
    assert_string_equal(err.msg, "value '' is invalid");
}

static void predefined_networks_are_found_by_name_and_id(void **state)
{
    (void)state;
    assert_string_equal(sw_predefined_find("none")->driver, "null");
    assert_string_equal(sw_predefined_find("770e0bf9ea52")->name, "host");
    assert_null(sw_predefined_find("770e0bf9ea5"));
    assert_null(sw_predefined_find("hosts"));
    assert_true(sw_predefined_drives("bridge"));
    assert_false(sw_predefined_drives("overlay"));
}

static void log_drivers_refuse_what_dockerd_refuses(void **state)
{
    static const struct {
        const char *driver, *key, *value, *why;
    } rows[] = {
        { "json-file", "max-size", "1m", NULL },
        { "local", "compress", "true", NULL },
        { "none", "x", "y", NULL },
        { "syslog", "cache-max-size", "1m", NULL },
        { "syslog", "syslog-address", "tcp+tls://[fd00::1]:6514", NULL },
        { "syslog", "syslog-address", "unixgram:///dev/log", NULL },
        { "syslog", "syslog-facility", "23", NULL },
        { "gelf", "gelf-address", "udp://logs:12201", NULL },
        { "fluentd", "fluentd-address", "logs", NULL },
        { "fluentd", "fluentd-retry-wait", "1.5s", NULL },
        { "awslogs", "x", "y", "logger: no log driver named 'awslogs' is registered" },
        { "json-file", "max-sice", "1m", "unknown log opt 'max-sice' for json-file log driver" },
        { "journald", "max-size", "1m", "unknown log opt 'max-size' for journald log driver" },
        { "gelf", "max-size", "1m", "unknown log opt \"max-size\" for gelf log driver" },
        { "gelf", "tag", "x", "gelf-address is a required parameter" },
        { "gelf", "gelf-address", "tls://a:1", "gelf: endpoint needs to be TCP or UDP" },
        { "gelf", "gelf-address", "udp://a",
          "gelf: please provide gelf-address as proto://host:port" },
        { "syslog", "syslog-address", "http://a", "unsupported scheme: 'http'" },
        { "syslog", "syslog-address", "udp://a:99999", "invalid syslog-address: udp://a:99999" },
        { "syslog", "syslog-facility", "24", "invalid syslog facility" },
        { "syslog", "syslog-format", "rfc1", "Invalid syslog format" },
        { "fluentd", "fluentd-address", "tcp://a/b",
          "invalid fluentd-address (tcp://a/b): should not contain a path element" },
        { "fluentd", "fluentd-async", "maybe",
          "strconv.ParseBool: parsing \"maybe\": invalid syntax" },
        { "fluentd", "fluentd-async-reconnect-interval", "1m",
          "invalid value for fluentd-async-reconnect-interval: value (\"1m\") must be between "
          "100ms and 10s" },
        { "syslog", "cache-disabled", "x", "invalid value for option cache-disabled: x" },
    };
    struct sw_err err;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        const struct sw_log_option o = { rows[i].key, rows[i].value };
        int r = sw_log_driver_check(rows[i].driver, &o, 1, &err);

        assert_int_equal(r, rows[i].why != NULL ? SW_E_INVALID : 0);
        if (r < 0)
            assert_string_equal(err.msg, rows[i].why);
    }
}

static void log_addresses_are_parsed_with_defaults(void **state)
{
    static const struct {
        const char *driver, *text, *scheme, *host, *port;
    } rows[] = {
        { "syslog", "udp://logs", "udp", "logs", "514" },
        { "syslog", "tcp://[fd00::1]:99", "tcp", "fd00::1", "99" },
        { "syslog", "unix:///run/log", "unix", "/run/log", "" },
        { "syslog", "", "", "", "" },
        { "fluentd", "", "tcp", "127.0.0.1", "24224" },
        { "fluentd", "logs:1", "tcp", "logs", "1" },
        { "journald", "", "unixgram", "/run/systemd/journal/socket", "" },
    };
    struct sw_log_address to;
    struct sw_err err;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        const struct sw_log_option o = { rows[i].driver[0] == 's' ? "syslog-address"
                                                                  : "fluentd-address",
                                         rows[i].text };

        assert_int_equal(sw_log_address(rows[i].driver, &o, 1, &to, &err), 0);
        assert_string_equal(to.scheme, rows[i].scheme);
        assert_string_equal(to.host, rows[i].host);
        assert_string_equal(to.port, rows[i].port);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_of_services_are_dns_labels),
        cmocka_unit_test(names_of_secrets_may_have_dots),
        cmocka_unit_test(image_names_must_be_valid_references),
        cmocka_unit_test(limits_are_enforced_at_their_bounds),
        cmocka_unit_test(a_constraint_is_key_operator_value),
        cmocka_unit_test(log_drivers_refuse_what_dockerd_refuses),
        cmocka_unit_test(log_addresses_are_parsed_with_defaults),
        cmocka_unit_test(predefined_networks_are_found_by_name_and_id),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

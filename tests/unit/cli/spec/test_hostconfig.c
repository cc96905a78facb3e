/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "cli/spec/hostconfig.h"
#include "cli/spec/parts.h"
#include "common/base/macro.h"

typedef int (*parser)(const char *s, json_t **out, struct sw_err *err);

struct row {
    parser parse;
    const char *in, *out;
};

static void options_are_parsed_into_api_objects(void **state)
{
    static const struct row rows[] = {
        { device_parse, "/dev/fuse",
          "{\"PathOnHost\":\"/dev/fuse\",\"PathInContainer\":\"/dev/"
          "fuse\",\"CgroupPermissions\":\"rwm\"}" },
        { device_parse, "/dev/a:rw",
          "{\"PathOnHost\":\"/dev/a\",\"PathInContainer\":\"/dev/"
          "a\",\"CgroupPermissions\":\"rw\"}" },
        { device_parse, "/dev/a:/dev/b:m",
          "{\"PathOnHost\":\"/dev/a\",\"PathInContainer\":\"/dev/"
          "b\",\"CgroupPermissions\":\"m\"}" },
        { device_parse, "/dev/a:/dev/b:rr", "error: bad mode specified: rr" },
        { device_parse, "a", "error: a is not an absolute path" },
        { gpus_parse, "all", "{\"Count\":-1,\"Capabilities\":[[\"gpu\"]]}" },
        { gpus_parse, "\"device=0,1\"",
          "{\"DeviceIDs\":[\"0\",\"1\"],\"Capabilities\":[[\"gpu\"]]}" },
        { gpus_parse, "driver=x,driver=y",
          "error: gpu request key 'driver' can be specified only once" },
        { rate_parse, "/dev/sda:1mb", "{\"Path\":\"/dev/sda\",\"Rate\":1048576}" },
        { iops_parse, "/dev/sda:7", "{\"Path\":\"/dev/sda\",\"Rate\":7}" },
        { iops_parse, "/dev/sda", "error: bad format: /dev/sda" },
        { weight_parse, "/dev/sda:1001", "error: invalid weight for device: /dev/sda:1001" },
        { restart_parse, "on-failure:3", "{\"Name\":\"on-failure\",\"MaximumRetryCount\":3}" },
        { restart_parse, "always", "{\"Name\":\"always\",\"MaximumRetryCount\":0}" },
        { endpoint_parse, "name=n,ip=10.0.0.9,mac-address=02:00:00:00:00:01,gw-priority=-1",
          "{\"Target\":\"n\",\"IPAMConfig\":{\"IPv4Address\":\"10.0.0.9\"},\"MacAddress\":\"02:00:"
          "00:00:00:01\",\"GwPriority\":-1}" },
        { endpoint_parse, "name=n,gw-priority=x",
          "error: invalid gw-priority (x): invalid syntax" },
        /* not valid for services */
        { network_parse, "name=n,ip=10.0.0.9", "error: invalid field key ip" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        json_auto_t *o = NULL;
        struct sw_err err;
        SW_CLEANUP(sw_free_ptr) char *got = NULL;

        got = rows[i].parse(rows[i].in, &o, &err) < 0 ? cli_printf("error: %s", err.msg)
                                                      : json_dumps(o, JSON_COMPACT);
        assert_string_equal(got, rows[i].out);
    }
}

static void volume_options_become_binds_or_anonymous_volumes(void **state)
{
    static const char *const rows[][2] = {
        { "/data", NULL },
        { "v1:/data:ro", "v1:/data:ro" },
        { "./x:/x", "/here/x:/x" },
        { "../x:/x:ro", "/x:/x:ro" },
        { ".:/x", "/here:/x" },
        { "a:/x", NULL }, /* taken for a drive letter; the daemon rejects it */
        { ":/x", "error: invalid spec: :/x: empty section between colons" },
        { "/a:/b:ro:x", "error: invalid spec: /a:/b:ro:x: too many colons" },
        { "", "error: invalid empty volume spec" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        SW_CLEANUP(sw_free_ptr) char *bind = NULL;
        struct sw_err err;

        if (bind_parse(rows[i][0], "/here", &bind, &err) < 0)
            bind = cli_printf("error: %s", err.msg);
        if (rows[i][1] == NULL)
            assert_null(bind);
        else
            assert_string_equal(bind, rows[i][1]);
    }
}

static void validators_reject_invalid_values(void **state)
{
    struct sw_err err;
    int64_t swap = 0;

    (void)state;
    assert_int_equal(device_rule_check("c 1:* rw", &err), 0);
    assert_int_equal(device_rule_check("c 1:3", &err), SW_E_INVALID);
    assert_int_equal(device_rule_check("x 1:3 r", &err), SW_E_INVALID);
    assert_int_equal(sysctl_check("net.ipv4.ip_forward=1", &err), 0);
    assert_int_equal(sysctl_check("vm.swappiness=1", &err), SW_E_INVALID);
    assert_int_equal(domain_check("a-b.example.com", &err), 0);
    assert_int_equal(domain_check(".", &err), 0);
    assert_int_equal(domain_check("-a.com", &err), SW_E_INVALID);
    assert_int_equal(domain_check("1.2", &err), SW_E_INVALID);
    assert_int_equal(swap_parse("-1", &swap, &err), 0);
    assert_int_equal(swap, -1);
    assert_int_equal(swap_parse("1k", &swap, &err), 0);
    assert_int_equal(swap, 1024);
    assert_true(mac_is_valid("02:00:00:00:00:ff"));
    assert_false(mac_is_valid("02:00:00:00:00"));
    assert_false(mac_is_valid("02:00-00:00:00:ff"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(options_are_parsed_into_api_objects),
        cmocka_unit_test(volume_options_become_binds_or_anonymous_volumes),
        cmocka_unit_test(validators_reject_invalid_values),
    };

    js_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}

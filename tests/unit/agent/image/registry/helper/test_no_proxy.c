/* SPDX-License-Identifier: Apache-2.0
 * NO_PROXY lists are matched as Go matches them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/image/registry/helper/no_proxy.h"

static void names_match_with_their_subdomains(void **state)
{
    (void)state;
    assert_true(no_proxy_matches("corp.test", "corp.test", "443"));
    assert_true(no_proxy_matches("a.example, CORP.test", "registry.corp.test", "443"));
    assert_false(no_proxy_matches("corp.test", "notcorp.test", "443"));
    assert_true(no_proxy_matches("*.corp.test", "registry.corp.test", "443"));
    assert_false(no_proxy_matches("*.corp.test,.corp.test", "corp.test", "443"));
    assert_true(no_proxy_matches("a.example,*", "corp.test", "443"));
    assert_false(no_proxy_matches(" ,:443,", "corp.test", "443"));
}

static void port_must_match_if_given(void **state)
{
    (void)state;
    assert_true(no_proxy_matches("corp.test:5000", "corp.test", "5000"));
    assert_false(no_proxy_matches("corp.test:5000", "corp.test", "443"));
    assert_true(no_proxy_matches("[fd00::1]:5000", "[fd00::1]", "5000"));
    assert_false(no_proxy_matches("10.0.0.1:5000", "10.0.0.1", "80"));
}

static void addresses_match_subnets_and_loopback_always(void **state)
{
    (void)state;
    assert_true(no_proxy_matches("10.0.0.0/8", "10.1.2.3", "80"));
    assert_true(no_proxy_matches("fd00::/8", "[fd00::1]", "80"));
    assert_true(no_proxy_matches("fd00::1", "[fd00:0::1]", "80"));
    assert_false(no_proxy_matches("10.0.0.0/8,.2.3", "11.1.2.3", "80"));
    assert_true(no_proxy_matches("", "localhost", "80"));
    assert_true(no_proxy_matches("", "127.9.9.9", "80"));
    assert_true(no_proxy_matches("", "[::1]", "80"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_match_with_their_subdomains),
        cmocka_unit_test(port_must_match_if_given),
        cmocka_unit_test(addresses_match_subnets_and_loopback_always),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

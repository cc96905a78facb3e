/* SPDX-License-Identifier: Apache-2.0
 * Tests the parser of WWW-Authenticate challenges. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/image/registry/helper/challenge.h"

static void bearer_challenge_yields_realm_service_and_scope(void **state)
{
    struct challenge c = { .basic = false };

    (void)state;
    challenge_add(&c, "Bearer realm=\"https://auth.example/token\",service=\"registry.example\","
                      "scope=\"repository:a/b:pull,push\"");
    assert_true(c.bearer);
    assert_false(c.basic);
    assert_string_equal(c.realm, "https://auth.example/token");
    assert_string_equal(c.service, "registry.example");
    assert_string_equal(c.scope, "repository:a/b:pull,push");
}

static void schemes_can_be_in_one_header_or_several(void **state)
{
    struct challenge one = { .basic = false };
    struct challenge two = { .basic = false };

    (void)state;
    challenge_add(&one, "Basic realm=\"x\", bearer Realm=\"https://a\\\"b\" , service=s");
    assert_true(one.basic && one.bearer);
    assert_string_equal(one.realm, "https://a\"b");
    assert_string_equal(one.service, "s");
    challenge_add(&two, "Bearer realm=\"https://a\"");
    challenge_add(&two, "Basic realm=\"other\"");
    assert_true(two.basic && two.bearer);
    assert_string_equal(two.realm, "https://a");
}

static void malformed_parameters_are_ignored(void **state)
{
    static const char *const bad[] = { "",    "=",         "\"", "Bearer realm=\"https://a",
                                       ",,,", "Digest x=1" };
    char *longer = malloc(5000);

    (void)state;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct challenge c = { .basic = false };

        challenge_add(&c, bad[i]);
        assert_string_equal(c.realm, "");
        assert_false(c.basic);
    }
    assert_non_null(longer);
    memset(longer, 'a', 5000);
    memcpy(longer, "Bearer realm=\"", 14);
    strcpy(longer + 4990, "\"");
    struct challenge c = { .basic = false };
    challenge_add(&c, longer);
    assert_true(c.bearer);
    assert_string_equal(c.realm, "");
    free(longer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bearer_challenge_yields_realm_service_and_scope),
        cmocka_unit_test(schemes_can_be_in_one_header_or_several),
        cmocka_unit_test(malformed_parameters_are_ignored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/api/tls/expiry.h"
#include "agent/base/problem/problem.h"

#define DAYS(n) ((n)*INT64_C(86400))

static bool is_problem(int64_t lifetime_s, int64_t left_s)
{
    const int64_t now_s = DAYS(20000);
    const struct tls_validity files[TLS_CERT_FILES] = {
        [TLS_FILE_CA] = { now_s + left_s - lifetime_s, now_s + left_s },
    };

    tls_expiry_check(files, now_s);
    return problem_is_set("api-certificate", 0);
}

static void problem_needs_less_than_30_days_and_a_tenth_of_the_lifetime(void **state)
{
    (void)state;
    assert_false(is_problem(DAYS(3650), DAYS(31)));
    assert_true(is_problem(DAYS(3650), DAYS(29)));
    assert_false(is_problem(DAYS(90), DAYS(10)));
    assert_true(is_problem(DAYS(90), DAYS(8)));
    assert_true(is_problem(DAYS(1), -1));
    problem_reset();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(problem_needs_less_than_30_days_and_a_tenth_of_the_lifetime),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

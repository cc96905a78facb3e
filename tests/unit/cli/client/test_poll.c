/* SPDX-License-Identifier: Apache-2.0
 * poll_until() with scripted checks. Each pause takes a second. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "cli/client/poll.h"
#include "common/base/time.h"

int __wrap_usleep(unsigned us);
int64_t __wrap_sw_mono_ns(void);

static int64_t now_ns = SW_NS_PER_S;

int __wrap_usleep(unsigned us)
{
    (void)us;
    now_ns += SW_NS_PER_S;
    return 0;
}

int64_t __wrap_sw_mono_ns(void)
{
    return now_ns;
}

/* The next value is the error of a request, or the result. */
static int check(void *arg, struct sw_err *err)
{
    int r = mock_type(int);

    (void)arg;
    if (r >= 0)
        return r;
    (void)sw_err_set(err, r, "request failed\nadvice");
    return poll_request_failed(err);
}

static int run(int64_t timeout_s, struct sw_err *err)
{
    return poll_until(
        &(struct poll_options){ .check = check,
                                .deadline_ns = poll_deadline(timeout_s * SW_NS_PER_S) },
        err);
}

static void each_answer_starts_the_outage_limit_again(void **state)
{
    struct sw_err err;

    (void)state;
    will_return_count(check, SW_E_UNAVAILABLE, 119);
    will_return(check, POLL_PENDING);
    will_return_count(check, SW_E_INTERNAL, 60);
    will_return_count(check, SW_E_PROTOCOL, 59);
    will_return(check, 0);
    assert_int_equal(run(0, &err), 0);
}

static void long_outage_leaves_the_outcome_unknown(void **state)
{
    struct sw_err err;

    (void)state;
    will_return_count(check, SW_E_INTERNAL, 121);
    assert_int_equal(run(0, &err), SW_E_UNAVAILABLE);
    assert_string_equal(err.msg, "the outcome is unknown: no answer for 120s: request failed");
}

static void deadline_is_a_timeout_only_after_an_answer(void **state)
{
    struct sw_err err;

    (void)state;
    will_return(check, SW_E_UNAVAILABLE);
    will_return_count(check, POLL_PENDING, 2);
    assert_int_equal(run(2, &err), SW_E_DEADLINE);
    assert_string_equal(err.msg, "timed out");
    will_return_count(check, POLL_PENDING, 2);
    will_return(check, SW_E_UNAVAILABLE);
    assert_int_equal(run(2, &err), SW_E_UNAVAILABLE);
}

static void refusal_is_not_retried(void **state)
{
    struct sw_err err;

    (void)state;
    will_return(check, SW_E_NOT_FOUND);
    assert_int_equal(run(0, &err), SW_E_NOT_FOUND);
    will_return(check, SW_E_FORBIDDEN);
    assert_int_equal(run(0, &err), SW_E_FORBIDDEN);
}

static void largest_timeout_does_not_overflow(void **state)
{
    (void)state;
    assert_true(poll_deadline(INT64_MAX) == INT64_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_answer_starts_the_outage_limit_again),
        cmocka_unit_test(long_outage_leaves_the_outcome_unknown),
        cmocka_unit_test(deadline_is_a_timeout_only_after_an_answer),
        cmocka_unit_test(refusal_is_not_retried),
        cmocka_unit_test(largest_timeout_does_not_overflow),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 * The history of the last hour: exact states in bounded memory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "manager/status/visualizer/past.h"

#define START 1700000000123ll

/* Changes @things objects every @every_ms for @ms. Each version has 300 bytes and holds its start
 * time. */
static void churn(struct past *p, int things, int64_t every_ms, int64_t ms)
{
    past_init(p, START);
    for (int64_t t = START; t < START + ms; t += every_ms) {
        json_t *version = json_sprintf("%-300lld", (long long)t);

        for (int i = 0; i < things; i++)
            past_keep(p, "things", version, t, t + every_ms);
        assert_true(p->bytes <= PAST_BYTES_MAX);
        json_decref(version);
    }
}

/* Checks the state at @at_ms. Return: how long before @at_ms the recorded moment is. */
static int64_t check(const struct past *p, int64_t at_ms, size_t things, int64_t every_ms)
{
    json_t *state = json_pack("{s:[]}", "things");
    const json_t *list = json_object_get(state, "things");
    int64_t moment = past_moment(p, at_ms);

    past_fill(p, moment, state);
    assert_int_equal(json_array_size(list), things);
    assert_in_range(moment - strtoll(json_string_value(json_array_get(list, 0)), NULL, 10), 0,
                    every_ms - 1);
    json_decref(state);
    return at_ms - moment;
}

static void quiet_hour_has_one_second_resolution(void **state)
{
    struct past p;

    (void)state;
    churn(&p, 1, 2500, PAST_MS);
    for (int64_t t = START + 1000; t < START + PAST_MS; t += 7777)
        assert_in_range(check(&p, t, 1, 2500), 0, 999);
    past_expire(&p, START + PAST_MS + PAST_MS + 1000);
    assert_int_equal(p.bytes, 0);
}

static void busy_hour_loses_resolution_but_not_length(void **state)
{
    struct past p;

    (void)state;
    churn(&p, 20, 1700, PAST_MS);
    assert_int_equal(p.begin_ms, START);
    for (int64_t t = START; t < START + PAST_MS; t += 7777)
        assert_true(llabs(check(&p, t, 20, 1700)) < 32000);
    past_fini(&p);
}

static void overloaded_history_is_shortened_but_stays_correct(void **state)
{
    struct past p;

    (void)state;
    churn(&p, 500, 60000, PAST_MS);
    assert_true(p.begin_ms > START);
    for (int64_t t = START; t < START + PAST_MS; t += 200000)
        (void)check(&p, t, 500, 60000);
    past_fini(&p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(quiet_hour_has_one_second_resolution),
        cmocka_unit_test(busy_hour_loses_resolution_but_not_length),
        cmocka_unit_test(overloaded_history_is_shortened_but_stays_correct),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

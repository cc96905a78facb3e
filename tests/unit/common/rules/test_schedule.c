/* SPDX-License-Identifier: Apache-2.0
 * Schedules and the labels of scheduled jobs. test_calendar.py covers the zones of the database. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/calendar/tzif.h"
#include "common/rules/service/cron.h"
#include "tests/unit/common/rules/first_mistake.h"

#define BERLIN "CET-1CEST,M3.5.0,M10.5.0/3"

static int64_t seconds_of(const char *text)
{
    int64_t ns;

    assert_true(sw_rfc3339_parse(text, &ns));
    return ns / SW_NS_PER_S;
}

/* @times: a start, then the firings that follow it; ends with NULL. */
static void check_firings(const char *text, const char *rule, const char *const *times)
{
    struct sw_zone zone = { 0 };
    struct sw_schedule s;
    struct sw_err err;

    assert_int_equal(sw_schedule_parse(text, &s, &err), 0);
    assert_true(sw_zone_rule_parse(rule, &zone.rule));
    for (; times[1] != NULL; times++)
        assert_int_equal(sw_schedule_next(&s, &zone, seconds_of(times[0])), seconds_of(times[1]));
}

#define FIRINGS(text, rule, ...) check_firings(text, rule, (const char *[]){ __VA_ARGS__, NULL })

static void names_ranges_and_words_are_understood(void **state)
{
    (void)state;
    FIRINGS("0 9 * JAN sat-sun", "UTC0", "2027-01-29T09:00:00Z", "2027-01-30T09:00:00Z",
            "2027-01-31T09:00:00Z", "2028-01-01T09:00:00Z");
    FIRINGS(" */20\t5 0 * * * ", "UTC0", "2027-01-01T00:05:20Z", "2027-01-01T00:05:40Z",
            "2027-01-02T00:05:00Z");
    FIRINGS("@weekly", "UTC0", "2027-01-01T00:00:00Z", "2027-01-03T00:00:00Z");
    FIRINGS("0 0 29 2 *", "UTC0", "2096-02-29T00:00:00Z", "2104-02-29T00:00:00Z");
}

static void either_day_field_matches_unless_one_begins_with_a_star(void **state)
{
    (void)state;
    FIRINGS("0 0 13 * fri", "UTC0", "2027-01-08T00:00:00Z", "2027-01-13T00:00:00Z",
            "2027-01-15T00:00:00Z");
    FIRINGS("0 0 */2 * fri", "UTC0", "2027-01-01T00:00:00Z", "2027-01-15T00:00:00Z");
}

static void skipped_local_times_fire_once_at_the_transition(void **state)
{
    (void)state;
    FIRINGS("15,45 2 * * *", BERLIN, "2027-03-27T02:45:00+01:00", "2027-03-28T03:00:00+02:00",
            "2027-03-29T02:15:00+02:00");
}

static void repeated_local_time_fires_in_its_first_pass(void **state)
{
    (void)state;
    FIRINGS("30 2 * * *", BERLIN, "2027-10-30T02:30:00+02:00", "2027-10-31T02:30:00+02:00",
            "2027-11-01T02:30:00+01:00");
    FIRINGS("30 2 * * *", BERLIN, "2027-10-31T02:10:00+01:00", "2027-11-01T02:30:00+01:00");
}

static void hourly_schedule_keeps_its_interval_at_both_transitions(void **state)
{
    (void)state;
    FIRINGS("30 * * * *", BERLIN, "2027-03-28T01:30:00+01:00", "2027-03-28T03:30:00+02:00");
    FIRINGS("30 * * * *", BERLIN, "2027-10-31T02:30:00+02:00", "2027-10-31T02:30:00+01:00");
}

static void rules_with_day_numbers_count_the_leap_day_as_posix_says(void **state)
{
    (void)state;
    FIRINGS("0 12 * * *", "AAA0BBB,J60,J300", "2028-02-28T12:00:00Z", "2028-02-29T12:00:00Z",
            "2028-03-01T11:00:00Z");
    FIRINGS("0 12 * * *", "AAA0BBB,59,300", "2028-02-28T12:00:00Z", "2028-02-29T11:00:00Z");
    FIRINGS("30 0 * * *", "EST5EDT,0/0,J365/25", "2027-12-31T00:30:00-04:00",
            "2028-01-01T00:30:00-04:00");
}

static void wrong_labels_are_reported_by_key(void **state)
{
    static const struct {
        const char *key, *value, *message;
    } cases[] = {
        { SW_CRON, "* * * *", "must be \"[SECOND] MINUTE" },
        { SW_CRON, "* * * * * * *", "must be \"[SECOND] MINUTE" },
        { SW_CRON, "@reboot", "not \"@reboot\"" },
        { SW_CRON, "60 * * * *", "invalid minute \"60\"" },
        { SW_CRON, "*/0 * * * *", "invalid minute" },
        { SW_CRON, "*/90 * * * *", "invalid minute" },
        { SW_CRON, "1, * * * *", "invalid minute" },
        { SW_CRON, "0 22-2 * * *", "invalid hour \"22-2\"" },
        { SW_CRON, "0 0 0 * *", "invalid day of the month" },
        { SW_CRON, "0 0 * * monday", "invalid day of the week" },
        { SW_CRON, "0 0 30,31 feb *", "never fires" },
        { SW_CRON_TIMEZONE, "../../etc/passwd", "must be a time zone" },
        { SW_CRON_TIMEZONE, "Europe/../../x", "must be a time zone" },
        { SW_CRON_TIMEZONE, "localtime", "must be a time zone" },
        { SW_CRON_TIMEZONE, "CET-1CEST,M3.5.0", "must be a time zone" },
        { SW_CRON, "@daily ", "write \"@daily\"" },
        { SW_CRON_TIMEZONE, "utc", "write \"UTC\"" },
        { SW_CRON_TIMEZONE, "america/new_york", "write \"America/New_York\"" },
        { SW_CRON_OVERLAP, "forbid", "skip, wait, replace or allow" },
        { SW_CRON_DEADLINE, "10ms", "at least 1s" },
        { SW_CRON, "@every 5m", "write a step" },
        { SW_CRON, "CRON_TZ=UTC", "must be \"[SECOND] MINUTE" },
        { SW_CRON, "CRON_TZ= @daily", "must be a time zone" },
        { SW_CRON, "CRON_TZ=../x @daily", "must be a time zone" },
        { SW_CRON_TIMEOUT, "10ms", "at least 1s" },
        { SW_CRON_HISTORY, "0", "from 1 to 100" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        const struct sw_label v[] = { { cases[i].key, cases[i].value }, { SW_CRON, "@daily" } };
        struct sw_labels l = sw_labels_of_array("job", SW_SERVICE_GLOBAL_JOB, v, 2);
        struct sw_label_err e;

        assert_int_equal(first_mistake(&l, &e), SW_E_INVALID);
        assert_string_equal(e.key, cases[i].key);
        if (strstr(e.err.msg, cases[i].message) == NULL)
            fail_msg("%s: %s", cases[i].value, e.err.msg);
    }
}

static void schedule_needs_a_job_and_the_other_labels_need_a_schedule(void **state)
{
    const struct sw_label v[] = { { SW_CRON_OVERLAP, "wait" }, { SW_CRON, "@daily" } };
    struct sw_labels service = sw_labels_of_array("web", SW_SERVICE_REPLICATED, v, 2);
    struct sw_labels job = sw_labels_of_array("job", SW_SERVICE_REPLICATED_JOB, v, 1);
    struct sw_label_err e;

    (void)state;
    assert_int_equal(first_mistake(&service, &e), SW_E_INVALID);
    assert_int_equal(first_mistake(&job, &e), SW_E_INVALID);
    job.n = 2;
    assert_int_equal(first_mistake(&job, &e), 0);
}

static void truncated_zone_file_is_refused(void **state)
{
    /* twice a header with one type and four characters, that type, and "UTC" */
    static const uint8_t block[54] = {
        'T', 'Z', 'i', 'f', '2', [39] = 1, [43] = 4, [50] = 'U', 'T', 'C'
    };
    static const char footer[] = "\nUTC0\n";
    static struct sw_tzif zone;
    uint8_t file[2 * sizeof(block) + sizeof(footer) - 1];
    struct sw_err err;

    (void)state;
    memcpy(file, block, sizeof(block));
    memcpy(file + sizeof(block), block, sizeof(block));
    memcpy(file + 2 * sizeof(block), footer, sizeof(footer) - 1);
    for (size_t len = 0; len < sizeof(file); len++)
        assert_int_equal(sw_tzif_decode(file, len, 0, &zone, &err), SW_E_INVALID);
    assert_int_equal(sw_tzif_decode(file, sizeof(file), 0, &zone, &err), 0);
    assert_string_equal(zone.rule, "UTC0");
}

static void schedule_may_have_a_zone_and_question_marks(void **state)
{
    const struct sw_label v[] = { { SW_CRON, "CRON_TZ=Asia/Tokyo  0 3 ? * mon" },
                                  { SW_CRON_TIMEZONE, "UTC" } };
    struct sw_labels job = sw_labels_of_array("job", SW_SERVICE_REPLICATED_JOB, v, 1);
    struct sw_label_err e;
    struct sw_cron c;

    (void)state;
    assert_int_equal(sw_cron_parse(&job, &c, &e), 0);
    assert_string_equal(c.zone_name, "Asia/Tokyo");
    assert_int_equal(c.schedule.days, 0xfffffffe);
    assert_false(c.schedule.either_day);
    job.n = 2;
    assert_int_equal(sw_cron_parse(&job, &c, &e), SW_E_INVALID);
    assert_string_equal(e.key, SW_CRON_TIMEZONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_ranges_and_words_are_understood),
        cmocka_unit_test(either_day_field_matches_unless_one_begins_with_a_star),
        cmocka_unit_test(skipped_local_times_fire_once_at_the_transition),
        cmocka_unit_test(repeated_local_time_fires_in_its_first_pass),
        cmocka_unit_test(hourly_schedule_keeps_its_interval_at_both_transitions),
        cmocka_unit_test(rules_with_day_numbers_count_the_leap_day_as_posix_says),
        cmocka_unit_test(wrong_labels_are_reported_by_key),
        cmocka_unit_test(schedule_needs_a_job_and_the_other_labels_need_a_schedule),
        cmocka_unit_test(truncated_zone_file_is_refused),
        cmocka_unit_test(schedule_may_have_a_zone_and_question_marks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

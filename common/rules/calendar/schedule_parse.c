/* SPDX-License-Identifier: Apache-2.0
 * schedule_parse.c - the syntax of a schedule. Source: crontab(5). */
#include <assert.h>
#include <string.h>
#include <strings.h>

#include "common/base/bytes.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/rules/calendar/date.h"
#include "common/rules/calendar/schedule.h"

#define BLANKS    " \t"
#define NAME_LEN  3
#define LEAP_YEAR 2000
#define SUNDAY    7 /* besides 0 */

enum { SECOND, MINUTE, HOUR, DAY, MONTH, WEEKDAY, FIELDS };

static const struct field {
    const char *name;
    int min, max;
    const char *names; /* of the values from @min on, NAME_LEN letters each */
} fields[FIELDS] = {
    [SECOND] = { "second", 0, 59, "" },
    [MINUTE] = { "minute", 0, 59, "" },
    [HOUR] = { "hour", 0, 23, "" },
    [DAY] = { "day of the month", 1, 31, "" },
    [MONTH] = { "month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec" },
    [WEEKDAY] = { "day of the week", 0, SUNDAY, "sunmontuewedthufrisat" },
};

static const struct {
    const char *word, *meaning;
} words[] = {
    { "@hourly", "0 * * * *" },   { "@daily", "0 0 * * *" },   { "@midnight", "0 0 * * *" },
    { "@weekly", "0 0 * * 0" },   { "@monthly", "0 0 1 * *" }, { "@yearly", "0 0 1 1 *" },
    { "@annually", "0 0 1 1 *" },
};

static bool take(const char **s, char c)
{
    if (**s != c)
        return false;
    (*s)++;
    return true;
}

static bool take_number(const char **s, int min, int max, int *out)
{
    int64_t n;

    if (**s < '0' || **s > '9' || sw_int_scan(s, 10, &n) < 0 || n < min || n > max)
        return false;
    *out = (int)n;
    return true;
}

static bool take_value(const char **s, const struct field *f, int *out)
{
    *out = f->min;
    for (const char *name = f->names; *name != '\0'; name += NAME_LEN, (*out)++) {
        if (strncasecmp(*s, name, NAME_LEN) == 0) {
            *s += NAME_LEN;
            return true;
        }
    }
    return take_number(s, f->min, f->max, out);
}

/* "*", "A" or "A-B", optionally followed by "/STEP". "A/STEP" goes on to the field's end.
 * "?" is the same as "*", as in Kubernetes. */
static bool take_range(const char **s, const struct field *f, uint64_t *set)
{
    int first = f->min;
    int last = f->max;
    int step = 1;

    if (!take(s, '*') && !take(s, '?')) {
        if (!take_value(s, f, &first))
            return false;
        if (**s != '/')
            last = first;
        if (take(s, '-') && !take_value(s, f, &last))
            return false;
    }
    if (f == &fields[WEEKDAY] && last == 0 && first > 0)
        last = SUNDAY; /* "fri-sun" */
    if (first > last || (take(s, '/') && !take_number(s, 1, f->max + 1 - f->min, &step)))
        return false;
    assert(first >= 0 && last < 64);
    for (int value = first; value <= last; value += step)
        *set |= UINT64_C(1) << value;
    return true;
}

static int parse_field(const char *text, const struct field *f, uint64_t *set, struct sw_err *err)
{
    size_t len = strcspn(text, BLANKS);
    const char *s = text;
    bool ok;

    *set = 0;
    do
        ok = take_range(&s, f, set);
    while (ok && take(&s, ','));
    if (!ok || s != text + len)
        return sw_err_set(err, SW_E_INVALID,
                          "invalid %s \"%.*s\": expected *, a value from %d to %d, a range A-B, a "
                          "step such as */2, or a list of these",
                          f->name, (int)SW_MIN(len, 64), text, f->min, f->max);
    return 0;
}

static bool has_a_date(const struct sw_schedule *s)
{
    for (int month = 1; month <= 12; month++) {
        uint64_t days = (UINT64_C(2) << sw_month_days(LEAP_YEAR, month)) - 1;

        if ((s->months >> month & 1) != 0 && (s->days & days) != 0)
            return true;
    }
    return s->either_day;
}

/* Return: the number of fields in @text, of which the first FIELDS are in @at. */
static size_t split(const char *text, const char *at[FIELDS])
{
    size_t n = 0;

    for (text += strspn(text, BLANKS); *text != '\0'; text += strspn(text, BLANKS)) {
        if (n < FIELDS)
            at[n] = text;
        n++;
        text += strcspn(text, BLANKS);
    }
    return n;
}

int sw_schedule_parse(const char *text, struct sw_schedule *out, struct sw_err *err)
{
    const char *given[1 + FIELDS] = { "0" }; /* the default second, then the text's fields */
    const char *const *at;
    uint64_t sets[FIELDS];
    struct sw_schedule s;
    size_t n;

    for (size_t i = 0; i < SW_ARRAY_LEN(words); i++) {
        if (strcmp(text, words[i].word) == 0)
            text = words[i].meaning;
        else if (sw_strcasestr(text, words[i].word) != NULL)
            return sw_err_set(err, SW_E_INVALID, "write \"%s\", not \"%.64s\"", words[i].word,
                              text);
    }
    if (strncmp(text, "@every", strlen("@every")) == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "@every is not supported: write a step, such as \"*/5 * * * *\" for "
                          "every five minutes");
    n = split(text, given + 1);
    if (n != FIELDS && n != FIELDS - 1)
        return sw_err_set(err, SW_E_INVALID,
                          "must be \"[SECOND] MINUTE HOUR DAY MONTH WEEKDAY\", @hourly, @daily, "
                          "@weekly, @monthly or @yearly, not \"%.64s\"",
                          text);
    at = n == FIELDS ? given + 1 : given;
    for (size_t i = 0; i < FIELDS; i++) {
        if (parse_field(at[i], &fields[i], &sets[i], err) < 0)
            return err->code;
    }
    s = (struct sw_schedule){
        .seconds = sets[SECOND],
        .minutes = sets[MINUTE],
        .hours = sets[HOUR],
        .days = sets[DAY],
        .months = sets[MONTH],
        .weekdays = sets[WEEKDAY] | sets[WEEKDAY] >> SUNDAY,
        .either_day = strspn(at[DAY], "*?") == 0 && strspn(at[WEEKDAY], "*?") == 0,
    };
    if (!has_a_date(&s))
        return sw_err_set(err, SW_E_INVALID, "\"%.64s\" never fires: no such date exists", text);
    *out = s;
    return 0;
}

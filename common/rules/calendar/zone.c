/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/calendar/zone.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/rules/calendar/date.h"

#define LETTERS          "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
#define OFFSET_HOURS_MAX 24
#define TIME_HOURS_MAX   167 /* RFC 8536, section 3.3.1 */
#define MARCH_FIRST      60  /* as a Julian day */

/* ---- POSIX TZ strings ------------------------------------------------------------------------ */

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

/* "CET" or "<+0530>" */
static bool take_abbreviation(const char **s)
{
    bool quoted = take(s, '<');
    size_t n = strspn(*s, quoted ? LETTERS "0123456789+-" : LETTERS);

    *s += n;
    return n >= 3 && (!quoted || take(s, '>'));
}

/* "[+-]hh[:mm[:ss]]" */
static bool take_time(const char **s, int hours_max, int32_t *out_s)
{
    int sign = !take(s, '+') && take(s, '-') ? -1 : 1;
    int hours;
    int minutes = 0;
    int seconds = 0;

    if (!take_number(s, 0, hours_max, &hours) ||
        (take(s, ':') && !take_number(s, 0, 59, &minutes)) ||
        (take(s, ':') && !take_number(s, 0, 59, &seconds)))
        return false;
    *out_s = sign * (hours * SW_S_PER_HOUR + minutes * 60 + seconds);
    return true;
}

/* POSIX counts offsets to the west. */
static bool take_offset(const char **s, int32_t *east_s)
{
    int32_t west_s;

    if (!take_time(s, OFFSET_HOURS_MAX, &west_s))
        return false;
    *east_s = -west_s;
    return true;
}

static bool take_date(const char **s, struct sw_zone_change *c)
{
    if (take(s, 'M')) {
        c->kind = SW_ZONE_WEEKDAY;
        return take_number(s, 1, 12, &c->month) && take(s, '.') && take_number(s, 1, 5, &c->week) &&
               take(s, '.') && take_number(s, 0, 6, &c->day);
    }
    c->kind = take(s, 'J') ? SW_ZONE_JULIAN : SW_ZONE_ORDINAL;
    return take_number(s, c->kind == SW_ZONE_JULIAN, 365, &c->day);
}

/* ",date[/time]" */
static bool take_change(const char **s, struct sw_zone_change *c)
{
    c->time_s = 2 * SW_S_PER_HOUR;
    return take(s, ',') && take_date(s, c) &&
           (!take(s, '/') || take_time(s, TIME_HOURS_MAX, &c->time_s));
}

bool sw_zone_rule_parse(const char *text, struct sw_zone_rule *out)
{
    struct sw_zone_rule r = { 0 };

    if (!take_abbreviation(&text) || !take_offset(&text, &r.standard_s))
        return false;
    r.has_dst = *text != '\0';
    r.dst_s = r.standard_s + SW_S_PER_HOUR;
    if (r.has_dst &&
        (!take_abbreviation(&text) || (*text != ',' && !take_offset(&text, &r.dst_s)) ||
         !take_change(&text, &r.start) || !take_change(&text, &r.end) || *text != '\0'))
        return false;
    *out = r;
    return true;
}

/* ---- periods --------------------------------------------------------------------------------- */

static int64_t day_of_change(const struct sw_zone_change *c, int64_t year)
{
    int64_t first = sw_day_of_date((struct sw_date){ year, SW_MAX(c->month, 1), 1 });
    int day;

    if (c->kind == SW_ZONE_ORDINAL)
        return first + c->day;
    if (c->kind == SW_ZONE_JULIAN)
        return first + c->day - 1 + (c->day >= MARCH_FIRST && sw_month_days(year, 2) == 29);
    day = (c->day - sw_weekday(first) + 7) % 7 + 7 * (c->week - 1);
    return first + (day < sw_month_days(year, c->month) ? day : day - 7);
}

/* Narrows @p, which contains @time_s, by a transition to @offset_s at @at_s. */
static void narrow(struct sw_zone_period *p, int64_t time_s, int64_t at_s, int32_t offset_s)
{
    if (at_s > time_s) {
        p->end_s = SW_MIN(p->end_s, at_s);
    } else if (at_s >= p->start_s) {
        p->start_s = at_s;
        p->offset_s = offset_s;
    }
}

static struct sw_zone_period rule_period_at(const struct sw_zone_rule *r, int64_t time_s)
{
    struct sw_zone_period p = { INT64_MIN, INT64_MAX, r->standard_s };
    int64_t this_year = sw_date_of_day(sw_day_of_time(time_s)).year;

    /* A change can lie up to a week outside its year. If one year's end coincides with the next
     * year's start, the start comes last, which makes daylight saving time permanent. */
    for (int64_t year = this_year - 2; r->has_dst && year <= this_year + 2; year++) {
        int64_t start_s = day_of_change(&r->start, year) * SW_S_PER_DAY + r->start.time_s;
        int64_t end_s = day_of_change(&r->end, year) * SW_S_PER_DAY + r->end.time_s;

        narrow(&p, time_s, start_s - r->standard_s, r->dst_s);
        narrow(&p, time_s, end_s - r->dst_s, r->standard_s);
    }
    return p;
}

struct sw_zone_period sw_zone_period_at(const struct sw_zone *zone, int64_t time_s)
{
    int64_t start_s = INT64_MIN;
    struct sw_zone_period p;

    for (size_t i = 0; i < zone->n; i++) {
        if (zone->transitions_s[i] > time_s)
            return (struct sw_zone_period){ start_s, zone->transitions_s[i], zone->offsets_s[i] };
        start_s = zone->transitions_s[i];
    }
    p = rule_period_at(&zone->rule, time_s);
    p.start_s = SW_MAX(p.start_s, start_s);
    return p;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/time.h"

#include <ctype.h>
#include <stdckdint.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "common/base/parse.h"

static int64_t read_clock(clockid_t id)
{
    struct timespec ts;

    (void)clock_gettime(id, &ts); /* cannot fail for these clocks */
    return (int64_t)ts.tv_sec * SW_NS_PER_S + ts.tv_nsec;
}

int64_t sw_now_ns(void)
{
    return read_clock(CLOCK_REALTIME);
}

int64_t sw_mono_ns(void)
{
    return read_clock(CLOCK_MONOTONIC);
}

/* "123000000" -> ".123", 0 -> "" */
static void fraction(int64_t frac, char out[12])
{
    int n;

    out[0] = '\0';
    if (frac == 0)
        return;
    n = snprintf(out, 12, ".%09lld", (long long)frac);
    while (n > 0 && out[n - 1] == '0')
        out[--n] = '\0';
}

void sw_rfc3339(int64_t ns, char out[SW_RFC3339_MAX])
{
    int64_t frac = ns % SW_NS_PER_S;
    time_t sec = (time_t)(ns / SW_NS_PER_S);
    char text[12];
    struct tm tm;
    size_t len;

    if (ns == 0) {
        memcpy(out, "0001-01-01T00:00:00Z", sizeof("0001-01-01T00:00:00Z"));
        return;
    }
    if (frac < 0) {
        frac += SW_NS_PER_S;
        sec--;
    }
    (void)gmtime_r(&sec, &tm);
    fraction(frac, text);
    len = strftime(out, SW_RFC3339_MAX, "%Y-%m-%dT%H:%M:%S", &tm);
    (void)snprintf(out + len, SW_RFC3339_MAX - len, "%sZ", text);
}

void sw_rfc3339_fixed(int64_t ns, char out[SW_RFC3339_MAX])
{
    const size_t whole = strlen("2026-11-24T17:04:44");

    sw_rfc3339(ns, out);
    (void)snprintf(out + whole, SW_RFC3339_MAX - whole, ".%09dZ",
                   (int)((ns % SW_NS_PER_S + SW_NS_PER_S) % SW_NS_PER_S));
}

/* Exactly @digits digits with a value from @min to @max, advancing *@s. */
static bool number(const char **s, int digits, int min, int max, int *out)
{
    for (*out = 0; digits > 0 && isdigit((unsigned char)**s); digits--)
        *out = *out * 10 + (*(*s)++ - '0');
    return digits == 0 && *out >= min && *out <= max;
}

static bool expect(const char **s, char c)
{
    if (**s != c)
        return false;
    (*s)++;
    return true;
}

/* An optional ".123", as nanoseconds. */
static bool parse_fraction(const char **s, int64_t *frac)
{
    int64_t scale = SW_NS_PER_S / 10;

    *frac = 0;
    if (**s != '.')
        return true;
    if (!isdigit((unsigned char)(*s)[1]))
        return false;
    for ((*s)++; isdigit((unsigned char)**s); (*s)++, scale /= 10)
        *frac += (**s - '0') * scale;
    return true;
}

/* strptime() accepts February 30, and timegm() would turn it into a day of March. */
static bool day_exists(const struct tm *tm)
{
    struct tm day = { .tm_year = tm->tm_year, .tm_mon = tm->tm_mon, .tm_mday = tm->tm_mday };

    (void)timegm(&day);
    return day.tm_mday == tm->tm_mday;
}

/* Seconds east of Greenwich. */
static bool parse_zone(const char **s, int *off)
{
    const int sign = **s == '-' ? -1 : 1;
    int h = 0, m = 0;

    if (!expect(s, 'Z') && !expect(s, 'z') &&
        !((expect(s, '+') || expect(s, '-')) && number(s, 2, 0, 23, &h) && expect(s, ':') &&
          number(s, 2, 0, 59, &m)))
        return false;
    *off = sign * (h * 60 + m) * 60;
    return true;
}

bool sw_rfc3339_parse(const char *s, int64_t *ns)
{
    struct tm tm = { 0 };
    int64_t frac;
    int year, month;
    int off;

    if (!number(&s, 4, 0, 9999, &year) || !expect(&s, '-') || !number(&s, 2, 1, 12, &month) ||
        !expect(&s, '-') || !number(&s, 2, 1, 31, &tm.tm_mday) ||
        !(expect(&s, 'T') || expect(&s, 't')))
        return false;
    if (!number(&s, 2, 0, 23, &tm.tm_hour) || !expect(&s, ':') ||
        !number(&s, 2, 0, 59, &tm.tm_min) || !expect(&s, ':') ||
        !number(&s, 2, 0, 60, &tm.tm_sec)) /* 60: a leap second */
        return false;
    tm.tm_year = year - 1900;
    tm.tm_mon = month - 1;
    if (!day_exists(&tm) || !parse_fraction(&s, &frac) || !parse_zone(&s, &off) || *s != '\0')
        return false;
    if (year <= 1) { /* Go's zero time: never */
        *ns = 0;
        return true;
    }
    if (year < 1678 || year > 2261)
        return false; /* does not fit int64 nanoseconds */
    *ns = ((int64_t)timegm(&tm) - off) * SW_NS_PER_S + frac;
    return true;
}

static bool to_ns(int64_t seconds, int64_t frac, int64_t *ns)
{
    if (seconds <= INT64_MIN / SW_NS_PER_S || seconds >= INT64_MAX / SW_NS_PER_S)
        return false;
    *ns = seconds * SW_NS_PER_S + frac;
    return true;
}

static bool parse_unix_time(const char *s, int64_t *ns)
{
    const char *rest = s;
    int64_t seconds;
    int64_t frac;

    return sw_int_scan(&rest, 10, &seconds) == 0 && *s != '-' && seconds >= 0 &&
           parse_fraction(&rest, &frac) && *rest == '\0' && to_ns(seconds, frac, ns);
}

/* The strptime(3) @format, then an optional fraction if it has seconds, then an optional zone. */
static bool parse_calendar_time(const char *s, const char *format, int64_t *ns)
{
    struct tm tm = { .tm_isdst = -1 };
    int64_t frac = 0;
    int off;

    s = strptime(s, format, &tm);
    if (s == NULL || !day_exists(&tm) ||
        (strstr(format, "%S") != NULL && !parse_fraction(&s, &frac)))
        return false;
    if (*s == '\0')
        return to_ns(mktime(&tm), frac, ns);
    return parse_zone(&s, &off) && *s == '\0' && to_ns(timegm(&tm) - off, frac, ns);
}

bool sw_timestamp_parse(const char *s, int64_t now_ns, int64_t *ns)
{
    static const char *const formats[] = { "%Y-%m-%dT%H:%M:%S", "%Y-%m-%dT%H:%M", "%Y-%m-%dT%H",
                                           "%Y-%m-%d" };
    int64_t age_ns;

    if (parse_unix_time(s, ns) || sw_rfc3339_parse(s, ns))
        return true;
    if (sw_duration_parse(s, &age_ns))
        return !ckd_sub(ns, now_ns, age_ns);
    for (size_t i = 0; i < sizeof(formats) / sizeof(formats[0]); i++)
        if (parse_calendar_time(s, formats[i], ns))
            return true;
    return false;
}

static const struct unit {
    const char *name;
    int64_t ns;
} units[] = {
    { "ns", 1 },
    { "us", 1000 },
    { "\xc2\xb5s", 1000 },
    { "\xce\xbcs", 1000 },
    { "ms", SW_NS_PER_MS },
    { "s", SW_NS_PER_S },
    { "m", 60 * SW_NS_PER_S },
    { "h", 3600 * SW_NS_PER_S },
};

/* The longest unit that @s begins with: "ms" before "m". */
static const struct unit *find_unit(const char *s)
{
    const struct unit *found = NULL;

    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        size_t len = strlen(units[i].name);

        if (strncmp(s, units[i].name, len) == 0 && (found == NULL || len > strlen(found->name)))
            found = &units[i];
    }
    return found;
}

/* One "12.5h", advancing *@s. Integers throughout: a double has no nanoseconds beyond 104 days. */
static bool parse_term(const char **s, int64_t *ns)
{
    const struct unit *unit;
    const char *fraction_at = NULL;
    bool digits = false;
    int64_t whole = 0;
    int64_t total;

    for (; isdigit((unsigned char)**s); (*s)++, digits = true)
        if (ckd_mul(&whole, whole, 10) || ckd_add(&whole, whole, **s - '0'))
            return false;
    if (expect(s, '.')) {
        fraction_at = *s;
        for (; isdigit((unsigned char)**s); (*s)++)
            digits = true;
    }
    unit = find_unit(*s);
    if (!digits || unit == NULL || ckd_mul(&total, whole, unit->ns))
        return false;
    *s += strlen(unit->name);
    if (fraction_at != NULL) {
        int64_t scale = unit->ns;
        int64_t rest = 0;

        /* Digits beyond what a nanosecond can hold are cut off. */
        for (const char *p = fraction_at; isdigit((unsigned char)*p) && scale > 0; p++) {
            rest += (*p - '0') * scale / 10;
            scale /= 10;
        }
        if (ckd_add(&total, total, rest))
            return false;
    }
    *ns = total;
    return true;
}

bool sw_duration_parse(const char *s, int64_t *ns)
{
    bool negative = *s == '-';
    int64_t total = 0;
    int64_t term;

    if (*s == '-' || *s == '+')
        s++;
    if (strcmp(s, "0") == 0) {
        *ns = 0;
        return true;
    }
    if (*s == '\0')
        return false;
    while (*s != '\0')
        if (!parse_term(&s, &term) || ckd_add(&total, total, term))
            return false;
    *ns = negative ? -total : total;
    return true;
}

void sw_duration_format(int64_t ns, char out[SW_DURATION_MAX])
{
    const char *sign = ns < 0 ? "-" : "";
    uint64_t u = ns < 0 ? 0 - (uint64_t)ns : (uint64_t)ns;
    char frac[12];

    if (u == 0) {
        (void)snprintf(out, SW_DURATION_MAX, "0s");
    } else if (u < 1000) {
        (void)snprintf(out, SW_DURATION_MAX, "%s%lluns", sign, (unsigned long long)u);
    } else if (u < (uint64_t)SW_NS_PER_MS) {
        fraction((int64_t)(u % 1000) * SW_NS_PER_MS, frac);
        (void)snprintf(out, SW_DURATION_MAX, "%s%llu%s\xc2\xb5s", sign,
                       (unsigned long long)u / 1000, frac);
    } else if (u < (uint64_t)SW_NS_PER_S) {
        fraction((int64_t)(u % 1000000) * 1000, frac);
        (void)snprintf(out, SW_DURATION_MAX, "%s%llu%sms", sign, (unsigned long long)u / 1000000,
                       frac);
    } else {
        uint64_t sec = u / (uint64_t)SW_NS_PER_S;
        char *p = out;

        fraction((int64_t)(u % (uint64_t)SW_NS_PER_S), frac);
        p += sprintf(p, "%s", sign);
        if (sec >= 3600)
            p += sprintf(p, "%lluh", (unsigned long long)(sec / 3600));
        if (sec >= 60)
            p += sprintf(p, "%llum", (unsigned long long)(sec / 60 % 60));
        (void)sprintf(p, "%llu%ss", (unsigned long long)(sec % 60), frac);
    }
}

void sw_span(int64_t ns, char out[SW_SPAN_MAX])
{
    long long seconds = ns / SW_NS_PER_S;
    long long minutes = seconds / 60;
    double exact_hours = (double)ns / (3600.0 * (double)SW_NS_PER_S);
    long long hours = (long long)(exact_hours + 0.5);

    if (seconds < 1)
        (void)snprintf(out, SW_SPAN_MAX, "Less than a second");
    else if (seconds == 1)
        (void)snprintf(out, SW_SPAN_MAX, "1 second");
    else if (seconds < 60)
        (void)snprintf(out, SW_SPAN_MAX, "%lld seconds", seconds);
    else if (minutes == 1)
        (void)snprintf(out, SW_SPAN_MAX, "About a minute");
    else if (minutes < 60)
        (void)snprintf(out, SW_SPAN_MAX, "%lld minutes", minutes);
    else if (hours == 1)
        (void)snprintf(out, SW_SPAN_MAX, "About an hour");
    else if (hours < 48)
        (void)snprintf(out, SW_SPAN_MAX, "%lld hours", hours);
    else if (hours < 24 * 7 * 2)
        (void)snprintf(out, SW_SPAN_MAX, "%lld days", hours / 24);
    else if (hours < 24 * 30 * 2)
        (void)snprintf(out, SW_SPAN_MAX, "%lld weeks", hours / 24 / 7);
    else if (hours < 24 * 365 * 2)
        (void)snprintf(out, SW_SPAN_MAX, "%lld months", hours / 24 / 30);
    else
        (void)snprintf(out, SW_SPAN_MAX, "%lld years", (long long)exact_hours / 24 / 365);
}

/* SPDX-License-Identifier: Apache-2.0
 * schedule.h - the time fields of crontab(5), and the times at which they fire in a zone.
 *
 * When a zone's offset changes, some local times do not exist or occur twice:
 *
 *  - A schedule that includes every hour describes an interval. It fires whenever the local clock
 *    shows a matching time, so also in both passes of a repeated hour.
 *  - Any other schedule names times of the day. A repeated time fires in its first pass only. Times
 *    that do not exist fire once, at the transition.
 */
#ifndef SWARM_COMMON_RULES_CALENDAR_SCHEDULE_H
#define SWARM_COMMON_RULES_CALENDAR_SCHEDULE_H

#include "common/base/err.h"
#include "common/rules/calendar/zone.h"

/* Each field is a set, with bit n for the value n. */
struct sw_schedule {
    uint64_t seconds, minutes, hours, days, months;
    uint64_t weekdays; /* Sunday is 0 */
    bool either_day;   /* @days or @weekdays must match, not both: neither begins with '*' */
};

/**
 * sw_schedule_parse() - read "[SECOND] MINUTE HOUR DAY MONTH WEEKDAY", or a word such as "@daily"
 *
 * Return: 0; SW_E_INVALID, also for a schedule that never fires, such as February 30.
 */
[[nodiscard]] int sw_schedule_parse(const char *text, struct sw_schedule *out, struct sw_err *err);

/** sw_schedule_next() - the first time after @after_s at which @s fires in @zone. Both times are
 * seconds since 1970 in UTC. There always is one, if @s is from sw_schedule_parse(). */
int64_t sw_schedule_next(const struct sw_schedule *s, const struct sw_zone *zone, int64_t after_s);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * tzif.h - decode a file of the time zone database, such as /usr/share/zoneinfo/Europe/Berlin.
 * Source: RFC 8536. */
#ifndef SWARM_COMMON_RULES_CALENDAR_TZIF_H
#define SWARM_COMMON_RULES_CALENDAR_TZIF_H

#include "common/base/err.h"
#include "common/rules/calendar/zone.h"

#define SW_TZIF_TRANSITIONS_MAX 512
#define SW_TZIF_RULE_MAX        64 /* bytes, with the NUL */

/* The members of struct sw_zone, with their storage. */
struct sw_tzif {
    size_t n;
    int64_t transitions_s[SW_TZIF_TRANSITIONS_MAX];
    int32_t offsets_s[SW_TZIF_TRANSITIONS_MAX];
    char rule[SW_TZIF_RULE_MAX]; /* sw_zone_rule_parse() accepts it */
};

/** sw_tzif_is_name() - true if @name has the form of a zone's name. Such a name cannot leave the
 * directory of the database. */
bool sw_tzif_is_name(const char *name);

/**
 * sw_tzif_decode() - read the @len bytes at @data (borrowed), of version 2 or later
 * @since_s: the result is right from this time on, in seconds since 1970
 * @out:     undefined after a failure
 *
 * Transitions before @since_s are left out, and so are those that the rule implies. For most zones
 * only the rule remains.
 *
 * Return: 0; SW_E_INVALID, also for a file with leap seconds or without a rule.
 */
[[nodiscard]] int sw_tzif_decode(const uint8_t *data, size_t len, int64_t since_s,
                                 struct sw_tzif *out, struct sw_err *err);

#endif

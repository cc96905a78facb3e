/* SPDX-License-Identifier: Apache-2.0
 * cron.h - the labels that give a job a schedule. Pure. */
#ifndef SWARM_COMMON_RULES_SERVICE_CRON_H
#define SWARM_COMMON_RULES_SERVICE_CRON_H

#include "common/rules/calendar/schedule.h"
#include "common/rules/settings/settings.h"

#define SW_CRON          "swarm.cron"
#define SW_CRON_TIMEZONE "swarm.cron.timezone"
#define SW_CRON_OVERLAP  "swarm.cron.overlap"
#define SW_CRON_DEADLINE "swarm.cron.deadline"
#define SW_CRON_TIMEOUT  "swarm.cron.timeout"
#define SW_CRON_HISTORY  "swarm.cron.history"

#define SW_CRON_ZONE_MAX 256 /* bytes, with the NUL */

/* What a firing does while an earlier run has not ended, in the order of the label's choices. */
enum sw_cron_overlap {
    SW_CRON_SKIP,    /* it does not run */
    SW_CRON_WAIT,    /* it runs afterwards */
    SW_CRON_REPLACE, /* it stops the earlier run */
    SW_CRON_ALLOW,   /* it runs at the same time */
};

struct sw_cron {
    struct sw_schedule schedule;
    const char *zone_key;             /* the label that names the zone; static */
    char zone_name[SW_CRON_ZONE_MAX]; /* in the time zone database; or "" */
    struct sw_zone_rule rule;         /* the zone, if @zone_name is empty */
    enum sw_cron_overlap overlap;
    int64_t deadline_ns; /* how late a run may start; 0: no limit */
    uint64_t history;    /* how many ended runs are kept */
};

extern const struct sw_setting_group sw_cron_group;

/** sw_cron_parse() - read the schedule of a job. It does not check that the zone exists.
 * Return: 0; SW_E_INVALID, also if there is no schedule. */
[[nodiscard]] int sw_cron_parse(const struct sw_labels *l, struct sw_cron *out,
                                struct sw_label_err *e);

/** sw_cron_timeout_check() - the check of SW_CRON_TIMEOUT. That label is not in sw_cron_group,
 * because an invalid time limit must not suspend the schedule.
 * Return: 0; SW_E_INVALID if the service has no schedule. */
[[nodiscard]] int sw_cron_timeout_check(const struct sw_labels *l, struct sw_label label,
                                        struct sw_label_err *e);

#endif

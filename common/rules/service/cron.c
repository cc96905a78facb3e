/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/cron.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/base/text.h"
#include "common/rules/calendar/tzif.h"

/* Other spellings are not accepted, because a leader of an earlier release would take the job for
 * one without a schedule and run it. */
static int fail_zone(const char *value, struct sw_label_err *e)
{
    char copy[65];
    char *name;

    (void)snprintf(copy, sizeof(copy), "%.64s", value);
    name = sw_text_trim(copy);
    for (char *c = name; *c != '\0'; c++) {
        if (c == name || c[-1] == '/' || c[-1] == '_' || strcasecmp(name, "UTC") == 0)
            *c = (char)toupper((unsigned char)*c);
    }
    if (sw_tzif_is_name(name) && (strchr(name, '/') != NULL || strcmp(name, "UTC") == 0))
        return sw_label_fail(e, SW_CRON_TIMEZONE, "write \"%s\", not \"%.64s\"", name, value);
    return sw_label_fail(e, SW_CRON_TIMEZONE,
                         "must be a time zone such as Europe/Berlin, not \"%.64s\"", value);
}

/* A TZ string is accepted only with the dates of daylight saving time. Without them it would be
 * taken for an offset, and "UTC+2" is two hours west of Greenwich. */
static int parse_zone(const struct sw_labels *l, struct sw_cron *c, struct sw_label_err *e)
{
    const char *value = sw_label_get(l, SW_CRON_TIMEZONE);

    if (value == NULL || strcmp(value, "UTC") == 0 ||
        (strchr(value, ',') != NULL && sw_zone_rule_parse(value, &c->rule)))
        return 0;
    if (!sw_tzif_is_name(value))
        return fail_zone(value, e);
    c->zone_name = value;
    return 0;
}

int sw_cron_parse(const struct sw_labels *l, struct sw_cron *out, struct sw_label_err *e)
{
    const char *schedule = sw_label_get(l, SW_CRON);
    struct sw_cron c = { 0 };
    int64_t overlap = 0, history = 0;
    struct sw_err err;

    if (schedule == NULL)
        return sw_label_fail(e, SW_CRON, "is required by the other swarm.cron labels");
    if (l->mode != SW_SERVICE_REPLICATED_JOB && l->mode != SW_SERVICE_GLOBAL_JOB)
        return sw_label_fail(e, SW_CRON, "needs the mode replicated-job or global-job");
    if (sw_schedule_parse(schedule, &c.schedule, &err) < 0)
        return sw_label_fail(e, SW_CRON, "%s", err.msg);
    if (parse_zone(l, &c, e) < 0 || sw_setting_read(l, SW_CRON_OVERLAP, &overlap, e) < 0 ||
        sw_setting_read(l, SW_CRON_DEADLINE, &c.deadline_ns, e) < 0 ||
        sw_setting_read(l, SW_CRON_HISTORY, &history, e) < 0)
        return e->err.code;
    c.overlap = (enum sw_cron_overlap)overlap;
    c.history = (uint64_t)history;
    *out = c;
    return 0;
}

int sw_cron_timeout_check(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e)
{
    if (sw_label_get(l, SW_CRON) == NULL)
        return sw_label_fail(e, label.key, "applies only to a job with " SW_CRON);
    return 0;
}

static int check(const struct sw_labels *l, struct sw_label_err *e)
{
    struct sw_cron ignored;

    return sw_cron_parse(l, &ignored, e);
}

const struct sw_setting_group sw_cron_group = {
    check, "the schedule is not applied, and a job with " SW_CRON " does not run"
};

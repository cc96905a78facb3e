/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/cron.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/rules/calendar/tzif.h"

static int fail_zone(const char *key, const char *value, struct sw_label_err *e)
{
    char copy[65];
    char *name;

    (void)snprintf(copy, sizeof(copy), "%.64s", value);
    name = sw_text_trim_stored(copy);
    for (char *c = name; *c != '\0'; c++) {
        if (c == name || c[-1] == '/' || c[-1] == '_' || strcasecmp(name, "UTC") == 0)
            *c = (char)toupper((unsigned char)*c);
    }
    if (sw_tzif_is_name(name) && (strchr(name, '/') != NULL || strcmp(name, "UTC") == 0))
        return sw_label_fail(e, key, "write \"%s\", not \"%.64s\"", name, value);
    return sw_label_fail(e, key, "must be a time zone such as Europe/Berlin, not \"%.64s\"", value);
}

/* A TZ string is accepted only with the dates of daylight saving time. Without them it would be
 * taken for an offset, and "UTC+2" is two hours west of Greenwich. */
static int parse_zone(const char *key, const char *value, struct sw_cron *c, struct sw_label_err *e)
{
    c->zone_key = key;
    if (value == NULL || strcmp(value, "UTC") == 0 ||
        (strchr(value, ',') != NULL && sw_zone_rule_parse(value, &c->rule)))
        return 0;
    if (!sw_tzif_is_name(value))
        return fail_zone(key, value, e);
    (void)snprintf(c->zone_name, sizeof(c->zone_name), "%s", value);
    return 0;
}

/* The schedule may begin with "CRON_TZ=ZONE" or "TZ=ZONE", as in Go's robfig/cron. */
static int parse_schedule(const char *text, const char *zone_label, struct sw_cron *c,
                          struct sw_label_err *e)
{
    bool has_zone = strncmp(text, "CRON_TZ=", strlen("CRON_TZ=")) == 0 ||
                    strncmp(text, "TZ=", strlen("TZ=")) == 0;
    char zone[SW_CRON_ZONE_MAX] = "";
    struct sw_err err;

    if (has_zone) {
        const char *name = text + strcspn(text, "=") + 1;
        size_t len = strcspn(name, " \t");

        memcpy(zone, name, SW_MIN(len, sizeof(zone) - 1));
        text = name + len + strspn(name + len, " \t");
    }
    if (sw_schedule_parse(text, &c->schedule, &err) < 0)
        return sw_label_fail(e, SW_CRON, "%s", err.msg);
    if (!has_zone)
        return parse_zone(SW_CRON_TIMEZONE, zone_label, c, e);
    if (zone_label != NULL && strcmp(zone_label, zone) != 0)
        return sw_label_fail(e, SW_CRON_TIMEZONE, "differs from the zone \"%.64s\" in " SW_CRON,
                             zone);
    return parse_zone(SW_CRON, zone, c, e);
}

int sw_cron_parse(const struct sw_labels *l, struct sw_cron *out, struct sw_label_err *e)
{
    const char *schedule = sw_label_get(l, SW_CRON);
    struct sw_cron c = { 0 };
    int64_t overlap = 0, history = 0;

    if (schedule == NULL)
        return sw_label_fail(e, SW_CRON, "is required by the other swarm.cron labels");
    if (parse_schedule(schedule, sw_label_get(l, SW_CRON_TIMEZONE), &c, e) < 0 ||
        sw_setting_read(l, SW_CRON_OVERLAP, &overlap, e) < 0 ||
        sw_setting_read(l, SW_CRON_DEADLINE, &c.deadline_ns, e) < 0 ||
        sw_setting_read(l, SW_CRON_HISTORY, &history, e) < 0)
        return e->err.code;
    if (l->mode != SW_SERVICE_REPLICATED_JOB && l->mode != SW_SERVICE_GLOBAL_JOB)
        return sw_label_fail(e, SW_CRON, "needs the mode replicated-job or global-job");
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

const struct sw_setting_group sw_cron_group = { check };

/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/update.h"

#include "common/rules/service/cron.h"

#define DEADLINE    "swarm.update.deadline"
#define PAUSE_AFTER "swarm.update.pause-after"

static int parse(const struct sw_labels *l, struct sw_update_settings *out, struct sw_label_err *e)
{
    int64_t pause_after = 0;

    if (sw_setting_read(l, DEADLINE, &out->deadline_ns, e) < 0 ||
        sw_setting_read(l, PAUSE_AFTER, &pause_after, e) < 0)
        return SW_E_INVALID;
    out->pause_after = (uint64_t)pause_after;
    if (l->mode != SW_SERVICE_REPLICATED_JOB && l->mode != SW_SERVICE_GLOBAL_JOB)
        return 0;
    if (out->pause_after != 0)
        return sw_label_fail(e, PAUSE_AFTER, "a job has no rolling updates");
    if (out->deadline_ns != 0 && sw_label_get(l, SW_CRON) != NULL)
        return sw_label_fail(e, DEADLINE, "a scheduled job has swarm.cron.timeout instead");
    return 0;
}

static int check(const struct sw_labels *l, struct sw_label_err *e)
{
    struct sw_update_settings settings = { 0 };

    return parse(l, &settings, e);
}

const struct sw_setting_group sw_update_group = { check };

struct sw_update_settings sw_update_settings(const struct sw_labels *l)
{
    struct sw_update_settings settings = { 0 };
    struct sw_label_err e;

    return parse(l, &settings, &e) == 0 ? settings : (struct sw_update_settings){ 0 };
}

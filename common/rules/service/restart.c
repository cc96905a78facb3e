/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/restart.h"

#define MAX_DELAY   "swarm.restart.max-delay"
#define RESET_AFTER "swarm.restart.reset-after"

static int parse(const struct sw_labels *l, struct sw_restart_settings *out, struct sw_label_err *e)
{
    if (sw_setting_read(l, MAX_DELAY, &out->max_delay_ns, e) < 0 ||
        sw_setting_read(l, RESET_AFTER, &out->reset_after_ns, e) < 0)
        return SW_E_INVALID;
    if (out->max_delay_ns == 0 && sw_label_get(l, RESET_AFTER) != NULL)
        return sw_label_fail(e, RESET_AFTER, "has no effect without " MAX_DELAY);
    return 0;
}

static int check(const struct sw_labels *l, struct sw_label_err *e)
{
    struct sw_restart_settings settings;

    return parse(l, &settings, e);
}

const struct sw_setting_group sw_restart_group = { check };

struct sw_restart_settings sw_restart_settings(const struct sw_labels *l)
{
    struct sw_restart_settings settings;
    struct sw_label_err e;

    return parse(l, &settings, &e) == 0 ? settings : (struct sw_restart_settings){ 0 };
}

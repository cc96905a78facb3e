/* SPDX-License-Identifier: Apache-2.0
 * restart.h - the labels swarm.restart.*: exponential backoff for tasks that keep exiting. Pure. */
#ifndef SWARM_COMMON_RULES_SERVICE_RESTART_H
#define SWARM_COMMON_RULES_SERVICE_RESTART_H

#include "common/rules/settings/settings.h"

struct sw_restart_settings {
    int64_t max_delay_ns;   /* the restart delay doubles up to this; 0: it is constant */
    int64_t reset_after_ns; /* a task that ran this long is restarted after the initial delay */
};

extern const struct sw_setting_group sw_restart_group;

/** sw_restart_settings() - the settings in @l; without backoff if one of them is invalid. */
struct sw_restart_settings sw_restart_settings(const struct sw_labels *l);

#endif

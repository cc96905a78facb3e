/* SPDX-License-Identifier: Apache-2.0
 * update.h - the labels swarm.update.*: the deadline of an update or creation, and the pause for
 * promotion. Pure. */
#ifndef SWARM_COMMON_RULES_SERVICE_UPDATE_H
#define SWARM_COMMON_RULES_SERVICE_UPDATE_H

#include "common/rules/settings/settings.h"

/* How long new connections wait after a service that is being replaced has lost its last task. While that is still
 * stopping, the time that this may take is added, up to SW_UPDATE_STOP_MAX_S. */
#define SW_UPDATE_WAIT_S     60
#define SW_UPDATE_STOP_MAX_S 3600

struct sw_update_settings {
    int64_t deadline_ns;  /* 0: none */
    uint64_t pause_after; /* tasks that are updated before a promotion is needed; 0: no pause */
};

extern const struct sw_setting_group sw_update_group;

/** sw_update_settings() - the settings in @l; all zero if one of them is invalid. */
struct sw_update_settings sw_update_settings(const struct sw_labels *l);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * autoscale.h - the labels "swarm.autoscale.*". Pure. */
#ifndef SWARM_COMMON_RULES_SERVICE_AUTOSCALE_H
#define SWARM_COMMON_RULES_SERVICE_AUTOSCALE_H

#include "common/rules/settings/settings.h"

#define SW_LABEL_AUTOSCALE_MAX "swarm.autoscale.max" /* every autoscaled service has it */

#define SW_AUTOSCALE_REPLICAS_MAX 10000
#define SW_AUTOSCALE_AMOUNT_MAX                                                                    \
    ((uint64_t)1 << 44) /* so that a sum over all tasks cannot overflow */
/* A deviation from the target of up to this many percent changes nothing. */
#define SW_AUTOSCALE_TOLERANCE 10

enum sw_autoscale_metric {
    SW_AUTOSCALE_CPU,    /* billionths of a CPU */
    SW_AUTOSCALE_MEMORY, /* bytes */
    SW_AUTOSCALE_METRICS
};

struct sw_autoscale {
    uint64_t min, max;                     /* replicas */
    uint64_t target[SW_AUTOSCALE_METRICS]; /* average usage of a task; 0: none */
    int64_t up_window_ns, down_window_ns;
    int64_t warm_up_ns; /* how long the high CPU usage of a new task is ignored */
};

extern const struct sw_setting_group sw_autoscale_group;

#define SW_AUTOSCALE_OFF 1

/** sw_autoscale_parse() - read the settings. A percentage refers to the resources in @l.
 * Return: 0; SW_AUTOSCALE_OFF if the service has no maximum; SW_E_INVALID. */
[[nodiscard]] int sw_autoscale_parse(const struct sw_labels *l, struct sw_autoscale *out,
                                     struct sw_label_err *e);

#endif

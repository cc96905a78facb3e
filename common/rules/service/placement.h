/* SPDX-License-Identifier: Apache-2.0
 * placement.h - the labels for affinity, anti-affinity, the placement strategy and rebalancing.
 * Pure. */
#ifndef SWARM_COMMON_RULES_SERVICE_PLACEMENT_H
#define SWARM_COMMON_RULES_SERVICE_PLACEMENT_H

#include "common/rules/settings/settings.h"

#define SW_LABEL_AFFINITY              "swarm.affinity"
#define SW_LABEL_ANTI_AFFINITY         "swarm.anti-affinity"
#define SW_LABEL_NODE_GROUP            "swarm.node-group"
#define SW_LABEL_PLACEMENT_STRATEGY    "swarm.placement.strategy"
#define SW_LABEL_REBALANCE             "swarm.rebalance"
#define SW_LABEL_REBALANCE_PARALLELISM "swarm.rebalance.parallelism"
#define SW_LABEL_REBALANCE_DELAY       "swarm.rebalance.delay"

#define SW_AFFINITY_MAX              16 /* services in one label */
#define SW_AFFINITY_NAME_SIZE        64 /* bytes of a service name with its NUL */
#define SW_REBALANCE_PARALLELISM_MAX 100

struct sw_service_names {
    size_t n;
    char v[SW_AFFINITY_MAX][SW_AFFINITY_NAME_SIZE]; /* in lower case */
};

/* Unused bytes are zero, so two results of sw_placement_parse() can be compared with memcmp(). */
struct sw_placement {
    struct sw_service_names affinity;
    struct sw_service_names anti_affinity;
    char stack[SW_AFFINITY_NAME_SIZE]; /* of the service, in lower case; "" if it is in none */
    char group[SW_AFFINITY_NAME_SIZE]; /* in lower case; "": none */
    bool pack;
    bool rebalance;
    uint64_t parallelism; /* tasks that are moved at a time */
    int64_t delay_ns;     /* from a change to the moves that follow from it */
};

extern const struct sw_setting_group sw_placement_group;

/** sw_placement_parse() - read the settings from @l, which is borrowed for the call.
 * Return: 0; SW_E_INVALID, in which case @out has the defaults. */
[[nodiscard]] int sw_placement_parse(const struct sw_labels *l, struct sw_placement *out,
                                     struct sw_label_err *e);

/** sw_placement_is_default() - true if @p does not change how the service is placed. */
bool sw_placement_is_default(const struct sw_placement *p);

/** sw_placement_stack_name() - write the full name that the service @name would have in the stack
 * of @p. Return: false if there is no stack or that name would be too long. */
bool sw_placement_stack_name(const struct sw_placement *p, const char *name,
                             char out[SW_AFFINITY_NAME_SIZE]);

#endif

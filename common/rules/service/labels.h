/* SPDX-License-Identifier: Apache-2.0
 * labels.h - the labels of a service or another object, as the parsers of settings read them
 * (common/rules/settings). Pure. */
#ifndef SWARM_COMMON_RULES_SERVICE_LABELS_H
#define SWARM_COMMON_RULES_SERVICE_LABELS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"

struct sw_label {
    const char *key;
    const char *value;
};

enum sw_service_mode {
    SW_SERVICE_REPLICATED,
    SW_SERVICE_GLOBAL,
    SW_SERVICE_REPLICATED_JOB,
    SW_SERVICE_GLOBAL_JOB,
};

struct sw_task_resources { /* 0: not set */
    int64_t nano_cpus, memory_bytes;
};

/* Everything is borrowed. Objects other than services need only @n, @at and @source. */
struct sw_labels {
    const char *service; /* its name */
    enum sw_service_mode mode;
    size_t n;
    struct sw_label (*at)(const void *source, size_t i);
    const void *source;
    struct sw_task_resources reservation, limit;
};

/* An error together with the label that caused it. */
struct sw_label_err {
    const char *key; /* borrowed from the labels or static; may name a label that is missing */
    struct sw_err err;
};

/** sw_labels_of_array() - the @n labels at @v (borrowed) of a service called @service. */
struct sw_labels sw_labels_of_array(const char *service, enum sw_service_mode mode,
                                    const struct sw_label *v, size_t n);

/** sw_label_get() - the value of label @key, borrowed, or NULL if it is absent. */
const char *sw_label_get(const struct sw_labels *l, const char *key);

/** sw_label_fail() - set @e to "label <key>: <text>". @key: borrowed. Return: SW_E_INVALID. */
int sw_label_fail(struct sw_label_err *e, const char *key, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

#endif

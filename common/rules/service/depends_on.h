/* SPDX-License-Identifier: Apache-2.0
 * depends_on.h - the label that lists the services which a service waits for. Pure.
 *
 *   swarm.depends-on=SERVICE[:CONDITION][:optional],...
 *
 * manager/service/orchestrator/dependency.h defines the conditions. */
#ifndef SWARM_COMMON_RULES_SERVICE_DEPENDS_ON_H
#define SWARM_COMMON_RULES_SERVICE_DEPENDS_ON_H

#include "common/rules/settings/settings.h"

#define SW_LABEL_DEPENDS_ON    "swarm.depends-on"
#define SW_DEPENDENCIES_MAX    128
#define SW_DEPENDENCY_NAME_MAX 63 /* characters, as for the name of a service */

enum sw_condition { SW_CONDITION_STARTED, SW_CONDITION_HEALTHY, SW_CONDITION_COMPLETED };

struct sw_dependency {
    char service[SW_DEPENDENCY_NAME_MAX + 1];
    enum sw_condition condition;
    bool optional; /* not waited for if it does not exist or fails */
};

struct sw_dependencies {
    size_t n;
    struct sw_dependency v[SW_DEPENDENCIES_MAX];
};

/** sw_dependencies_check() - the check of the label's row. Return: 0; SW_E_INVALID. */
[[nodiscard]] int sw_dependencies_check(const struct sw_labels *l, struct sw_label label,
                                        struct sw_label_err *e);

/** sw_dependencies_parse() - read the label. @out is empty if it is absent or invalid.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int sw_dependencies_parse(const struct sw_labels *l, struct sw_dependencies *out,
                                        struct sw_label_err *e);

/** sw_condition_name() - "started", "healthy" or "completed". Static. */
const char *sw_condition_name(enum sw_condition c);

/** sw_condition_parse() - accept a name of sw_condition_name(), or that of the Compose Specification,
 * such as "service_healthy". Return: false if @text is neither. */
bool sw_condition_parse(const char *text, enum sw_condition *out);

#endif

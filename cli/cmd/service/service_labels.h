/* SPDX-License-Identifier: Apache-2.0
 * service_labels.h - the options of "service create" and "service update" that set a label
 * (common/rules/settings/table.h). */
#ifndef SWARM_CLI_CMD_SERVICE_SERVICE_LABELS_H
#define SWARM_CLI_CMD_SERVICE_SERVICE_LABELS_H

#include "cli/base/js.h"
#include "cli/cmd/option.h"
#include "common/rules/settings/settings.h"
#include "common/rules/settings/table.h"

#define SERVICE_LABEL_TYPE(type)                                                                   \
    ((type) == SW_SETTING_BOOL ? OPT_BOOL : (type) == SW_SETTING_LIST ? OPT_LIST : OPT_STRING)
#define SERVICE_LABEL_OPTION(key, type, value, flag, arg, help, ...)                               \
    { flag, 0, SERVICE_LABEL_TYPE(SW_SETTING_##type), arg, help, value, NULL, false },
#define SERVICE_LABEL_WITHOUT_OPTION(...)
#define SERVICE_LABEL_OPTIONS SW_SETTINGS(SERVICE_LABEL_OPTION, SERVICE_LABEL_WITHOUT_OPTION)

/** service_label_flags() - set the label of each option that was given in @spec. The values of an
 * OPT_LIST are joined with commas. An empty value, or false for an OPT_BOOL, removes the label;
 * but --exclusive=false is stored. */
void service_label_flags(json_t *spec, const struct args *args);

/** service_label_check() - validate the settings of the finished @spec that an option has changed.
 * The managers would only warn. Return: 0; SW_E_INVALID. */
[[nodiscard]] int service_label_check(const json_t *spec, const struct args *args,
                                      struct sw_err *err);

#endif

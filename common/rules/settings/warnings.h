/* SPDX-License-Identifier: Apache-2.0
 * warnings.h - find the labels that look like settings and do not take effect. Pure.
 *
 * The client and the managers both call this. The texts are the same, so the client can leave out a
 * manager's warning that it has already printed with file and line. */
#ifndef SWARM_COMMON_RULES_SETTINGS_WARNINGS_H
#define SWARM_COMMON_RULES_SETTINGS_WARNINGS_H

#include "common/rules/settings/settings.h"

#define SW_LABEL_WARNINGS_MAX 32

/* @key is the label concerned. @text is printable UTF-8. Both are borrowed for the call. */
typedef void sw_label_warn(void *arg, const char *key, const char *text);

/** sw_labels_warn() - call @warn for each invalid setting or group among @l, the labels of an object
 * of the kind @place, and then for each unknown, misspelt or misplaced key. It makes at most
 * SW_LABEL_WARNINGS_MAX calls. */
void sw_labels_warn(const struct sw_labels *l, enum sw_setting_place place, sw_label_warn *warn,
                    void *arg);

#endif

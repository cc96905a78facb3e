/* SPDX-License-Identifier: Apache-2.0
 * mistakes.h - find the settings that are invalid, misplaced or misspelt. Pure.
 *
 * The daemons refuse a request that has one. The client finds the same ones in a stack file, with the
 * same texts, to add file and line. */
#ifndef SWARM_COMMON_RULES_SETTINGS_MISTAKES_H
#define SWARM_COMMON_RULES_SETTINGS_MISTAKES_H

#include "common/rules/settings/settings.h"

struct sw_label_check {
    /* @key is the label concerned. @text is one line of printable UTF-8. Both are borrowed. */
    void (*report)(void *arg, const char *key, const char *text);
    void *arg;
    /* A label is left out if one of these has it with the same value and mistake: the stored object,
     * a container's image, or its service, where the label does take effect. Each may be NULL. */
    const struct sw_labels *stored, *parent;
};

/** sw_labels_check() - report the mistakes among @l, the labels of an object of the kind @place: one
 * for each invalid group, and at most SW_LABEL_WARNINGS_MAX. */
void sw_labels_check(const struct sw_labels *l, enum sw_setting_place place,
                     const struct sw_label_check *c);

/** sw_label_append() - a report() that adds @text as a line to the struct sw_buf @lines. */
void sw_label_append(void *lines, const char *key, const char *text);

#endif

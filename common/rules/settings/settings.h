/* SPDX-License-Identifier: Apache-2.0
 * settings.h - read and validate the labels of table.h. Pure; any thread.
 *
 * A request with an invalid setting is refused (mistakes.h). An earlier release or an image may still
 * have supplied one, so whoever reads a label must expect it to be invalid.
 *
 * A @key argument must have a row, unless the function says otherwise. */
#ifndef SWARM_COMMON_RULES_SETTINGS_SETTINGS_H
#define SWARM_COMMON_RULES_SETTINGS_SETTINGS_H

#include "common/rules/service/labels.h"

#define SW_SETTING_PREFIX     "swarm."
#define SW_LABEL_WARNINGS_MAX 32 /* warnings or refusals about the labels of one object */

enum sw_setting_place {
    SW_ON_SERVICE = 1 << 0,
    SW_ON_CONTAINER = 1 << 1,
    SW_ON_NODE = 1 << 2,
    SW_ON_NETWORK = 1 << 3,
    SW_ON_VOLUME = 1 << 4,
    SW_ON_IMAGE = 1 << 5,
};

/* The comments give the number that sw_setting_read() returns. */
enum sw_setting_type {
    SW_SETTING_BOOL,     /* 0 or 1 */
    SW_SETTING_NUMBER,   /* from .min to .max */
    SW_SETTING_DURATION, /* nanoseconds, from .min to .max */
    SW_SETTING_SIZE,     /* bytes */
    SW_SETTING_CHOICE,   /* the index in .choices */
    SW_SETTING_TEXT,     /* 0; the syntax is that of .check or .group */
    SW_SETTING_LIST, /* likewise; the items are separated by commas, and the flag can be repeated */
};

/* Settings that are validated together. If one is invalid, none of them applies. */
struct sw_setting_group {
    /* Called if a label of the group is present. Return: 0; sw_label_fail(). */
    int (*check)(const struct sw_labels *l, struct sw_label_err *e);
};

struct sw_setting {
    const char *key;           /* a final '*' matches any suffix */
    const char *default_value; /* NULL: none, or false */
    const char *flag;          /* without dashes; NULL: none */
    const char *stack_key;     /* the key of a stack file that sets it; NULL: none */
    const char *help;
    unsigned places; /* bits of enum sw_setting_place */
    enum sw_setting_type type;
    int64_t min, max;
    const char *const *choices;           /* ends with NULL */
    const struct sw_setting_group *group; /* NULL: the next two members apply */
    /* A check beyond that of the type, or NULL. Return: 0; sw_label_fail(). */
    int (*check)(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e);
    const char *safe_value; /* replaces a stored invalid value; NULL: the default does */
    bool any_case;          /* of .choices */
    bool internal;          /* set by our programs, not by users */
};

extern const struct sw_setting sw_settings[]; /* ends with a NULL key */

/** sw_setting_find() - the row of @key, which may be any text. Static; NULL if there is none. */
const struct sw_setting *sw_setting_find(const char *key);

/** sw_setting_read() - convert the label @key according to its type. An absent label gives its
 * default, or 0. Return: 0; SW_E_INVALID. */
[[nodiscard]] int sw_setting_read(const struct sw_labels *l, const char *key, int64_t *out,
                                  struct sw_label_err *e);

/** sw_setting_value() - likewise for the @value of a label, which is NULL if it is absent. An invalid
 * value gives the row's safe value or default. */
int64_t sw_setting_value(const char *key, const char *value);

/** sw_setting_check() - validate @label, which is one of @l, together with its group.
 * Return: 0; SW_E_INVALID, which may name another label of the group. */
[[nodiscard]] int sw_setting_check(const struct sw_labels *l, struct sw_label label,
                                   struct sw_label_err *e);

/** sw_setting_check_value() - likewise without the group. */
[[nodiscard]] int sw_setting_check_value(const struct sw_labels *l, struct sw_label label,
                                         struct sw_label_err *e);

/** sw_setting_place_name() - "service", "container" and so on, for the lowest bit of @places. Static. */
const char *sw_setting_place_name(unsigned places);

#endif

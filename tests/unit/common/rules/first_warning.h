/* SPDX-License-Identifier: Apache-2.0
 * first_warning.h - the warnings about the labels of a service, in the form of an error. */
#ifndef SWARM_TESTS_UNIT_COMMON_RULES_FIRST_WARNING_H
#define SWARM_TESTS_UNIT_COMMON_RULES_FIRST_WARNING_H

#include "common/rules/settings/warnings.h"

static inline void keep_first_warning(void *arg, const char *key, const char *text)
{
    struct sw_label_err *e = arg;

    if (e->key != NULL)
        return;
    e->key = key;
    (void)sw_err_set(&e->err, SW_E_INVALID, "%s", text);
}

/* Return: 0 if there is no warning; SW_E_INVALID. */
static inline int first_warning(const struct sw_labels *l, struct sw_label_err *e)
{
    *e = (struct sw_label_err){ 0 };
    sw_labels_warn(l, SW_ON_SERVICE, keep_first_warning, e);
    return e->err.code;
}

#endif

/* SPDX-License-Identifier: Apache-2.0
 * first_mistake.h - the mistakes in the labels of a service, in the form of an error. */
#ifndef SWARM_TESTS_UNIT_COMMON_RULES_FIRST_MISTAKE_H
#define SWARM_TESTS_UNIT_COMMON_RULES_FIRST_MISTAKE_H

#include "common/rules/settings/mistakes.h"

static inline void keep_first_mistake(void *arg, const char *key, const char *text)
{
    struct sw_label_err *e = arg;

    if (e->key != NULL)
        return;
    e->key = key;
    (void)sw_err_set(&e->err, SW_E_INVALID, "%s", text);
}

/* Return: 0 if there is none; SW_E_INVALID. */
static inline int first_mistake(const struct sw_labels *l, struct sw_label_err *e)
{
    *e = (struct sw_label_err){ 0 };
    sw_labels_check(l, SW_ON_SERVICE,
                    &(struct sw_label_check){ .report = keep_first_mistake, .arg = e });
    return e->err.code;
}

#endif

/* SPDX-License-Identifier: Apache-2.0
 * decide.h - "stack claim" and "stack release", the two answers to a refusal. They change a record, and no service. Pure.
 *
 * The words are those of the commands. After an error, the record must be discarded. */
#ifndef SWARM_MANAGER_STORAGE_CLAIMS_DECIDE_H
#define SWARM_MANAGER_STORAGE_CLAIMS_DECIDE_H

#include "manager/storage/claims/claims.h"

struct claims_decision {
    const struct view *view;
    const char *stack;           /* borrowed */
    Swarm__V1__StackClaims *all; /* from claims_now() */
    /* The generated secrets of the stacks whose data it takes, each followed by its name in this one. */
    struct sw_strs secrets;
};

/** claims_decision_fini() - free @d->all and @d->secrets. */
void claims_decision_fini(struct claims_decision *d);
/** claims_pass() - let @place, which is NAME or SERVICE:[NAME:]PATH, stand for the volume or folder @data.
 * Return: 0; SW_E_INVALID; SW_E_NOT_FOUND unless claims_need_alias(); SW_E_CONFLICT if another stack has @data. */
[[nodiscard]] int claims_pass(struct claims_decision *d, const char *data, const char *place,
                              struct sw_err *err);
/** claims_release() - allow the next revision to leave @what, which is DATA or SERVICE:DATA[:PATH], and forget the aliases for it.
 * Return: 0; SW_E_INVALID; SW_E_NOT_FOUND. */
[[nodiscard]] int claims_release(struct claims_decision *d, const char *what, struct sw_err *err);

#endif

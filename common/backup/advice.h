/* SPDX-License-Identifier: Apache-2.0
 * advice.h - warnings about repositories and credentials that are valid, but may not do what was meant. */
#ifndef SWARM_COMMON_BACKUP_ADVICE_H
#define SWARM_COMMON_BACKUP_ADVICE_H

#include <jansson.h>

#include "common/base/strs.h"

/** backup_advice() - append the warnings about @key (key.h), which may be incomplete or NULL, to @out. */
void backup_advice(const json_t *key, struct sw_strs *out);

#endif

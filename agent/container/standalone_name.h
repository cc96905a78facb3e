/* SPDX-License-Identifier: Apache-2.0
 * standalone_name.h - validates and generates the names of standalone containers. Private to the
 * folder. */
#ifndef SWARM_AGENT_CONTAINER_STANDALONE_NAME_H
#define SWARM_AGENT_CONTAINER_STANDALONE_NAME_H

#include "agent/container/ctr.h"

#define STANDALONE_NAME_MAX 64

/** standalone_name_check() - Return: 0; SW_E_INVALID; SW_E_CONFLICT if the name is in use. */
int standalone_name_check(const struct ctr_table *table, const char *name, struct sw_err *err);
/** standalone_name_make() - generate an unused name such as "calm_otter". */
void standalone_name_make(const struct ctr_table *table, char out[STANDALONE_NAME_MAX]);

#endif

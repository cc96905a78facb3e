/* SPDX-License-Identifier: Apache-2.0
 * standalone_name.h - names of containers that people run by hand. Private to the folder. */
#ifndef SWARM_AGENT_CONTAINER_STANDALONE_NAME_H
#define SWARM_AGENT_CONTAINER_STANDALONE_NAME_H

#include "agent/container/ctr.h"

#define PLAIN_NAME_MAX 64

/** plain_name_check() - Return: 0; SW_E_INVALID; SW_E_CONFLICT: another container has it. */
int plain_name_check(const struct boxes *all, const char *name, struct sw_err *err);
/** plain_name_make() - one that nobody has. */
void plain_name_make(const struct boxes *all, char out[PLAIN_NAME_MAX]);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * names.h - generate names for services that were created without one. Pure. */
#ifndef SWARM_MANAGER_API_CONTROL_NAMES_H
#define SWARM_MANAGER_API_CONTROL_NAMES_H

#include <stdint.h>

#define NAME_MADE_MAX 40
/** name_make() - a name for a service that was given none, valid as a DNS name. @random: any bits;
 * @attempt: 0 for the first try ("quiet_heron"), else a number follows. */
void name_make(uint32_t random, unsigned attempt, char out[NAME_MADE_MAX]);

#endif

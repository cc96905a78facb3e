/* SPDX-License-Identifier: Apache-2.0
 * files.h - the project volume of the stack's scenario. An archive is the decimal number of its version, and a node's copy
 * of the volume is the number that was installed last. */
#ifndef SWARM_TESTS_SIM_SYSTEM_STACK_FILES_H
#define SWARM_TESTS_SIM_SYSTEM_STACK_FILES_H

#include "tests/sim/system/cluster.h"

#define FILES_VOLUME "shop.app"
#define FILES_VARIABLE                                                                             \
    "FILES=" /* has the version too, because the specification of a container lacks the secrets */

/** files_of() - the version that @c has for the volume; 0 if it has none. */
unsigned files_of(const Swarm__V1__ContainerSpec *c);
/** files_on() - the version that the volume has on @n. */
unsigned files_on(const struct node *n);

/** files_note_start() - a container of @c has started on @n. */
void files_note_start(const struct node *n, const Swarm__V1__ContainerSpec *c);
/** files_note_completion() - a container of @c, which is a step, has exited with status 0. */
void files_note_completion(const Swarm__V1__ContainerSpec *c);
/** files_step_starts() - how often a step has started. */
unsigned files_step_starts(void);

#endif

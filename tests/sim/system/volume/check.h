/* SPDX-License-Identifier: Apache-2.0
 * check.h - the oracles V1 to V4 of README.md. A violation calls sim_fail(). */
#ifndef SWARM_TESTS_SIM_SYSTEM_VOLUME_CHECK_H
#define SWARM_TESTS_SIM_SYSTEM_VOLUME_CHECK_H

#include "tests/sim/system/volume/copies.h"

/** volume_check_observe() - note what the committed state says about @n and its copy of @v. */
void volume_check_observe(struct data_volume *v, const struct node *n);
/** volume_check_choice() - a "volume use" for @chosen has taken effect, or may have. @kept: the writes to @v that the
 * machine had when it was requested. */
void volume_check_choice(struct data_volume *v, const struct node *chosen, write_set kept,
                         bool empty);
/** volume_check_identity() - @n has joined with the identity that it shares with its twin, or the twin with a new one. */
void volume_check_identity(struct data_volume *v, const struct node *n);
/** volume_check_set_back() - the disk of @n is about to be replaced by an older one. */
void volume_check_set_back(struct data_volume *v, const struct node *n);
/** volume_check_assignment() - the task of @m is being assigned. */
void volume_check_assignment(struct mount *m);

/** volume_check_start() - V1 for a task that is about to run with the writes @found. */
void volume_check_start(const struct mount *m, write_set found);
/** volume_check_at_rest() - V2 for a task that runs with the writes @found. */
void volume_check_at_rest(const struct mount *m, write_set found);
/** volume_check_deletion() - V3 for a copy that has just been deleted. */
void volume_check_deletion(const struct copy *c);
/** volume_check_wait() - V4 for a task that begins to wait with the code @reason. */
void volume_check_wait(const struct data_service *d, uint64_t slot, uint32_t reason);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * check.h - the oracles V1 to V4 for the services of workload.h. A violation calls sim_fail(). */
#ifndef SWARM_TESTS_SIM_SYSTEM_VOLUME_CHECK_H
#define SWARM_TESTS_SIM_SYSTEM_VOLUME_CHECK_H

#include "tests/sim/system/volume/copies.h"

/** volume_check_observe() - watch cluster.committed. Call it again after a restore. */
void volume_check_observe(void);
/** volume_check_start() - V1 for @task, which starts on @n; then write to its volumes. Tasks of other
 * services are ignored. */
void volume_check_start(const struct node *n, uint64_t task);
/** volume_check_deletion() - V3 for a copy that is about to be deleted. */
void volume_check_deletion(const struct copy *c);
/** volume_check_at_rest() - V1 for the running tasks, V2 and V4. */
void volume_check_at_rest(void);
/** volume_check_has_problem() - true if the committed state gives @service a problem of the stored kind @of_kind. */
bool volume_check_has_problem(const char *of_kind, const char *service);

/** volume_check_use_requested() - the operator chooses @c. Return: the argument for
 * volume_check_use_answered(), which must get the response. */
void *volume_check_use_requested(const struct copy *c);
client_done volume_check_use_answered;

#endif

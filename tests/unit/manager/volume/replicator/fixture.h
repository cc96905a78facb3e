/* SPDX-License-Identifier: Apache-2.0
 * fixture.h - the cluster of a test, with what the scenarios and the random schedules both do to it.
 * Nodes are given by their index. */
#ifndef SWARM_TESTS_UNIT_MANAGER_VOLUME_REPLICATOR_FIXTURE_H
#define SWARM_TESTS_UNIT_MANAGER_VOLUME_REPLICATOR_FIXTURE_H

#include "tests/unit/manager/volume/replicator/world.h"

#define DRAIN SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN
#define GIB   ((uint64_t)1 << 30)

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

extern struct world w;
extern struct sw_err request_err; /* of the last request() that failed */

/** setup() - initialize `w` for one test. teardown() frees it. Return: always 0. */
int setup(void **state);
int teardown(void **state);

/** add_mount() - append a mount of the volume @source. Return: the mount, which @s owns. */
Swarm__V1__Mount *add_mount(Swarm__V1__Service *s, const char *source, bool replicated);
/** service_with() - a service with one replica that mounts the replicated @volume. */
Swarm__V1__Service *service_with(const char *name, const char *volume);
/** request() - a command of "swarm volume". @node: -1 for none. Return: as replicator_request(). */
int request(enum replicator_action action, const char *name, int node, uint64_t size);

const Swarm__V1__ReplicatedVolume *record(const char *name);
/** summary() - the state, the primary and the standby, such as "protected n0 n1". Static. */
const char *summary(const char *name);
/** task() - the task in the first slot of @service. */
const Swarm__V1__Task *task(uint64_t service);
/** runs_on() - the node of that task; -1 if it does not run. */
int runs_on(uint64_t service);

#endif

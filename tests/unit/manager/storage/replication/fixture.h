/* SPDX-License-Identifier: Apache-2.0
 * fixture.h - the cluster of a test, with what the scenarios and the random schedules both do to it.
 * Nodes are given by their index. */
#ifndef SWARM_TESTS_UNIT_MANAGER_STORAGE_REPLICATION_FIXTURE_H
#define SWARM_TESTS_UNIT_MANAGER_STORAGE_REPLICATION_FIXTURE_H

#include "tests/unit/manager/storage/replication/world.h"

#define DRAIN SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN
#define GIB   ((uint64_t)1 << 30)

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

#define LOST_VOLUME_S 600 /* the default of swarm.lost-volume */

#define assert_contains(text, part)                                                                \
    assert_string_equal(strstr(text, part) != NULL ? (part) : (text), part)
#define assert_volume(name, expected) assert_string_equal(summary(name), expected)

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

/** deploy() - create the service @s, which is owned, and run until it has started. Return: its key. */
uint64_t deploy(Swarm__V1__Service *s);
/** deploy_db() - the service "db" on n0, with the volume "data" and its standby on n1. */
uint64_t deploy_db(void);
/** deploy_db_with_a_local_volume() - likewise, and with the local volume "files". */
uint64_t deploy_db_with_a_local_volume(void);
/** deploy_db_whose_second_volume_loses_its_standby() - the service "db" with two volumes, of which only one
 * can still use the standby. */
uint64_t deploy_db_whose_second_volume_loses_its_standby(void);
/** set_replicated() - change the driver of the first mount of @service. */
void set_replicated(uint64_t service, bool replicated);
/** power() - world_power(), and then world_run(). */
void power(int node, bool on, unsigned seconds);
/** has_files() - true if @node has an image of the first volume. */
bool has_files(int node);
/** problem_kinds() - those of all volumes, separated by spaces. Static. */
const char *problem_kinds(void);

#endif

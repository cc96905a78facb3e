/* SPDX-License-Identifier: Apache-2.0
 * fixture.h - a model leader with the nodes n0 to n2, and services that mount the volume "data". */
#ifndef SWARM_TESTS_UNIT_MANAGER_VOLUME_FIXTURE_H
#define SWARM_TESTS_UNIT_MANAGER_VOLUME_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "manager/volume/record.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)
#define IDENTITY(...)                                                                              \
    (&(Swarm__V1__VolumeIdentity){                                                                 \
        PROTOBUF_C_MESSAGE_INIT(&swarm__v1__volume_identity__descriptor), __VA_ARGS__ })

extern struct model m;
extern uint64_t n[3]; /* node keys */

Swarm__V1__NodeDescription *describe(struct txn *x, uint64_t node);
Swarm__V1__Cluster *edit_cluster(struct txn *x);
uint64_t join(const char *name);
int setup(void **state);
int teardown(void **state);
void report(uint64_t node, const char *name, const Swarm__V1__VolumeIdentity *identity);
/** vanish() - the node's last volume disappears. */
void vanish(uint64_t node, bool by_user);
/** run() - nodes create the volumes of their running tasks. The first one gets the ID 101. */
void run(void);
void pass(int64_t seconds);
void set_state(uint64_t node, Swarm__V1__NodeState state);
Swarm__V1__Service *mounting(Swarm__V1__Service *s, const char *volume);
uint64_t create(Swarm__V1__Service *s, const char *policy);
Swarm__V1__Service *on_n2(Swarm__V1__Service *s);
Swarm__V1__Service *reader(void);
uint64_t database(const char *policy);
const Swarm__V1__Task *task(uint64_t service, uint64_t slot);
void scale(uint64_t service, uint64_t replicas);
const char *state_on(uint64_t node);
/** use() - returns the error's message, or "". */
const char *use(uint64_t node, const char *from);
/** constrain() - replaces the constraints as manager/api/control does. @constraint may be NULL. */
void constrain(uint64_t service, const char *constraint, bool rollback);
/** start_move() - the model has no loop for moves, so it stays in its first stage. */
void start_move(uint64_t source, uint64_t target);

#endif

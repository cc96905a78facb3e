/* SPDX-License-Identifier: Apache-2.0
 * address_loop.h - run the decisions of manager/service/address on the leader, and exchange orders and
 * reports with the nodes. It runs while there is a floating address. */
#ifndef SWARM_MANAGER_DAEMON_ADDRESS_LOOP_H
#define SWARM_MANAGER_DAEMON_ADDRESS_LOOP_H

#include "manager/leader/runner.h"

extern const struct leader_loop_ops address_loop_ops;

/** address_loop_new() - the state for address_loop_ops. @manager is borrowed, and must have its
 * dispatcher. */
void *address_loop_new(void *manager, struct leader_loop *loop);

#endif

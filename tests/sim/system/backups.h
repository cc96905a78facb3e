/* SPDX-License-Identifier: Apache-2.0
 * backups.h - stands in for swarm-snapshot, and checks the leader's runs (O19). */
#ifndef SWARM_TESTS_SIM_SYSTEM_BACKUPS_H
#define SWARM_TESTS_SIM_SYSTEM_BACKUPS_H

#include "common/rpc/rpc.h"

/** The row of SNAPSHOT_METHOD_RUN for the session of every node. */
extern const struct sw_rpc_method backups_method;

#endif

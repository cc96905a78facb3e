/* SPDX-License-Identifier: Apache-2.0
 * operator.h - an operator who keeps a file for each service, and sends commands through the API. */
#ifndef SWARM_TESTS_SIM_SYSTEM_COMBINATION_OPERATOR_H
#define SWARM_TESTS_SIM_SYSTEM_COMBINATION_OPERATOR_H

#include "tests/sim/system/cluster.h"

/** operator_start() - write the files and deploy them. */
void operator_start(void);
/** operator_act() - send a random command, and perhaps repeat it later while
 * cluster.clients_active is set. */
void operator_act(void);
/** operator_set_availability() - returns when the change is committed. Needs a working cluster. */
void operator_set_availability(const struct node *n, bool active);
/** operator_repair() - start every service and deploy a good image; returns when that is
 * committed, although it may be rolled back. Needs a working cluster. */
void operator_repair(void);
/** operator_promote_all() - promote each update that awaits it. */
void operator_promote_all(void);
/** operator_remove_busy_services() - remove those that would never be at rest, because of a schedule
 * or a bad image; returns when that is committed. Needs a working cluster. */
void operator_remove_busy_services(void);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * expected.h - what a node must know, built from the whole view without the catalog. Release each
 * result with pb_free(). */
#ifndef SWARM_TESTS_UNIT_MANAGER_DISPATCHER_EXPECTED_H
#define SWARM_TESTS_UNIT_MANAGER_DISPATCHER_EXPECTED_H

#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"

Swarm__V1__NetworkTable *expected_network(const struct view *v, const Swarm__V1__Network *net);
Swarm__V1__DataPlaneKeys *expected_keys(const struct view *v);
Swarm__V1__AssignedTask *expected_task(const struct view_task *t);

#endif

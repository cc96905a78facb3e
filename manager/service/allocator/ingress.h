/* SPDX-License-Identifier: Apache-2.0
 * ingress.h - enlarge the ingress network by adding a subnet to it. Pure.
 *
 * No existing address changes, so no task is restarted and no connection is lost. */
#ifndef SWARM_MANAGER_SERVICE_ALLOCATOR_INGRESS_H
#define SWARM_MANAGER_SERVICE_ALLOCATOR_INGRESS_H

#include "manager/view/network/subnets.h"
#include "manager/view/txn.h"

#define INGRESS_SUBNETS_MAX NETWORK_SUBNETS_MAX
/* A connection mark in a task has 24 bits to identify the address of a node. */
#define INGRESS_ADDRESSES_MAX (1u << 24)

/**
 * ingress_enlarge() - add the change to @x
 * @o:      the ingress network
 * @subnet: such as "10.200.0.0/16"; "" chooses one from the cluster's address pool, about four times
 *          as large as the network is
 *
 * Return: 0; SW_E_INVALID if @subnet is malformed or in use; SW_E_PRECONDITION if a limit is
 * reached. @x is unchanged after a failure.
 */
[[nodiscard]] int ingress_enlarge(const struct view *v, struct txn *x, const struct view_object *o,
                                  const char *subnet, struct sw_err *err);
/** ingress_check_growth() - what ingress_enlarge() would return for "", without a change. */
[[nodiscard]] int ingress_check_growth(const struct view *v, const struct txn *x,
                                       const struct view_object *o, struct sw_err *err);

#endif

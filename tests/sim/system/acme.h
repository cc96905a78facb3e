/* SPDX-License-Identifier: Apache-2.0
 * acme.h - a node's end of METHOD_ACME, with a CA that validates every name. Part of O16. */
#ifndef SWARM_TESTS_SIM_SYSTEM_ACME_H
#define SWARM_TESTS_SIM_SYSTEM_ACME_H

#include "common/rpc/rpc.h"

extern const struct sw_rpc_method acme_method;

/** acme_check() - at rest, each name in use has the only certificate that the CA has issued for it. */
void acme_check(void);

#endif

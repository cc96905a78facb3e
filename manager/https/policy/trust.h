/* SPDX-License-Identifier: Apache-2.0
 * trust.h - warn if containers are among those who may state a client's address. Pure.
 *
 * The proxy sees a container with an address of the ingress network or of the container's node. Of a
 * node's addresses, the managers know only two, and the destinations of its IPv4 routes. */
#ifndef SWARM_MANAGER_HTTPS_POLICY_TRUST_H
#define SWARM_MANAGER_HTTPS_POLICY_TRUST_H

#include "common/base/strs.h"
#include "manager/view/view.h"

/** https_trust_warn() - append at most one warning for the trusted proxies, and one for the senders of
 * the PROXY protocol; none while HTTPS is disabled. It reads all nodes if either list has entries. */
void https_trust_warn(const struct view *v, struct sw_strs *out);

#endif

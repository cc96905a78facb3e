/* SPDX-License-Identifier: Apache-2.0
 * floating_addresses.h - connect agent/address to the node's membership and policy. */
#ifndef SWARM_AGENT_FLOATING_ADDRESSES_H
#define SWARM_AGENT_FLOATING_ADDRESSES_H

#include "agent/address/address.h"
#include "agent/agent.h"

struct member;

/** floating_addresses_start() - call it just before member_start(). @o and @member are borrowed.
 * Return: release with addresses_free(), after member_stop(). */
struct addresses *floating_addresses_start(struct uv_loop_s *loop, const struct agent_options *o,
                                           struct member *member);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * floating_addresses.h - connect agent/net/address to the node's membership, policy and health check. */
#ifndef SWARM_AGENT_CLUSTER_ADAPTERS_FLOATING_ADDRESSES_H
#define SWARM_AGENT_CLUSTER_ADAPTERS_FLOATING_ADDRESSES_H

#include "agent/net/address/address.h"

struct https_health;
struct member;

struct floating_addresses_link {
    struct member *member;
    const struct https_health *https_health;
};

/** floating_addresses_start() - call it just before member_start(). All arguments are borrowed.
 * @policy: the path of the node's policy file.
 *
 * Return: release with addresses_free(), after member_stop(). */
struct addresses *floating_addresses_start(struct uv_loop_s *loop, const char *state_dir,
                                           const char *hook_dir, const char *policy,
                                           struct floating_addresses_link *link);

#endif

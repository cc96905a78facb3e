/* SPDX-License-Identifier: Apache-2.0
 * candidate.h - this node's part in one floating address: connects the election to the probes, the
 * interface and the hook. Private to this folder. */
#ifndef SWARM_AGENT_NET_ADDRESS_CANDIDATE_H
#define SWARM_AGENT_NET_ADDRESS_CANDIDATE_H

#include "agent/net/address/address.h"

struct address_candidate; /* opaque */

/** address_candidate_new() - @o and @order are copied. @ip is the parsed order->address.
 * @rebooted: @order is from before the last boot. */
struct address_candidate *address_candidate_new(const struct addresses_options *o, struct sw_ip ip,
                                                const Swarm__V1__AddressOrder *order,
                                                bool rebooted);
/** address_candidate_assign() - the leader has sent @order, which is copied. With NULL, the candidate
 * releases the address and then becomes idle. */
void address_candidate_assign(struct address_candidate *c, const Swarm__V1__AddressOrder *order);
/** address_candidate_tick() - call it every ELECTION_TICK_MS. Return: false if @c is idle. */
bool address_candidate_tick(struct address_candidate *c);
/** address_candidate_free() - stop, without removing the address. */
void address_candidate_free(struct address_candidate *c);

#endif

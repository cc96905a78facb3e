/* SPDX-License-Identifier: Apache-2.0
 * handover.h - forward the TCP connections that were open at a planned move to the previous holder,
 * which still has their conntrack entries. Blocks; any thread. */
#ifndef SWARM_AGENT_NET_ADDRESS_HANDOVER_H
#define SWARM_AGENT_NET_ADDRESS_HANDOVER_H

#include "agent/net/address/interface.h"

/* The tasks of a drained node get their stop signal within 5 s, and its proxy then has 30 s. A longer
 * time would hide from clients that the previous holder has been shut down since. */
#define ADDRESS_HANDOVER_S 40

/**
 * address_handover_start() - forward for ADDRESS_HANDOVER_S, even if swarmd exits
 * @previous: the previous holder, on the link of @interface
 *
 * Call it before @ip is added, so that the SYN of each of this node's own connections is seen.
 * Return: 0; an error of nft_run(), for example if the kernel lacks CONFIG_NFT_FWD_NETDEV.
 */
[[nodiscard]] int address_handover_start(struct sw_ip ip, const struct address_interface *interface,
                                         struct address_mac previous, struct sw_err *err);
/** address_handover_stop() - delete the rules for @ip, if there are any. */
void address_handover_stop(struct sw_ip ip);

#endif

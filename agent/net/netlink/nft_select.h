/* SPDX-License-Identifier: Apache-2.0
 * nft_select.h - libnftables in a process with more than a thousand descriptors.
 *
 * It waits with select(2), and the C library aborts when its socket has a number beyond FD_SETSIZE:
 * that many clients of the API are enough. It asks libmnl for the number, so we answer in libmnl's
 * place, with a duplicate at a low number that is kept for this. Freeing a number for the socket
 * would not do: another thread may take it. For nft.c alone; one transaction runs at a time. */
#ifndef SWARM_AGENT_NET_NETLINK_NFT_SELECT_H
#define SWARM_AGENT_NET_NETLINK_NFT_SELECT_H

/** nft_select_reserve() - keep that number, for good. The first call counts: make it early. */
void nft_select_reserve(void);
/** nft_select_release() - drop the duplicate, which would keep its network namespace alive. */
void nft_select_release(void);

#endif

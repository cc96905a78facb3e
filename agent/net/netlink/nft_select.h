/* SPDX-License-Identifier: Apache-2.0
 * nft_select.h - makes libnftables work in a process with more than FD_SETSIZE descriptors.
 *
 * libnftables waits with select(2), and the C library aborts if the socket's number is FD_SETSIZE
 * (1024) or higher. A thousand API clients are enough to cause that. libnftables gets the number
 * from mnl_socket_get_fd(), so this module interposes that function and returns a duplicate of the
 * socket at a low, reserved number. Closing a low descriptor just before the socket is opened would
 * not work, because another thread could take the number.
 *
 * Only nft.c uses this, for one transaction at a time. */
#ifndef SWARM_AGENT_NET_NETLINK_NFT_SELECT_H
#define SWARM_AGENT_NET_NETLINK_NFT_SELECT_H

/** nft_select_reserve() - reserve a low descriptor for the life of the process. Call it early;
 * later calls do nothing. */
void nft_select_reserve(void);
/** nft_select_release() - close the duplicate, which would keep its network namespace alive. */
void nft_select_release(void);

#endif

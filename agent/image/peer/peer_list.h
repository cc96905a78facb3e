/* SPDX-License-Identifier: Apache-2.0
 * peer_list.h - the order in which the holders of an image are tried.
 *
 * Each is dialed at its own address. One that fails may be behind NAT or a firewall, and is tried
 * once more through the leader: when no other is left, or when several have failed. */
#ifndef SWARM_AGENT_IMAGE_PEER_PEER_LIST_H
#define SWARM_AGENT_IMAGE_PEER_PEER_LIST_H

#include "agent/image/peer/peer_priv.h"

struct peer_list {
    char **addresses;
    uint64_t *nodes; /* in the same order; 0: it cannot be tried through the leader */
    size_t n;
    size_t dialed;   /* peers that were tried at their own address */
    size_t relayed;  /* peers that were considered for the leader */
    size_t current;  /* index of the present attempt */
    uint64_t holder; /* its node if it goes through the leader, otherwise 0 */
};

/** peer_list_init() - copy the peers of @opt. Release @l with peer_list_fini(). */
void peer_list_init(struct peer_list *l, const struct image_fetch_options *opt);
void peer_list_fini(struct peer_list *l);
/** peer_list_next() - begin the next attempt. Return: the address to dial, borrowed until the next
 * turn of the loop; NULL if none is left. */
const char *peer_list_next(struct peer_list *l, const struct image_fetcher *f);
/** peer_list_reached() - the present peer has the image, so a failure is not one of the network
 * path, and it is not tried again. */
void peer_list_reached(struct peer_list *l);

#endif

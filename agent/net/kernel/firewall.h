/* SPDX-License-Identifier: Apache-2.0
 * firewall.h - what the host's own firewall says and what must be added to it. Pure: its listing
 * in, commands out. */
#ifndef SWARM_AGENT_NET_KERNEL_FIREWALL_H
#define SWARM_AGENT_NET_KERNEL_FIREWALL_H

#include <stdbool.h>
#include <stddef.h>

#define FIREWALL_USER_CHAIN "DOCKER-USER"
#define FIREWALL_STEPS_MAX  8
#define FIREWALL_WORDS_MAX  8

/* One call of iptables: its words behind the program's name, NULL at the end. All text is static.
 */
struct firewall_step {
    const char *words[FIREWALL_WORDS_MAX];
};

/**
 * firewall_plan() - what is missing in iptables' filter table, or to be removed from it
 * @listing: output of "iptables -S"
 * @add: true: the administrator's chain comes first in FORWARD, then our links pass; false: nothing
 *       of ours is left, and the administrator's chain only when there is something in it
 * @out: room for FIREWALL_STEPS_MAX, to be done in this order, together
 *
 * Return: how many; 0: all is as it should be.
 */
size_t firewall_plan(const char *listing, bool add, struct firewall_step *out);

/** firewall_plan_link() - the same for one more link, which its network's maker named. @link: borrowed by
 * @out. */
size_t firewall_plan_link(const char *listing, const char *link, bool add,
                          struct firewall_step *out);

/** firewall_drops() - would this chain of somebody's own nftables table, as "nft list chain" prints
 * it, drop what we forward? */
bool firewall_drops(const char *chain);
/** firewall_knows_us() - does a table, or a chain, name our links? Then it was written with us in
 * mind. */
bool firewall_knows_us(const char *listing);

#endif

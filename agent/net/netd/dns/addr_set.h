/* SPDX-License-Identifier: Apache-2.0
 * addr_set.h - the distinct addresses of a name, as an array. An address that was added several
 * times stays until it is removed as often. Both take constant time. A zeroed struct is empty. */
#ifndef SWARM_AGENT_NET_NETD_DNS_ADDR_SET_H
#define SWARM_AGENT_NET_NETD_DNS_ADDR_SET_H

#include <stdint.h>

struct addr_set {
    uint32_t n;
    uint32_t cap;
    uint32_t *addrs;          /* @cap addresses, followed by @cap counts */
    struct sw_map *positions; /* address -> index + 1; NULL while the set is small */
};

[[nodiscard]] int addr_set_add(struct addr_set *s,
                               uint32_t addr); /* Return: 0; -ENOMEM: only fini is allowed */
[[nodiscard]] int addr_set_remove(struct addr_set *s, uint32_t addr); /* Return: the same */
void addr_set_fini(struct addr_set *s);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * subnets.h - the subnets of an overlay network, in a form that is quick to search. Pure. */
#ifndef SWARM_COMMON_BASE_SUBNETS_H
#define SWARM_COMMON_BASE_SUBNETS_H

#include <stddef.h>

#include "common/base/ip.h"

#define SW_SUBNETS_MAX 16

struct sw_subnets {
    size_t n;
    struct {
        uint32_t base, mask;
    } v4[SW_SUBNETS_MAX];
    struct sw_prefix v6; /* ip.len 0: none */
};

/** sw_subnets_add() - add an IPv4 subnet, unless @bits is 0 or there is no room. */
static inline void sw_subnets_add(struct sw_subnets *s, uint32_t addr, uint32_t bits)
{
    if (bits == 0 || s->n == SW_SUBNETS_MAX)
        return;
    s->v4[s->n].mask = bits < 32 ? UINT32_MAX << (32 - bits) : UINT32_MAX;
    s->v4[s->n].base = addr & s->v4[s->n].mask;
    s->n++;
}

static inline bool sw_subnets_has4(const struct sw_subnets *s, uint32_t addr)
{
    for (size_t i = 0; i < s->n; i++) {
        if ((addr & s->v4[i].mask) == s->v4[i].base)
            return true;
    }
    return false;
}

static inline bool sw_subnets_has6(const struct sw_subnets *s, struct sw_ip ip)
{
    return s->v6.ip.len != 0 && sw_prefix_has(s->v6, ip);
}

/** sw_subnets_addr4() - the IPv4 address that @ip was derived from; 0 if there is none. */
static inline uint32_t sw_subnets_addr4(const struct sw_subnets *s, struct sw_ip ip)
{
    return sw_ip6_extract(s->v6, s->v4[0].base, ip);
}

#endif

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/subnets.h"

size_t network_subnet_count(const Swarm__V1__Network *n)
{
    return n->subnet_len != 0 ? 1 + n->n_more_subnets : 0;
}

struct sw_prefix network_subnet(const Swarm__V1__Network *n, size_t i)
{
    if (i == 0)
        return sw_prefix4(n->subnet, n->subnet_len);
    return sw_prefix4(n->more_subnets[i - 1]->addr, n->more_subnets[i - 1]->len);
}

unsigned network_prefix_len(const Swarm__V1__Network *n, uint32_t addr)
{
    for (size_t i = 1; i < network_subnet_count(n); i++) {
        if (sw_prefix_has(network_subnet(n, i), sw_ip4(addr)))
            return network_subnet(n, i).bits;
    }
    return n->subnet_len;
}

bool network_overlaps(const Swarm__V1__Network *n, struct sw_prefix p)
{
    const Swarm__V1__IpamOptions *ipam = n->spec != NULL ? n->spec->ipam : NULL;
    struct sw_prefix requested;

    for (size_t i = 0; i < network_subnet_count(n); i++) {
        if (sw_prefix_overlap(network_subnet(n, i), p))
            return true;
    }
    return n->subnet_len == 0 && ipam != NULL && ipam->n_configs > 0 &&
           sw_prefix_parse(ipam->configs[0]->subnet, &requested) && sw_prefix_overlap(requested, p);
}

const Swarm__V1__SiteSubnet *network_hidden_route(const Swarm__V1__NodeDescription *d,
                                                  struct sw_prefix p)
{
    for (size_t i = 0; d != NULL && i < d->n_site_subnets; i++) {
        const Swarm__V1__SiteSubnet *s = d->site_subnets[i];

        if (s->subnet_len >= p.bits && sw_prefix_has(p, sw_ip4(s->subnet)))
            return s;
    }
    return NULL;
}

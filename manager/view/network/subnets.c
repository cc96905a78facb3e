/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/network/subnets.h"

#include <string.h>

#include "common/base/id.h"

static const Swarm__V1__IpamConfig *config_of(const Swarm__V1__NetworkSpec *spec, bool ip6,
                                              size_t i)
{
    const Swarm__V1__IpamOptions *ipam = spec != NULL ? spec->ipam : NULL;

    for (size_t k = 0; ipam != NULL && k < ipam->n_configs; k++) {
        if ((strchr(ipam->configs[k]->subnet, ':') != NULL) == ip6 && i-- == 0)
            return ipam->configs[k];
    }
    return NULL;
}

const Swarm__V1__IpamConfig *network_config4(const Swarm__V1__NetworkSpec *spec, size_t i)
{
    return config_of(spec, false, i);
}

const Swarm__V1__IpamConfig *network_config6(const Swarm__V1__NetworkSpec *spec)
{
    return config_of(spec, true, 0);
}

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

uint32_t network_gateway(const Swarm__V1__Network *n, size_t i)
{
    const Swarm__V1__IpamConfig *config = network_config4(n->spec, i);
    struct sw_prefix subnet = network_subnet(n, i);
    struct sw_ip ip;

    if (i == 0 && n->gateway != 0)
        return n->gateway;
    if (config != NULL && sw_ip_parse(config->gateway, &ip) && sw_prefix_has(subnet, ip))
        return sw_ip4_number(ip);
    return sw_ip4_number(subnet.ip) + 1;
}

struct sw_prefix network_subnet6(const Swarm__V1__Network *n)
{
    const Swarm__V1__IpamConfig *config;
    char text[SW_ID_CHARS + 1];
    struct sw_prefix p;
    struct sw_id id;

    if (n->spec == NULL || !n->spec->ipv6 || strcmp(n->spec->driver, "overlay") != 0)
        return (struct sw_prefix){ 0 };
    config = network_config6(n->spec);
    if (config != NULL && sw_prefix_parse(config->subnet, &p))
        return p;
    memcpy(id.b, n->meta->id.data, sizeof(id.b));
    sw_id_format(&id, text);
    return sw_prefix_unique_local(text);
}

struct sw_ip network_gateway6(const Swarm__V1__Network *n)
{
    const Swarm__V1__IpamConfig *config = network_config6(n->spec);
    struct sw_ip ip;

    if (config != NULL && sw_ip_parse(config->gateway, &ip))
        return ip;
    return sw_ip6_embed(network_subnet6(n), 1);
}

struct sw_prefix network_addr6(const Swarm__V1__Network *n, uint32_t addr)
{
    struct sw_prefix p = network_subnet6(n);

    p.ip = sw_ip6_embed(p, addr);
    return p;
}

uint32_t network_addr4(const Swarm__V1__Network *n, struct sw_ip ip)
{
    uint32_t addr =
        ip.len == 4 ? sw_ip4_number(ip) : sw_ip6_extract(network_subnet6(n), n->subnet, ip);

    for (size_t i = 0; i < network_subnet_count(n); i++) {
        if (sw_prefix_has(network_subnet(n, i), sw_ip4(addr)))
            return addr;
    }
    return 0;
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
    const Swarm__V1__IpamConfig *config;
    struct sw_prefix requested;

    if (p.ip.len == 16)
        return sw_prefix_overlap(network_subnet6(n), p);
    for (size_t i = 0; i < network_subnet_count(n); i++) {
        if (sw_prefix_overlap(network_subnet(n, i), p))
            return true;
    }
    for (size_t i = 0; n->subnet_len == 0 && (config = network_config4(n->spec, i)) != NULL; i++) {
        if (sw_prefix_parse(config->subnet, &requested) && sw_prefix_overlap(requested, p))
            return true;
    }
    return false;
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

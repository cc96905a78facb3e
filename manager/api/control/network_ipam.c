/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/network_ipam.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/view/each.h"
#include "manager/view/network/subnets.h"

#define INVALID "rpc error: code = InvalidArgument desc = "

#define IP6_MTU_MIN        1280 /* RFC 8200, section 5 */
#define IP6_LEN_MIN        8
#define IP6_LEN_ANY_IP4    96 /* the longest prefix with room for a whole IPv4 address */
#define DEFAULT_SUBNET_LEN 24

/* Loopback and the mapped IPv4 addresses, link-local and multicast (RFC 4291, section 2.4). */
static bool is_special6(struct sw_ip ip)
{
    return ip.b[0] == 0 || ip.b[0] == 0xff || sw_ip_is_link_local(ip);
}

static int parse_subnet(const char *s, struct sw_prefix *out, struct sw_err *err)
{
    bool parsed = sw_prefix_parse(s, out);

    if (strchr(s, ':') == NULL && (!parsed || out->bits < 8 || out->bits > 29))
        return sw_err_set(err, SW_E_INVALID,
                          INVALID "invalid subnet \"%s\": an IPv4 prefix of 8 to 29 bits is wanted",
                          s);
    if (!parsed || (out->ip.len == 16 && (out->bits < IP6_LEN_MIN || is_special6(out->ip))))
        return sw_err_set(err, SW_E_INVALID,
                          INVALID "invalid subnet \"%s\": expected a global or unique local IPv6 "
                                  "prefix, such as fd00:1::/64",
                          s);
    if (!sw_prefix_is_subnet(*out))
        return sw_err_set(err, SW_E_INVALID, INVALID "invalid subnet \"%s\": it has host bits set",
                          s);
    return 0;
}

/* Return: true if @s is an address in @subnet other than the network address. */
static bool is_host(const char *s, struct sw_prefix subnet)
{
    struct sw_ip ip;

    return sw_ip_parse(s, &ip) && sw_prefix_has(subnet, ip) && !sw_ip_equal(ip, subnet.ip);
}

static int check_range(const Swarm__V1__IpamConfig *c, struct sw_prefix subnet, struct sw_err *err)
{
    struct sw_prefix range;

    if (c->range[0] == '\0')
        return 0;
    if (subnet.ip.len == 16)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "IPAM.Config: IPRange in an IPv6 subnet is not supported by swarmd: IPv6 "
                          "addresses are derived from IPv4 addresses, so restrict the IPv4 subnet");
    if (!sw_prefix_parse(c->range, &range) || !sw_prefix_is_subnet(range) ||
        !sw_prefix_has(subnet, range.ip) || range.bits < subnet.bits)
        return sw_err_set(err, SW_E_INVALID, INVALID "IP range \"%s\" is not a subnet of %s",
                          c->range, c->subnet);
    return 0;
}

static int check_addresses(const Swarm__V1__IpamConfig *c, struct sw_prefix subnet,
                           struct sw_err *err)
{
    if (c->gateway[0] != '\0' && !is_host(c->gateway, subnet))
        return sw_err_set(err, SW_E_INVALID,
                          INVALID "gateway \"%s\" is not an address of subnet %s", c->gateway,
                          c->subnet);
    for (size_t i = 0; i < c->n_reserved; i++) {
        if (!is_host(c->reserved[i]->value, subnet))
            return sw_err_set(err, SW_E_INVALID,
                              INVALID "auxiliary address \"%s\" is not an address of subnet %s",
                              c->reserved[i]->value, c->subnet);
    }
    return 0;
}

/* Check configuration number @at against the earlier ones, and against other networks. */
static int check_overlap(const struct view *v, const Swarm__V1__IpamOptions *ipam, size_t at,
                         struct sw_prefix subnet, struct sw_err *err)
{
    const char *text = ipam->configs[at]->subnet;
    struct sw_prefix other;

    for (size_t i = 0; i < at; i++) {
        if (!sw_prefix_parse(ipam->configs[i]->subnet, &other))
            continue;
        if (other.ip.len == 16 && subnet.ip.len == 16)
            return sw_err_set(err, SW_E_UNSUPPORTED,
                              "IPAM.Config: a second IPv6 subnet is not supported by swarmd");
        if (sw_prefix_overlap(other, subnet))
            return sw_err_set(err, SW_E_INVALID, INVALID "subnet %s overlaps with subnet %s", text,
                              ipam->configs[i]->subnet);
    }
    view_each(o, v, VIEW_NETWORK)
    {
        if (network_overlaps(o->msg, subnet))
            return sw_err_set(err, SW_E_INVALID, INVALID "subnet %s overlaps with network %s", text,
                              o->name);
    }
    return 0;
}

/* The longest IPv6 prefix that leaves a different address for each IPv4 address of the network. */
static unsigned longest_prefix6(const struct view *v, const Swarm__V1__NetworkSpec *spec)
{
    const Swarm__V1__IpamConfig *first = network_config4(spec, 0);
    const Swarm__V1__Cluster *c = view_cluster(v);
    struct sw_prefix subnet;

    if (spec->ingress || network_config4(spec, 1) != NULL)
        return IP6_LEN_ANY_IP4;
    if (first != NULL && sw_prefix_parse(first->subnet, &subnet))
        return IP6_LEN_ANY_IP4 + subnet.bits;
    return IP6_LEN_ANY_IP4 + (c != NULL && c->subnet_len != 0 ? c->subnet_len : DEFAULT_SUBNET_LEN);
}

static int check_ip6(const struct view *v, const Swarm__V1__NetworkSpec *spec, struct sw_err *err)
{
    const Swarm__V1__IpamConfig *c = network_config6(spec);
    struct sw_prefix subnet;

    if (spec->ipv6 && spec->mtu != 0 && spec->mtu < IP6_MTU_MIN)
        return sw_err_set(err, SW_E_INVALID, INVALID "IPv6 needs an MTU of at least %d, not %u",
                          IP6_MTU_MIN, spec->mtu);
    if (c == NULL || !sw_prefix_parse(c->subnet, &subnet))
        return 0;
    if (!spec->ipv6)
        return sw_err_set(err, SW_E_INVALID, INVALID "subnet %s needs --ipv6 (EnableIPv6)",
                          c->subnet);
    if (subnet.bits > longest_prefix6(v, spec))
        return sw_err_set(err, SW_E_INVALID,
                          INVALID "subnet %s is too small for the network's IPv4 addresses: use a "
                                  "prefix of at most %u bits",
                          c->subnet, longest_prefix6(v, spec));
    return 0;
}

int network_ipam_check(const struct view *v, const Swarm__V1__NetworkSpec *spec, struct sw_err *err)
{
    if (network_config4(spec, NETWORK_SUBNETS_MAX) != NULL)
        return sw_err_set(err, SW_E_INVALID, INVALID "a network can have at most %d IPv4 subnets",
                          NETWORK_SUBNETS_MAX);
    for (size_t i = 0; spec->ipam != NULL && i < spec->ipam->n_configs; i++) {
        const Swarm__V1__IpamConfig *c = spec->ipam->configs[i];
        struct sw_prefix subnet;

        if (c->subnet[0] == '\0' && c->n_reserved == 0 && network_config4(spec, 1) == NULL)
            continue; /* the allocator chooses */
        if (parse_subnet(c->subnet, &subnet, err) < 0 || check_addresses(c, subnet, err) < 0 ||
            check_overlap(v, spec->ipam, i, subnet, err) < 0 || check_range(c, subnet, err) < 0)
            return err->code;
    }
    return check_ip6(v, spec, err);
}

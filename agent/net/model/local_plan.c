/* SPDX-License-Identifier: Apache-2.0
 * local_plan.c - validates the request for a local network and fills in its defaults. Does no I/O.
 *
 * Source of the error messages: moby api/types/network/ipam.go and libnetwork, API 1.44. */
#include <linux/if_link.h>
#include <stdio.h>
#include <string.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/local.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/base/parse.h"
#include "proto/label_list.h"
#include "proto/pb.h"

#define LEN_MIN 8 /* IPv4 prefix length; the same limits as in table.c */
#define LEN_MAX 31
#define MTU_MIN 576
#define MTU_MAX 65000

const char *net_local_option(const Swarm__V1__LocalNetwork *l, const char *name)
{
    return label_list_get(l->n_options, l->options, name);
}

bool net_local_is_ipvlan(const Swarm__V1__LocalNetwork *l)
{
    return strcmp(l->driver, "ipvlan") == 0;
}

bool net_local_is_macvlan(const Swarm__V1__LocalNetwork *l)
{
    return strcmp(l->driver, "macvlan") == 0 || net_local_is_ipvlan(l);
}

bool net_local_macvlan_mode(const Swarm__V1__LocalNetwork *l, uint32_t *out)
{
    static const struct {
        const char *name;
        uint32_t mode;
        bool ipvlan;
    } modes[] = { { "", MACVLAN_MODE_BRIDGE, false },
                  { "bridge", MACVLAN_MODE_BRIDGE, false },
                  { "private", MACVLAN_MODE_PRIVATE, false },
                  { "vepa", MACVLAN_MODE_VEPA, false },
                  { "passthru", MACVLAN_MODE_PASSTHRU, false },
                  { "", IPVLAN_MODE_L2, true },
                  { "l2", IPVLAN_MODE_L2, true },
                  { "l3", IPVLAN_MODE_L3, true },
                  { "l3s", IPVLAN_MODE_L3S, true } };
    bool ipvlan = net_local_is_ipvlan(l);
    const char *text = net_local_option(l, ipvlan ? NET_LOCAL_IP_MODE : NET_LOCAL_MAC_MODE);

    for (size_t i = 0; i < SW_ARRAY_LEN(modes); i++) {
        if (modes[i].ipvlan != ipvlan || strcmp(modes[i].name, text != NULL ? text : "") != 0)
            continue;
        *out = modes[i].mode;
        return true;
    }
    return false;
}

bool net_local_option_enabled(const Swarm__V1__LocalNetwork *l, const char *name)
{
    return sw_bool_or(net_local_option(l, name), SW_BOOL_GO, true);
}

/* ---- checks ---------------------------------------------------------------------------------- */

static struct sw_prefix masked(struct sw_prefix p)
{
    for (unsigned bit = p.bits; bit < 8u * p.ip.len; bit++)
        p.ip.b[bit / 8] &= (uint8_t) ~(0x80 >> bit % 8);
    return p;
}

static int invalid_config(struct sw_err *err, const char *what, const char *name, const char *why)
{
    return sw_err_set(err, SW_E_INVALID, "invalid network config:\ninvalid %s %s: %s", what, name,
                      why);
}

/* Check that the address @text is in subnet @in. @what ("gateway" or "auxiliary address") and @name
 * are for the error message. */
static int check_address(const struct sw_prefix *in, const char *what, const char *name,
                         const char *text, struct sw_err *err)
{
    char why[128];
    struct sw_ip ip;

    if (text[0] == '\0')
        return 0;
    if (!sw_ip_parse(text, &ip))
        return invalid_config(err, what, name, "invalid address");
    if (sw_prefix_has(*in, ip))
        return 0;
    (void)snprintf(why, sizeof(why), "parent subnet %s doesn't contain this address",
                   sw_prefix_text(*in).s);
    return invalid_config(err, what, name, why);
}

static int check_range(const struct sw_prefix *in, const char *text, struct sw_err *err)
{
    struct sw_prefix p;
    char why[160] = "";

    if (text[0] == '\0')
        return 0;
    if (!sw_prefix_parse(text, &p))
        return invalid_config(err, "ip-range", text, "invalid CIDR block notation");
    if (p.bits < in->bits)
        (void)snprintf(why, sizeof(why), "CIDR block is bigger than its parent subnet %s",
                       sw_prefix_text(*in).s);
    else if (!sw_prefix_is_subnet(p))
        (void)snprintf(why, sizeof(why), "it should be %s", sw_prefix_text(masked(p)).s);
    else if (!sw_prefix_overlap(*in, p))
        (void)snprintf(why, sizeof(why), "parent subnet %s doesn't contain ip-range",
                       sw_prefix_text(*in).s);
    return why[0] != '\0' ? invalid_config(err, "ip-range", text, why) : 0;
}

static int check_subnet(const Swarm__V1__LocalSubnet *s, struct sw_prefix *out, struct sw_err *err)
{
    int r;

    if (!sw_prefix_parse(s->subnet, out))
        return invalid_config(err, "subnet", s->subnet, "invalid CIDR block notation");
    if (!sw_prefix_is_subnet(*out)) {
        char why[80];

        (void)snprintf(why, sizeof(why), "it should be %s", sw_prefix_text(masked(*out)).s);
        return invalid_config(err, "subnet", s->subnet, why);
    }
    r = check_range(out, s->range, err);
    if (r == 0)
        r = check_address(out, "gateway", s->gateway, s->gateway, err);
    for (size_t i = 0; r == 0 && i < s->n_reserved; i++)
        r = check_address(out, "auxiliary address", s->reserved[i]->key, s->reserved[i]->value,
                          err);
    return r;
}

static bool overlaps(const struct sw_prefix *p, const struct sw_prefix *list, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (sw_prefix_overlap(*p, list[i]))
            return true;
    return false;
}

/* ---- choices --------------------------------------------------------------------------------- */

static void put_subnet(Swarm__V1__LocalNetwork *l, const struct sw_prefix *p, struct sw_ip gateway)
{
    Swarm__V1__LocalSubnet *s = pb_new(&swarm__v1__local_subnet__descriptor);

    pb_set_string(&s->subnet, sw_prefix_text(*p).s);
    pb_set_string(&s->gateway, sw_ip_text(gateway).s);
    pb_add(&l->n_subnets, &l->subnets, s);
}

/* Choose a unique local /64 (RFC 4193) from the network's random ID, so that a collision is
 * unlikely. */
static void choose_subnet6(const Swarm__V1__NetworkTable *t)
{
    struct sw_prefix p = { .ip = { .len = 16, .b = { 0xfd } }, .bits = 64 };
    struct sw_ip gateway;

    if (t->local->swarm_scope) /* its ID is not hexadecimal */
        p = sw_prefix_unique_local(t->id);
    else
        (void)sw_hex_parse(t->id, p.ip.b + 1, 7);
    gateway = p.ip;
    gateway.b[15] = 1;
    put_subnet(t->local, &p, gateway);
}

static bool is_nearby(struct sw_prefix p, const struct net_local_taken *taken, uint8_t min_len)
{
    for (size_t i = 0; i < taken->n_nearby; i++)
        if (taken->nearby[i].bits >= min_len && sw_prefix_overlap(p, taken->nearby[i]))
            return true;
    return false;
}

static bool find_subnet(const struct net_local_taken *taken, uint8_t nearby_len,
                        struct sw_prefix *out)
{
    const struct net_pool *pools;
    size_t n = net_defaults_pools(taken->defaults, &pools);

    for (size_t i = 0; i < n; i++) {
        for (uint32_t k = 0; k < pools[i].count; k++) {
            *out = sw_prefix4(net_pool_at(&pools[i], k), pools[i].len);
            if (!overlaps(out, taken->networks, taken->n_networks) &&
                !overlaps(out, taken->routes, taken->n_routes) &&
                !is_nearby(*out, taken, nearby_len))
                return true;
        }
    }
    return false;
}

static int choose_subnet(Swarm__V1__LocalNetwork *l, const struct net_local_taken *taken,
                         struct sw_prefix *out, struct sw_err *err)
{
    for (size_t pass = 0; pass < NET_NEARBY_PASSES; pass++) {
        if (find_subnet(taken, net_nearby_min_len[pass], out)) {
            put_subnet(l, out, sw_ip4(sw_ip4_number(out->ip) + 1));
            return 0;
        }
    }
    return sw_err_set(err, SW_E_EXHAUSTED,
                      "could not find an available, non-overlapping IPv4 address pool among the "
                      "defaults to assign to the network");
}

static int take_subnet(Swarm__V1__NetworkTable *t, const Swarm__V1__LocalSubnet *s,
                       const struct sw_prefix *p, struct sw_err *err)
{
    struct sw_ip gateway;

    if (p->bits < LEN_MIN || p->bits > LEN_MAX)
        return invalid_config(err, "subnet", s->subnet,
                              "a length of 8 to 31 is supported by swarmd");
    t->subnet = sw_ip4_number(p->ip);
    t->subnet_len = p->bits;
    t->gateway = t->subnet + (p->bits < 31); /* the first host address */
    if (sw_ip_parse(s->gateway, &gateway))
        t->gateway = sw_ip4_number(gateway);
    return 0;
}

static int plan_subnets(Swarm__V1__NetworkTable *t, const struct net_local_taken *taken,
                        struct sw_err *err)
{
    Swarm__V1__LocalNetwork *l = t->local;
    struct sw_prefix p;
    bool has_ip6 = false;
    int r = 0;

    for (size_t i = 0; r == 0 && i < l->n_subnets; i++) {
        if (sw_prefix_parse(l->subnets[i]->subnet, &p) &&
            (p.ip.len == 16 ? !l->ipv6 : l->ipv4_disabled))
            continue; /* its family is disabled: the subnet is only stored */
        r = check_subnet(l->subnets[i], &p, err);
        if (r == 0 && overlaps(&p, taken->networks, taken->n_networks))
            r = sw_err_set(err, SW_E_FORBIDDEN,
                           "invalid pool request: Pool overlaps with other one on this address "
                           "space");
        if (r < 0)
            return r;
        if (p.ip.len == 16 ? has_ip6 : t->subnet_len != 0)
            return sw_err_set(err, SW_E_INVALID, "%s driver doesn't support multiple subnets",
                              l->driver[0] != '\0' ? l->driver : "bridge");
        if (p.ip.len == 16)
            has_ip6 = true;
        else
            r = take_subnet(t, l->subnets[i], &p, err);
    }
    if (l->ipv4_disabled)
        t->subnet_len = 32;
    if (r == 0 && l->ipv6 && !has_ip6)
        choose_subnet6(t);
    if (r < 0 || t->subnet_len != 0)
        return r;
    l->chosen = true;
    r = choose_subnet(l, taken, &p, err);
    return r == 0 ? take_subnet(t, l->subnets[l->n_subnets - 1], &p, err) : r;
}

static int plan_mtu(Swarm__V1__NetworkTable *t, struct sw_err *err)
{
    const char *text = net_local_option(t->local, NET_LOCAL_MTU);
    uint64_t mtu;

    if (text == NULL || text[0] == '\0')
        return 0;
    if (sw_uint_parse(text, MTU_MAX, &mtu) < 0 || (mtu != 0 && mtu < MTU_MIN))
        return sw_err_set(err, SW_E_INVALID, "invalid value for " NET_LOCAL_MTU ": %s", text);
    t->mtu = (uint32_t)mtu;
    return 0;
}

/* ---- the whole request ----------------------------------------------------------------------- */

static int check_macvlan(const Swarm__V1__LocalNetwork *l, struct sw_err *err)
{
    const char *parent = net_local_option(l, NET_LOCAL_PARENT);
    uint32_t mode;

    if (parent != NULL && strlen(parent) >= IFNAMSIZ)
        return sw_err_set(err, SW_E_INVALID, "-o parent interface was not found on the host: %s",
                          parent);
    if (!net_local_macvlan_mode(l, &mode))
        return sw_err_set(
            err, SW_E_INVALID, "requested %s mode '%s' is not valid", l->driver,
            net_local_option(l, net_local_is_ipvlan(l) ? NET_LOCAL_IP_MODE : NET_LOCAL_MAC_MODE));
    return 0;
}

static int check_name_and_options(const Swarm__V1__NetworkTable *t, struct sw_err *err)
{
    const char *driver = t->local->driver;
    const char *link = net_local_option(t->local, NET_LOCAL_LINK);
    const char *host = net_local_option(t->local, NET_LOCAL_HOST_ADDR);
    struct sw_ip ip;

    if (t->name[strspn(t->name, " \t\n")] == '\0')
        return sw_err_set(err, SW_E_INVALID, "invalid name: name is empty");
    if (net_local_is_macvlan(t->local))
        return check_macvlan(t->local, err);
    if (driver[0] != '\0' && strcmp(driver, "bridge") != 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "plugin \"%s\" not found", driver);
    /* nftables and iptables treat a trailing * or + in an interface name as a wildcard. */
    if (link != NULL &&
        (link[0] == '\0' || strlen(link) >= IFNAMSIZ || strpbrk(link, "/ \t\n\"") != NULL ||
         strchr("*+", link[strlen(link) - 1]) != NULL || strcmp(link, ".") == 0 ||
         strcmp(link, "..") == 0))
        return sw_err_set(err, SW_E_INVALID, "invalid bridge name: %s", link);
    if (host != NULL && host[0] != '\0' && !sw_ip_parse(host, &ip))
        return sw_err_set(err, SW_E_INVALID, "invalid ipv4 address for default binding: %s", host);
    return 0;
}

/* The driver options are an alternative to the fields EnableIPv4 and EnableIPv6. */
static int plan_families(Swarm__V1__LocalNetwork *l, struct sw_err *err)
{
    bool ip4 = true;
    bool ip6 = false;

    if (local_options_bool(l, NET_LOCAL_IPV4, &ip4, err) < 0 ||
        local_options_bool(l, NET_LOCAL_IPV6, &ip6, err) < 0)
        return err->code;
    l->ipv4_disabled = l->ipv4_disabled || !ip4;
    l->ipv6 = l->ipv6 || ip6;
    if (l->ipv4_disabled && l->swarm_scope)
        return sw_err_set(err, SW_E_INVALID, "IPv4 cannot be disabled in a Swarm scoped network");
    return l->ipv4_disabled && !l->ipv6
               ? sw_err_set(err, SW_E_INVALID, "IPv4 or IPv6 must be enabled")
               : 0;
}

static int check_more_options(const Swarm__V1__NetworkTable *t, struct sw_err *err)
{
    struct local_options options;
    bool on;
    int r;

    /* The managers may have stored any text for these two, which has always meant true. */
    if (!t->local->swarm_scope &&
        (local_options_bool(t->local, NET_LOCAL_ICC, &on, err) < 0 ||
         local_options_bool(t->local, NET_LOCAL_MASQUERADE, &on, err) < 0))
        return err->code;
    r = local_options_read(t, &options, err);
    /* The tasks on an existing network of the swarm must still start. */
    return r == SW_E_UNSUPPORTED && t->local->swarm_scope ? 0 : r;
}

int net_local_check_address(const Swarm__V1__NetworkTable *t, struct sw_ip ip, struct sw_err *err)
{
    const Swarm__V1__LocalNetwork *l = t->local;
    struct sw_prefix p;

    if (ip.len == 0)
        return 0;
    if (ip.len == 4 && l->chosen)
        return sw_err_set(err, SW_E_INVALID,
                          "user specified IP address is supported only when connecting to "
                          "networks with user configured subnets");
    for (size_t i = 0; i < l->n_subnets && (ip.len == 16 ? l->ipv6 : !l->ipv4_disabled); i++)
        if (sw_prefix_parse(l->subnets[i]->subnet, &p) && sw_prefix_has(p, ip))
            return 0;
    return sw_err_set(err, SW_E_INVALID, NET_LOCAL_OUTSIDE, sw_ip_text(ip).s);
}

int net_local_plan(Swarm__V1__NetworkTable *t, const struct net_local_taken *taken,
                   struct sw_err *err)
{
    const char *link = net_local_option(t->local, NET_LOCAL_LINK);
    char generated[NET_IFNAME_MAX];
    int r = check_name_and_options(t, err);

    if (r == 0)
        r = check_more_options(t, err);
    if (r == 0)
        r = plan_families(t->local, err);
    if (r == 0)
        r = plan_mtu(t, err);
    if (r == 0)
        r = plan_subnets(t, taken, err);
    if (r < 0)
        return r;
    if (net_local_is_macvlan(t->local)) {
        link = net_local_option(t->local, NET_LOCAL_PARENT);
        link = link != NULL ? link : "";
    } else if (link == NULL) {
        name_of_net(generated, KERN_LOCAL_LINK, t->key);
        link = generated;
    }
    pb_set_string(&t->local->link, link);
    if (t->local->driver[0] == '\0')
        pb_set_string(&t->local->driver, "bridge");
    if (t->local->ipam_driver[0] == '\0')
        pb_set_string(&t->local->ipam_driver, "default");
    return 0;
}

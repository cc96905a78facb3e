/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/model/local_options.h"

#include <stdio.h>
#include <string.h>

#include "agent/net/local.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/rules/endpoint_options.h"
#include "common/rules/network_options.h"

#define MODE_IPV4    "com.docker.network.bridge.gateway_mode_ipv4"
#define MODE_IPV6    "com.docker.network.bridge.gateway_mode_ipv6"
#define INHIBIT_IPV4 "com.docker.network.bridge.inhibit_ipv4"
#define TRUSTED      "com.docker.network.bridge.trusted_host_interfaces"
#define HOST_IPV4    "com.docker.network.host_ipv4"
#define HOST_IPV6    "com.docker.network.host_ipv6"
#define IFACE_PREFIX "com.docker.network.container_iface_prefix"

static int invalid(const char *name, const char *value, const char *why, struct sw_err *err)
{
    return sw_err_set(err, SW_E_INVALID, "failed to parse %s value: %s (%s)", name, value, why);
}

int local_options_bool(const Swarm__V1__LocalNetwork *l, const char *name, bool *value,
                       struct sw_err *err)
{
    const char *text = net_local_option(l, name);

    if (text == NULL || sw_bool_parse(text, SW_BOOL_GO, value) == 0)
        return 0;
    return invalid(name, text, "not a boolean", err);
}

static int read_mode(const Swarm__V1__NetworkTable *t, const char *name, struct local_family *out,
                     struct sw_err *err)
{
    static const char *const modes[] = { [LOCAL_NAT] = "nat",
                                         [LOCAL_NAT_UNPROTECTED] = "nat-unprotected",
                                         [LOCAL_ROUTED] = "routed",
                                         [LOCAL_ISOLATED] = "isolated" };
    const char *text = net_local_option(t->local, name);
    size_t i = 0;

    if (text == NULL)
        return 0;
    while (i < SW_ARRAY_LEN(modes) && strcmp(text, modes[i]) != 0)
        i++;
    if (i == SW_ARRAY_LEN(modes))
        return invalid(name, text, "unknown gateway mode", err);
    /* "internal" is given with the network that copies a config-only network. */
    if (i == LOCAL_ISOLATED && !t->internal && !t->local->config_only)
        return sw_err_set(err, SW_E_INVALID,
                          "gateway mode 'isolated' can only be used for an internal network");
    if (!t->internal || i == LOCAL_ISOLATED) /* nothing is routed to an internal network */
        out->mode = (enum local_gateway_mode)i;
    out->no_address = i == LOCAL_ISOLATED;
    return 0;
}

/* @len: of the address, in bytes. */
static int read_snat(const Swarm__V1__LocalNetwork *l, const char *name, uint8_t len,
                     struct local_family *out, struct sw_err *err)
{
    const char *text = net_local_option(l, name);
    struct sw_ip ip;

    if (text == NULL)
        return 0;
    if (!sw_ip_parse(text, &ip) || ip.len != len)
        return invalid(name, text, len == 4 ? "not an IPv4 address" : "not an IPv6 address", err);
    out->snat = ip;
    return 0;
}

static bool is_trusted(const struct local_options *o, const char *link)
{
    for (size_t i = 0; i < o->n_trusted; i++)
        if (strcmp(o->trusted[i], link) == 0)
            return true;
    return false;
}

static int read_trusted(const Swarm__V1__LocalNetwork *l, struct local_options *out,
                        struct sw_err *err)
{
    const char *text = net_local_option(l, TRUSTED);

    for (const char *at = text; at != NULL && *at != '\0';) {
        size_t len = strcspn(at, ":");
        char link[IFNAMSIZ];

        (void)snprintf(link, sizeof(link), "%.*s", (int)len, at);
        at += len + (at[len] == ':');
        if (len == 0 || (len < sizeof(link) && is_trusted(out, link)))
            continue;
        if (len >= sizeof(link) || !sw_link_name_is_valid(link))
            return invalid(TRUSTED, text, "invalid interface name", err);
        if (out->n_trusted == LOCAL_TRUSTED_MAX)
            return invalid(TRUSTED, text, "more than 8 interfaces", err);
        memcpy(out->trusted[out->n_trusted++], link, sizeof(link));
    }
    return 0;
}

static int read_bridge(const Swarm__V1__NetworkTable *t, struct local_options *out,
                       struct sw_err *err)
{
    bool inhibit = false;

    if (read_mode(t, MODE_IPV4, &out->ip4, err) < 0 ||
        read_mode(t, MODE_IPV6, &out->ip6, err) < 0 ||
        read_snat(t->local, HOST_IPV4, 4, &out->ip4, err) < 0 ||
        read_snat(t->local, HOST_IPV6, 16, &out->ip6, err) < 0 ||
        read_trusted(t->local, out, err) < 0 ||
        local_options_bool(t->local, INHIBIT_IPV4, &inhibit, err) < 0)
        return err->code;
    out->ip4.no_address = out->ip4.no_address || inhibit;
    return 0;
}

static int read_prefix(const Swarm__V1__LocalNetwork *l, struct local_options *out,
                       struct sw_err *err)
{
    const char *text = net_local_option(l, IFACE_PREFIX);

    if (text == NULL || text[0] == '\0')
        return 0;
    if (strlen(text) >= sizeof(out->iface_prefix) || !sw_link_name_is_valid(text))
        return invalid(IFACE_PREFIX, text, "invalid interface name", err);
    memcpy(out->iface_prefix, text, strlen(text) + 1);
    return 0;
}

int local_options_read(const Swarm__V1__NetworkTable *t, struct local_options *out,
                       struct sw_err *err)
{
    const Swarm__V1__LocalNetwork *l = t->local;

    *out = (struct local_options){ .iface_prefix = "eth" };
    if (!net_local_is_macvlan(l) && read_bridge(t, out, err) < 0)
        return err->code;
    if (read_prefix(l, out, err) < 0)
        return err->code;
    for (size_t i = 0; i < l->n_options; i++)
        if (sw_network_option_check(l->driver, l->options[i]->key, l->options[i]->value, err) < 0)
            return err->code;
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0
 * endpoint.c - translates the settings of a container's interfaces for agent/net: driver options,
 * link-local addresses, sysctls, and the addresses that other containers have reserved. */
#include <stdio.h>
#include <string.h>

#include "agent/container/ctr_priv.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/log/log.h"
#include "common/rules/endpoint_options.h"
#include "proto/label_list.h"

const char *ctr_endpoint_option(const Swarm__V1__NetworkAttachment *at, const char *key)
{
    return label_list_get(at->n_driver_opts, at->driver_opts, key);
}

const char *ctr_endpoint_sysctl_list(const Swarm__V1__NetworkAttachment *at)
{
    const char *list = ctr_endpoint_option(at, SW_ENDPOINT_SYSCTLS);
    struct sw_err err;

    /* An earlier manager may have stored a malformed list, which has never had an effect. */
    if (list == NULL || sw_endpoint_option_check(SW_ENDPOINT_SYSCTLS, list, &err) == 0)
        return list;
    log_warn("driver option ignored error=%s", err.msg);
    return NULL;
}

struct net_endpoint ctr_endpoint_of(const Swarm__V1__NetworkAttachment *at)
{
    const char *ifname = ctr_endpoint_option(at, SW_ENDPOINT_IFNAME);
    struct net_endpoint e = { .gw_priority = at->gw_priority };

    /* An earlier manager stored the options of a service without checking them. */
    if (ifname != NULL && sw_link_name_is_valid(ifname))
        (void)snprintf(e.ifname, sizeof(e.ifname), "%s", ifname);
    for (size_t i = 0; i < at->n_link_local_ips && e.n_link_local < NET_LINK_LOCAL_MAX; i++)
        e.n_link_local += sw_ip_parse(at->link_local_ips[i], &e.link_local[e.n_link_local]);
    return e;
}

/* The shim writes the sysctls of the namespace. They are read here only so that agent/net does not
 * override them. */
static enum net_ip6 ip6_of(const Swarm__V1__ContainerSpec *c)
{
    enum net_ip6 result = NET_IP6_DEFAULT;

    for (size_t i = 0; i < c->n_sysctls; i++) {
        bool all = strcmp(c->sysctls[i]->key, "net.ipv6.conf.all.disable_ipv6") == 0;
        bool enables = strcmp(c->sysctls[i]->value, "0") == 0;

        if (all)
            return enables ? NET_IP6_ENABLED : NET_IP6_DISABLED;
        if (enables && strcmp(c->sysctls[i]->key, "net.ipv6.conf.default.disable_ipv6") == 0)
            result = NET_IP6_ENABLED;
    }
    return result;
}

/* Return: returned; see net_attach.user_sysctls. */
static char *sysctl_paths(const Swarm__V1__ContainerSpec *c)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    if (c->n_sysctls == 0)
        return NULL;
    sw_buf_putc(&b, ',');
    for (size_t i = 0; i < c->n_sysctls; i++)
        sw_buf_printf(&b, "%s,", c->sysctls[i]->key);
    for (size_t i = 0; i < b.len; i++)
        if (b.data[i] == '.')
            b.data[i] = '/';
    return sw_allocated(sw_buf_steal(&b));
}

void ctr_endpoint_sysctls(const Swarm__V1__ContainerSpec *c, struct ctr_attach *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    out->a.ip6 = ip6_of(c);
    out->a.user_sysctls = out->user_sysctls = sysctl_paths(c);
    for (size_t i = 0; i < c->n_sysctls; i++)
        if (sw_link_sysctl_is_key(c->sysctls[i]->key))
            sw_buf_printf(&b, "%s%s=%s", b.len > 0 ? "," : "", c->sysctls[i]->key,
                          c->sysctls[i]->value);
    if (b.len == 0 && !sw_buf_failed(&b))
        return;
    out->a.link_sysctls = out->link_sysctls = sw_allocated(sw_buf_steal(&b));
}

static void add_static_addresses(const Swarm__V1__ContainerConfig *s, struct sw_buf *out)
{
    for (size_t i = 0; i < s->n_networks; i++) {
        struct sw_ip ip = sw_ip4(s->networks[i]->addr);

        if (s->networks[i]->addr != 0)
            sw_buf_add(out, &ip, sizeof(ip));
        if (sw_ip_parse(s->networks[i]->addr6, &ip))
            sw_buf_add(out, &ip, sizeof(ip));
    }
}

/* The subnets of a node's local networks do not overlap, so an address identifies its network. */
void ctr_endpoint_avoid(const struct ctr *ctr, struct ctr_attach *out)
{
    bool allocates = false;

    for (size_t i = 0; i < out->a.n_attachments; i++)
        allocates = allocates || out->nets[i].network == 0;
    if (!allocates) /* the managers have assigned all of its addresses */
        return;
    sw_list_each(l, &ctr->table->list)
    {
        const struct ctr *other = sw_list_entry(l, struct ctr, link);

        if (other != ctr && ctr_spec(other)->owner[0] == '\0')
            add_static_addresses(ctr_spec(other), &out->avoid);
    }
    out->a.avoid = (const struct sw_ip *)out->avoid.data;
    out->a.n_avoid = out->avoid.len / sizeof(struct sw_ip);
    if (sw_buf_failed(&out->avoid))
        sw_out_of_memory();
}

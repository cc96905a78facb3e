/* SPDX-License-Identifier: Apache-2.0
 * net_spec.c - a copy of struct net_attach that outlives the caller's, and its ports' addresses. */
#include "agent/net/net_priv.h"

#include <string.h>

#include "common/base/alloc.h"

struct sw_ip net_port_host(const struct net_port *p)
{
    struct sw_ip ip = { .len = p->family == NET_IP6 ? 16 : 0 };

    if (p->family == NET_IP4 || p->host_addr != 0)
        return sw_ip4(p->host_addr);
    memcpy(ip.b, p->host_ip6, ip.len);
    return ip;
}

static void list_free(const char *const *list, size_t n)
{
    char **own = (char **)(uintptr_t)list;

    for (size_t i = 0; own != NULL && i < n; i++)
        sw_free(own[i]);
    sw_free(own);
}

static const char *const *list_copy(const char *const *list, size_t n)
{
    char **own = sw_calloc(n + 1, sizeof(*own));

    for (size_t i = 0; i < n; i++)
        own[i] = sw_strdup(list[i]);
    return (const char *const *)own;
}

void net_spec_free(struct net_attach *a)
{
    struct net_attachment *at = (struct net_attachment *)(uintptr_t)a->attachments;

    for (size_t i = 0; at != NULL && i < a->n_attachments; i++) {
        list_free(at[i].aliases, at[i].n_aliases);
        list_free(at[i].links, at[i].n_links);
        sw_free((void *)(uintptr_t)at[i].name);
        sw_free((void *)(uintptr_t)at[i].sysctls);
    }
    sw_free(at);
    sw_free((void *)(uintptr_t)a->container_id);
    sw_free((void *)(uintptr_t)a->container_name);
    sw_free((void *)(uintptr_t)a->hostname);
    sw_free((void *)(uintptr_t)a->domainname);
    sw_free((void *)(uintptr_t)a->stack);
    sw_free((void *)(uintptr_t)a->ports);
    sw_free((void *)(uintptr_t)a->mesh_ports);
    sw_free((void *)(uintptr_t)a->egress_sysctls);
    sw_free((void *)(uintptr_t)a->link_sysctls);
    sw_free((void *)(uintptr_t)a->user_sysctls);
    sw_free((void *)(uintptr_t)a->avoid);
    list_free(a->dns.servers, a->dns.n_servers);
    list_free(a->dns.search, a->dns.n_search);
    list_free(a->dns.options, a->dns.n_options);
    list_free(a->hosts, a->n_hosts);
    memset(a, 0, sizeof(*a));
}

static void attachments_copy(struct net_attach *to, const struct net_attach *from)
{
    struct net_attachment *at = sw_calloc(from->n_attachments + 1, sizeof(*at));

    to->attachments = at;
    for (size_t i = 0; i < from->n_attachments; i++) {
        at[i] = from->attachments[i];
        at[i].aliases = list_copy(from->attachments[i].aliases, from->attachments[i].n_aliases);
        at[i].links = list_copy(from->attachments[i].links, from->attachments[i].n_links);
        at[i].name = sw_strdup(from->attachments[i].name);
        at[i].sysctls = sw_strdup(from->attachments[i].sysctls);
    }
}

void net_spec_copy(struct net_attach *to, const struct net_attach *from)
{
    *to = *from;
    attachments_copy(to, from);
    to->egress_sysctls = sw_strdup(from->egress_sysctls);
    to->link_sysctls = sw_strdup(from->link_sysctls);
    to->user_sysctls = sw_strdup(from->user_sysctls);
    to->avoid = sw_memdup(from->avoid, from->n_avoid * sizeof(*from->avoid));
    to->container_id = sw_strdup(from->container_id);
    to->container_name = sw_strdup(from->container_name != NULL ? from->container_name : "");
    to->hostname = sw_strdup(from->hostname != NULL ? from->hostname : "");
    to->domainname = sw_strdup(from->domainname != NULL ? from->domainname : "");
    to->stack = sw_strdup(from->stack != NULL ? from->stack : "");
    to->ports = sw_memdup(from->ports, from->n_ports * sizeof(*from->ports));
    to->mesh_ports = sw_memdup(from->mesh_ports, from->n_mesh_ports * sizeof(*from->mesh_ports));
    to->dns.servers = list_copy(from->dns.servers, from->dns.n_servers);
    to->dns.search = list_copy(from->dns.search, from->dns.n_search);
    to->dns.options = list_copy(from->dns.options, from->dns.n_options);
    to->hosts = list_copy(from->hosts, from->n_hosts);
    to->netns_fd = -1;
    to->pid = 0;
}

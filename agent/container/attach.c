/* SPDX-License-Identifier: Apache-2.0
 * attach.c - translates a container's network configuration for agent/net, and attaches and
 * detaches it. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/publish.h"
#include "agent/container/spec/labels.h"
#include "agent/container/spec/spec.h"
#include "agent/net/hosts.h"
#include "common/base/alloc.h"
#include "common/base/ip.h"
#include "common/rules/label.h"
#include "proto/pb.h"

/* ---- the argument of net_attach() ------------------------------------------------------------ */

static enum net_proto to_net(Swarm__V1__PortConfig__Protocol p)
{
    return p == SWARM__V1__PORT_CONFIG__PROTOCOL__UDP
               ? NET_UDP
               : (p == SWARM__V1__PORT_CONFIG__PROTOCOL__SCTP ? NET_SCTP : NET_TCP);
}

static Swarm__V1__PortConfig__Protocol from_net(enum net_proto p)
{
    return p == NET_UDP ? SWARM__V1__PORT_CONFIG__PROTOCOL__UDP
                        : (p == NET_SCTP ? SWARM__V1__PORT_CONFIG__PROTOCOL__SCTP
                                         : SWARM__V1__PORT_CONFIG__PROTOCOL__TCP);
}

/* Parses "02:42:ac:11:00:02". An empty text gives zeroes. */
static void read_mac(const char *text, uint8_t out[6])
{
    memset(out, 0, 6);
    (void)sscanf(text, "%2hhx:%2hhx:%2hhx:%2hhx:%2hhx:%2hhx", &out[0], &out[1], &out[2], &out[3],
                 &out[4], &out[5]);
}

static void add_networks(const Swarm__V1__ContainerConfig *s, struct ctr_attach *out)
{
    bool standalone = s->owner[0] == '\0';

    out->a.bridge =
        standalone && s->n_networks == 0 && (s->options == NULL || !s->options->disconnected);
    if (standalone && s->n_networks == 0 && !out->a.bridge)
        out->a.egress = NET_EGRESS_NEVER;
    for (size_t i = 0; i < s->n_networks; i++) {
        const Swarm__V1__NetworkAttachment *at = s->networks[i];

        if (at->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__BRIDGE) {
            out->a.egress = NET_EGRESS_ALWAYS; /* the default bridge is the egress interface */
            out->a.bridge = standalone;
            read_mac(at->mac, out->a.mac);
            out->a.egress_endpoint = ctr_endpoint_of(at);
            out->a.egress_sysctls = ctr_endpoint_sysctl_list(at);
            continue;
        }
        out->nets[out->a.n_attachments] =
            (struct net_attachment){ .network = at->network,
                                     .name = at->name[0] != '\0' ? at->name : NULL,
                                     .addr = at->addr,
                                     .aliases = (const char *const *)at->aliases,
                                     .n_aliases = at->n_aliases,
                                     .links = (const char *const *)at->links,
                                     .n_links = at->n_links,
                                     .endpoint = ctr_endpoint_of(at),
                                     .sysctls = ctr_endpoint_sysctl_list(at),
                                     .local = at->local };
        (void)sw_ip_parse(at->addr6, &out->nets[out->a.n_attachments].addr6);
        read_mac(at->mac, out->nets[out->a.n_attachments++].mac);
    }
    out->a.attachments = out->nets;
}

/* @host_addr: default for ports that specify no host address; 0 means all addresses. */
static void add_ports(const Swarm__V1__ContainerConfig *s, uint32_t host_addr,
                      struct ctr_attach *out)
{
    for (size_t i = 0; i < s->n_ports; i++) {
        const Swarm__V1__PortConfig *p = s->ports[i];
        struct sw_ip ip = { 0 };

        out->ports[i] = (struct net_port){ .proto = to_net(p->protocol),
                                           .target = (uint16_t)p->target,
                                           .published = (uint16_t)p->published,
                                           .last = (uint16_t)p->published_last,
                                           .host_addr = p->host_addr };
        out->ports[i].follows_firewall = p->source == SWARM__V1__PORT_CONFIG__SOURCE__DEFAULT;
        if (p->published_last != 0)
            out->ports[i].first = (uint16_t)p->published;
        if (p->host_ip[0] == '\0' && host_addr != 0) {
            out->ports[i].host_addr = host_addr;
            out->ports[i].family = NET_IP4;
        }
        if (p->host_ip[0] == '\0' || !sw_ip_parse(p->host_ip, &ip))
            continue;
        out->ports[i].family = ip.len == 16 ? NET_IP6 : NET_IP4;
        if (ip.len == 16)
            memcpy(out->ports[i].host_ip6, ip.b, sizeof(out->ports[i].host_ip6));
        else
            out->ports[i].host_addr = sw_ip4_number(ip);
    }
    out->a.ports = out->ports;
    out->a.n_ports = s->n_ports;
}

/* They follow the host-mode ports in the same array. */
static void add_mesh_ports(const Swarm__V1__ContainerConfig *s, struct ctr_attach *out)
{
    struct net_port *ports = out->ports + s->n_ports;

    for (size_t i = 0; i < s->n_mesh_ports; i++) {
        ports[i].proto = to_net(s->mesh_ports[i]->protocol);
        ports[i].target = (uint16_t)s->mesh_ports[i]->target;
    }
    out->a.mesh_ports = ports;
    out->a.n_mesh_ports = s->n_mesh_ports;
}

static void attach_of(const struct ctr *ctr, const Swarm__V1__ContainerConfig *s,
                      struct ctr_attach *out)
{
    const Swarm__V1__ContainerSpec *c = s->container;

    memset(out, 0, sizeof(*out));
    out->nets = sw_calloc(s->n_networks + 1, sizeof(*out->nets));
    out->ports = sw_calloc(s->n_ports + s->n_mesh_ports + 1, sizeof(*out->ports));
    out->a.container_id = ctr->id;
    out->a.container_name = s->name;
    out->a.netns_fd = -1;
    out->a.pid = ctr->pid;
    out->a.task = s->key;
    out->a.router = ctr_is_router(s);
    out->a.https_proxy = s->https_proxy;
    out->a.egress_held = s->egress_held && !s->https_proxy;
    out->a.unpublished = s->n_mesh_ports == 0;
    add_networks(s, out);
    add_ports(s, out->a.bridge ? ctr->table->o.defaults.host_addr : 0, out);
    if (ctr->stage != CTR_RUNNING) /* otherwise the shim has the sockets and may be using them */
        add_mesh_ports(s, out);
    /* The name the container sees: what it looks up to find its own address. */
    if (c->hostname[0] != '\0')
        out->a.hostname = c->hostname;
    out->a.stack = labels_get(c, SW_LABEL_STACK);
    if (s->options != NULL) {
        out->a.domainname = s->options->domainname;
        out->a.single_use = s->options->single_use;
    }
    if (c->dns != NULL) {
        out->a.dns =
            (struct net_dns){ (const char *const *)c->dns->nameservers, c->dns->n_nameservers,
                              (const char *const *)c->dns->search,      c->dns->n_search,
                              (const char *const *)c->dns->options,     c->dns->n_options };
    }
    ctr_defaults_dns(&ctr->table->o.defaults, &out->a.dns);
    out->a.hosts = (const char *const *)c->hosts;
    out->a.n_hosts = c->n_hosts;
    ctr_endpoint_sysctls(c, out);
    if (s->owner[0] == '\0')
        ctr_links_add(ctr, s, out);
}

void ctr_attach_current(struct ctr *ctr, struct ctr_attach *out)
{
    ctr_attach_as(ctr, ctr_spec(ctr), out);
}

void ctr_attach_as(struct ctr *ctr, const Swarm__V1__ContainerConfig *s, struct ctr_attach *out)
{
    const Swarm__V1__ContainerRecord *r = ctr->record;

    ctr->pid = (int)container_pid(ctr->container);
    attach_of(ctr, s, out);
    for (size_t i = 0; i < r->n_ports && i < out->a.n_ports; i++) {
        if (r->ports[i]->published == 0)
            continue; /* it was on a routed network */
        out->ports[i].moves = out->ports[i].published == 0;
        out->ports[i].published = (uint16_t)r->ports[i]->published;
    }
}

void ctr_attach_fini(struct ctr_attach *a)
{
    sw_strs_fini(&a->hosts);
    sw_free(a->link_sysctls);
    sw_free(a->user_sysctls);
    sw_buf_fini(&a->avoid);
    sw_free(a->nets);
    sw_free(a->ports);
    memset(a, 0, sizeof(*a));
}

/* ---- attaching ------------------------------------------------------------------------------- */

static void add_port(Swarm__V1__ContainerRecord *r, const struct net_port *from)
{
    struct sw_ip ip = { 0 };
    Swarm__V1__PortConfig *p = pb_new(&swarm__v1__port_config__descriptor);

    pb_add(&r->n_ports, &r->ports, p);
    p->protocol = from_net(from->proto);
    p->target = from->target;
    p->published = from->published;
    p->host_addr = from->host_addr;
    p->mode = SWARM__V1__PORT_CONFIG__MODE__HOST;
    p->ip6 = publish_is_dual_stack(from);
    if (from->family == NET_BOTH)
        return;
    if (from->family == NET_IP4) {
        pb_set_string(&p->host_ip, sw_ip4_text(from->host_addr).s);
        return;
    }
    ip.len = 16;
    memcpy(ip.b, from->host_ip6, sizeof(ip.b));
    pb_set_string(&p->host_ip, sw_ip_text(ip).s);
}

void ctr_save_ports(struct ctr *ctr, const struct net_result *n)
{
    Swarm__V1__ContainerRecord *r = ctr->record;
    bool changed = r->n_ports + n->n_ports > 0;

    while (r->n_ports > 0)
        pb_free(r->ports[--r->n_ports]);
    for (size_t i = 0; i < n->n_ports; i++)
        add_port(r, &n->ports[i]);
    if (changed)
        (void)ctr_save(ctr);
    if (ctr->ops->ports != NULL)
        ctr->ops->ports(ctr->arg, r->ports, r->n_ports);
}

void ctr_detach(struct ctr *ctr)
{
    const enum ctr_network_state was = ctr->network;

    if (was == CTR_NETWORK_NONE)
        return;
    ctr->network = CTR_NETWORK_NONE; /* first, because net_detach() calls a pending on_attached() */
    ctr_rejoin_stop(ctr);
    if (was != CTR_NETWORK_ATTACHING)
        ctr_emit_network_events(ctr, false);
    net_detach(ctr->table->o.net, ctr->id, NULL, NULL);
}

static void attached(struct ctr *ctr, const struct sw_err *err)
{
    if (err->code != 0 || ctr->stopping) {
        ctr_detach(ctr);
        ctr_fail(ctr, err);
        return;
    }
    ctr->network = CTR_NETWORK_ATTACHED;
    ctr_emit_network_events(ctr, true);
    if (ctr->work == CTR_WORK_START) {
        ctr_launch(ctr);
        return;
    }
    ctr_go(ctr, CTR_PREPARED);
    ctr_complete(ctr, NULL);
}

static void apply_result(struct ctr *ctr, const struct net_result *r, const struct sw_err *err)
{
    struct sw_err local = *err;
    struct sw_err why;

    /* The IPv6 sockets come last: the shim keeps them, so a second attempt could not bind them. */
    if (err->code != 0)
        ctr->network = CTR_NETWORK_NONE; /* a failed attach leaves nothing behind */
    else if (ctr_write_net_files(ctr, r->hosts, r->resolv_conf, &local) == 0 &&
             publish_ip6(ctr->container, r, &local) == 0)
        ctr_save_ports(ctr, r);
    if (local.code == 0)
        publish_mesh(ctr->container, r);
    if (local.code == 0 && ctr->reused)
        ctr_copy_net_files(ctr, r);
    if (ctr_spec(ctr)->owner[0] == '\0' &&
        (local.code == SW_E_CONFLICT || local.code == SW_E_UNSUPPORTED)) {
        why = local;
        (void)sw_err_set(&local, SW_E_INTERNAL,
                         "driver failed programming external connectivity on endpoint %.50s (%s): "
                         "%.300s",
                         ctr_spec(ctr)->name, ctr->id, why.msg);
    }
    attached(ctr, &local);
}

static void on_attached(void *arg, const struct net_result *r, const struct sw_err *err)
{
    struct ctr *ctr = arg;

    if (ctr->stage != CTR_FREED && ctr->network == CTR_NETWORK_ATTACHING)
        apply_result(ctr, r, err);
    ctr_connects_resume(ctr);
    ctr_unref(ctr);
}

bool ctr_shares_network(const struct ctr *ctr)
{
    const Swarm__V1__StandaloneOptions *o = ctr_spec(ctr)->options;

    return o != NULL && o->network_of[0] != '\0';
}

/* In the modes host, container: and none, only /etc/hosts and /etc/resolv.conf are written. No
 * ports are published. */
static void attach_without_interfaces(struct ctr *ctr, const struct net_attach *a)
{
    bool host = spec_network(ctr_spec(ctr)) == SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST;
    SW_CLEANUP(sw_free_ptr)
    char *hosts = ctr_shares_network(ctr) ? ctr_read_shared_file(ctr, "hosts") : NULL;
    SW_CLEANUP(sw_free_ptr)
    char *resolv = hosts != NULL ? ctr_read_shared_file(ctr, "resolv.conf") : NULL;
    struct sw_err err = { 0 };

    if (hosts == NULL)
        hosts = hosts_own_file(a, host ? HOSTS_NODE_HOSTS : NULL);
    if (resolv == NULL)
        resolv = hosts_own_resolv_conf(&a->dns, HOSTS_NODE_RESOLV);

    if (hosts == NULL || resolv == NULL)
        (void)sw_err_set(&err, -ENOMEM, "resolver configuration");
    else
        (void)ctr_write_net_files(ctr, hosts, resolv, &err);
    attached(ctr, &err);
}

bool ctr_has_no_interfaces(const struct ctr *ctr)
{
    return spec_network(ctr_spec(ctr)) != SWARM__V1__NETWORK_ATTACHMENT__KIND__OVERLAY ||
           ctr_shares_network(ctr);
}

void ctr_attach(struct ctr *ctr)
{
    const bool was_lost = ctr->network == CTR_NETWORK_LOST;
    struct ctr_attach a;
    struct sw_err err;

    ctr_go(ctr, CTR_ATTACHING);
    ctr->network = CTR_NETWORK_NONE;
    if (ctr_spec(ctr)->owner[0] == '\0' && ctr_links_check(ctr, &err) < 0) {
        ctr_fail(ctr, &err);
        return;
    }
    if (ctr->reused || was_lost)
        ctr_attach_current(ctr, &a);
    else
        attach_of(ctr, ctr_spec(ctr), &a);
    a.a.again = was_lost;
    if (a.a.router && ctr_shares_network(ctr))
        ctr_allow_routing(ctr);
    ctr_endpoint_avoid(ctr, &a);
    if (ctr_check_net_files(&a.a, &err) < 0) {
        ctr_fail(ctr, &err);
    } else if (ctr_has_no_interfaces(ctr)) {
        attach_without_interfaces(ctr, &a.a);
    } else if (net_attach(ctr->table->o.net, &a.a, on_attached, ctr, &err) < 0) {
        ctr_fail(ctr, &err);
    } else {
        ctr->network = CTR_NETWORK_ATTACHING;
        ctr_ref(ctr);
    }
    ctr_attach_fini(&a);
}

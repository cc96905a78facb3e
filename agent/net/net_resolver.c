/* SPDX-License-Identifier: Apache-2.0
 * net_resolver.c - sends swarm-netd the sockets, networks and --link aliases of each container's
 * resolver, and the node's name servers whenever they change.
 *
 * The sockets are opened inside the container's namespace, where 127.0.0.11:53 is redirected to
 * them (inside_resolver()). */
#include <string.h>

#include "agent/net/hosts.h"
#include "agent/net/net_priv.h"
#include "common/base/alloc.h"
#include "proto/pb.h"

typedef Swarm__V1__NetdRequest request;

#define DNS_SERVERS_MAX 3
/* The node's resolv.conf is polled, because it may be a symbolic link, be replaced or be mounted
 * over, and inotify(7) would have to follow each of those. */
#define RESOLV_POLL_MS 2000

/* Whether the container has an IPv4 gateway. */
static bool cont_has_egress(const struct net_cont *c)
{
    const struct net_result *r = c->result;
    bool found = false;

    for (size_t i = 0; i < r->n_ifaces; i++)
        found = found || r->ifaces[i].gateway != 0;
    return found;
}

/* Whether the container has any gateway, that is, is not confined to internal networks. */
static bool cont_has_gateway(const struct net_cont *c)
{
    for (size_t i = 0; i < c->result->n_ifaces; i++)
        if (c->result->ifaces[i].gateway6.len != 0)
            return true;
    return cont_has_egress(c);
}

/* Return: never 0. */
static uint64_t servers_hash(char servers[HOSTS_SERVERS_MAX][64], size_t n)
{
    uint64_t hash = 0;

    for (size_t i = 0; i < n; i++)
        hash = sw_hash_u64(hash) ^ sw_hash_bytes(servers[i], strlen(servers[i]));
    return hash | 1;
}

static void poll_soon(struct net *net)
{
    if (net->closing || sw_timer_is_running(&net->resolv))
        return;
    sw_timer_start(&net->resolv, RESOLV_POLL_MS);
    sw_timer_unref(&net->resolv);
}

/* Add a --link of the form "/db:database" or "db". */
static void add_link(Swarm__V1__NetdDnsAttach *m, const char *text)
{
    const char *name = text + (text[0] == '/');
    const char *alias = strchr(name, ':');
    Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);

    pb_set_string(&l->key, alias != NULL ? alias + 1 : name);
    l->value = sw_strndup(name, strcspn(name, ":"));
    pb_add(&m->n_links, &m->links, l);
}

static void add_links(Swarm__V1__NetdDnsAttach *m, const struct net_attach *a)
{
    for (size_t i = 0; i < a->n_attachments; i++)
        for (size_t k = 0; k < a->attachments[i].n_links; k++)
            add_link(m, a->attachments[i].links[k]);
}

static void drop_links(Swarm__V1__NetdDnsAttach *m)
{
    for (size_t i = 0; i < m->n_links; i++)
        pb_free(m->links[i]);
    sw_free(m->links);
}

static void dns_tell(struct net *net, struct net_cont *c, const int *fds, size_t n_fds)
{
    Swarm__V1__NetdDnsAttach m = SWARM__V1__NETD_DNS_ATTACH__INIT;
    Swarm__V1__NetdNameserver servers[DNS_SERVERS_MAX];
    Swarm__V1__NetdNameserver *pointers[DNS_SERVERS_MAX];
    char node[HOSTS_SERVERS_MAX][64];
    uint64_t networks[NET_IFACE_MAX];
    request q = SWARM__V1__NETD_REQUEST__INIT;
    bool own = c->a.dns.n_servers > 0;
    size_t n = own ? c->a.dns.n_servers : hosts_node_servers(HOSTS_NODE_RESOLV, node);

    m.container_id = (char *)(uintptr_t)c->a.container_id;
    m.container_name = (char *)(uintptr_t)c->a.container_name;
    m.stack = (char *)(uintptr_t)c->a.stack;
    m.networks = networks;
    for (size_t i = 0; i < c->a.n_attachments; i++)
        networks[m.n_networks++] = c->a.attachments[i].network;
    m.nameservers = pointers;
    /* Without servers the answer is SERVFAIL. After NXDOMAIN, a mail server would bounce its queue. */
    for (size_t i = 0; !c->a.egress_held && i < n && i < DNS_SERVERS_MAX; i++) {
        swarm__v1__netd_nameserver__init(&servers[i]);
        servers[i].addr = own ? (char *)(uintptr_t)c->a.dns.servers[i] : node[i];
        servers[i].in_container = own && cont_has_egress(c);
        pointers[m.n_nameservers++] = &servers[i];
    }
    m.forward = cont_has_gateway(c);
    c->node_servers = own || !m.forward ? 0 : servers_hash(node, n);
    if (c->node_servers != 0)
        poll_soon(net);
    q.what_case = SWARM__V1__NETD_REQUEST__WHAT_DNS_ATTACH;
    q.dns_attach = &m;
    c->resolver_told = true;
    add_links(&m, &c->a);
    net_tell(net, &q, fds, n_fds, "dns_attach");
    drop_links(&m);
}

/* Pass the container's sockets to netd. The two for upstream queries are passed only if the
 * container has its own name servers and a gateway. */
static void dns_pass(struct net *net, struct net_cont *c, int fds[NETD_DNS_FDS])
{
    size_t n = c->a.dns.n_servers == 0 || !cont_has_egress(c) ? 2 : NETD_DNS_FDS;

    for (size_t i = n; i < NETD_DNS_FDS; i++)
        sw_close_ptr(&fds[i]);
    dns_tell(net, c, fds, n);
    for (size_t i = 0; i < n; i++)
        fds[i] = -1;
}

struct dns_job {
    struct net_job job;
    char *id;
    uint64_t round;
    int fds[NETD_DNS_FDS];
};

static void dns_run(struct net_job *j)
{
    struct dns_job *d = (struct dns_job *)j;

    j->result = kern_resolver(j->net->kern, d->id, d->fds, &j->err);
}

static void dns_done(struct net_job *j)
{
    struct dns_job *d = (struct dns_job *)j;
    struct net *net = j->net;
    struct net_cont *c = sw_strmap_get(&net->conts, d->id);

    if (c != NULL)
        c->resolver_job = false;
    if (j->result < 0 && c != NULL)
        net_failed(net, "resolver not set up", &j->err);
    else if (j->result == 0 && c != NULL && c->state == CONT_ATTACHED && net->netd.up &&
             d->round == net->netd.round)
        dns_pass(net, c, d->fds);
    else if (c != NULL && c->state == CONT_ATTACHED && !c->resolver_told)
        net_netd_dns(net, c);
    for (size_t i = 0; i < NETD_DNS_FDS; i++)
        sw_close_ptr(&d->fds[i]);
    sw_free(d->id);
}

static void dns_open(struct net *net, struct net_cont *c)
{
    struct dns_job *d = sw_calloc(1, sizeof(*d));

    d->id = sw_strdup(c->a.container_id);
    d->round = net->netd.round;
    d->fds[0] = d->fds[1] = d->fds[2] = d->fds[3] = -1;
    c->resolver_job = true;
    net_job_submit(net, &d->job, dns_run, dns_done);
}

void net_netd_dns(struct net *net, struct net_cont *c)
{
    if (!net->netd.up || c->state != CONT_ATTACHED || c->resolver_told || c->resolver_job)
        return;
    if (c->dns[0] >= 0)
        dns_pass(net, c, c->dns);
    else if (sw_strs_has(&net->netd.dns, c->a.container_id))
        dns_tell(net, c, NULL, 0);
    else
        dns_open(net, c);
}

void net_netd_dns_again(struct net *net, struct net_cont *c)
{
    if (net->netd.up && c->resolver_told)
        dns_tell(net, c, NULL, 0);
}

void net_resolv_fire(void *arg)
{
    struct net *net = arg;
    char servers[HOSTS_SERVERS_MAX][64];
    size_t n = hosts_node_servers(HOSTS_NODE_RESOLV, servers);
    uint64_t hash = servers_hash(servers, n);
    struct net_cont *c;

    for (size_t it = 0; (c = sw_map_next(&net->conts, &it)) != NULL;) {
        if (c->node_servers == 0)
            continue;
        /* A file without servers is probably being rewritten. */
        if (n > 0 && c->node_servers != hash)
            net_netd_dns_again(net, c);
        poll_soon(net);
    }
}

void net_netd_dns_gone(struct net *net, const char *id)
{
    Swarm__V1__NetdDnsDetach m = SWARM__V1__NETD_DNS_DETACH__INIT;
    request q = SWARM__V1__NETD_REQUEST__INIT;

    if (!net->netd.up)
        return;
    m.container_id = (char *)(uintptr_t)id;
    q.what_case = SWARM__V1__NETD_REQUEST__WHAT_DNS_DETACH;
    q.dns_detach = &m;
    net_tell(net, &q, NULL, 0, "dns_detach");
}

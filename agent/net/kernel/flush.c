/* SPDX-License-Identifier: Apache-2.0
 * flush.c - deletes conntrack entries that no longer agree with the DNAT rules.
 *
 * An endpoint that has only stopped serving keeps its connections, so that they can drain. Once it
 * is removed from the table, conntrack would keep sending their packets to the dead address for
 * hours, and indefinitely for a UDP client that keeps sending. After the entry is deleted, the next
 * packet starts a new connection: UDP reaches another endpoint, and TCP gets a reset from it.
 *
 * A TCP client that waits for an answer sends no packet. It is probed first (reset.c), and its entry
 * is kept meanwhile, because the probe and the reset need it.
 *
 * A client that sends UDP to a port before it is published has an entry without DNAT and keeps it
 * alive by sending. That entry is deleted when the port is published. */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <stdlib.h>

#include "agent/net/kernel/flush.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netlink/ns.h"
#include "common/base/alloc.h"
#include "common/base/compare.h"
#include "common/log/log.h"

/* Every dump walks the kernel's whole hash table, which takes as long as receiving this many entries.
 * Above that, one filtered dump for each of a few backends is faster than one of everything. */
#define FLUSH_WALK_ENTRIES  4096
#define FLUSH_FILTER_SOURCE 1u /* CTA_FILTER_F_CTA_IP_SRC, which is in no public header */

/* An endpoint that gets no new connections. by_number() requires @addr to be first. */
struct gone {
    uint32_t addr;
    enum flush_mode mode;
    size_t probes; /* result */
};

struct flush {
    struct kern *k;
    const struct kern_net *net; /* of @gone; NULL: they are the addresses of host-mode ports */
    struct gone *gone;          /* sorted by address */
    size_t n_gone;
    const struct flush_port *ports; /* sorted by id */
    size_t n_ports;
    uint16_t zone;       /* entries of other conntrack zones are ignored */
    bool no_dnat;        /* result: the whole table was read, and no entry has DNAT */
    struct sw_buf local; /* array of struct sw_ip: the addresses of this namespace */
    /* the CTA_TUPLE_ORIG attributes of the entries to delete, for IPv4 and for IPv6 */
    struct sw_buf found[2];
};

/* ---- one entry ------------------------------------------------------------------------------- */

struct tuple {
    struct sw_ip src, dst;
    uint8_t proto;
    uint16_t src_port, dst_port;
};

struct entry {
    struct tuple orig, reply;
    uint32_t status;
    bool is_open; /* TCP, established, and the backend has sent no FIN */
};

static bool ip_read(const struct nlattr *v4, const struct nlattr *v6, struct sw_ip *out)
{
    *out = (struct sw_ip){ .len = v4 != NULL ? 4 : 16 };
    return nla_memcpy(out->b, v4 != NULL ? v4 : v6, out->len) == out->len;
}

static uint16_t u16_read(const struct nlattr *a)
{
    return a != NULL ? ntohs(nla_get_u16(a)) : 0;
}

static bool tuple_read(struct nlattr *from, struct tuple *t)
{
    struct nlattr *a[CTA_TUPLE_MAX + 1];
    struct nlattr *ip[CTA_IP_MAX + 1];
    struct nlattr *p[CTA_PROTO_MAX + 1];

    if (from == NULL || nla_parse_nested(a, CTA_TUPLE_MAX, from, NULL) < 0 ||
        a[CTA_TUPLE_IP] == NULL || a[CTA_TUPLE_PROTO] == NULL ||
        nla_parse_nested(ip, CTA_IP_MAX, a[CTA_TUPLE_IP], NULL) < 0 ||
        nla_parse_nested(p, CTA_PROTO_MAX, a[CTA_TUPLE_PROTO], NULL) < 0 ||
        p[CTA_PROTO_NUM] == NULL)
        return false;
    t->proto = nla_get_u8(p[CTA_PROTO_NUM]);
    t->src_port = u16_read(p[CTA_PROTO_SRC_PORT]);
    t->dst_port = u16_read(p[CTA_PROTO_DST_PORT]);
    return ip_read(ip[CTA_IP_V4_SRC], ip[CTA_IP_V6_SRC], &t->src) &&
           ip_read(ip[CTA_IP_V4_DST], ip[CTA_IP_V6_DST], &t->dst);
}

static bool is_open(struct nlattr *protoinfo)
{
    struct nlattr *a[CTA_PROTOINFO_MAX + 1];
    struct nlattr *tcp[CTA_PROTOINFO_TCP_MAX + 1];
    struct nf_ct_tcp_flags backend = { 0 };
    uint8_t state;

    if (protoinfo == NULL || nla_parse_nested(a, CTA_PROTOINFO_MAX, protoinfo, NULL) < 0 ||
        a[CTA_PROTOINFO_TCP] == NULL ||
        nla_parse_nested(tcp, CTA_PROTOINFO_TCP_MAX, a[CTA_PROTOINFO_TCP], NULL) < 0 ||
        tcp[CTA_PROTOINFO_TCP_STATE] == NULL)
        return false;
    state = nla_get_u8(tcp[CTA_PROTOINFO_TCP_STATE]);
    (void)nla_memcpy(&backend, tcp[CTA_PROTOINFO_TCP_FLAGS_REPLY], sizeof(backend));
    return state >= TCP_CONNTRACK_ESTABLISHED && state <= TCP_CONNTRACK_CLOSE_WAIT &&
           (backend.flags & IP_CT_TCP_FLAG_CLOSE_INIT) == 0;
}

static bool is_local(const struct flush *f, struct sw_ip addr)
{
    const struct sw_ip *v = (const void *)f->local.data;

    for (size_t i = 0; i < f->local.len / sizeof(*v); i++)
        if (sw_ip_equal(v[i], addr))
            return true;
    return false;
}

static struct gone *backend_of(const struct flush *f, const struct entry *e)
{
    uint32_t addr = f->net != NULL          ? table_addr_of(f->net->t, e->reply.src)
                    : e->reply.src.len == 4 ? sw_ip4_number(e->reply.src)
                                            : 0;

    if ((e->status & IPS_DST_NAT) == 0 || f->n_gone == 0)
        return NULL;
    return bsearch(&addr, f->gone, f->n_gone, sizeof(*f->gone), sw_compare_u32);
}

/* Return: true if the probe was sent. */
static bool probe_client(const struct flush *f, const struct entry *e, struct gone *backend)
{
    const struct table *t = f->net->t;
    const struct tcp_probe p = {
        .from_link = backend->addr,
        .to_link = t->ingress ? t->own_addr : table_addr_of(t, e->reply.dst),
        .from = e->reply.src,
        .to = e->reply.dst,
        .from_port = e->reply.src_port,
        .to_port = e->reply.dst_port,
    };

    if (!e->is_open || !refuse_send_probe(f->k, f->net, &p))
        return false;
    backend->probes++;
    return true;
}

/* Return: true if the entry is to be deleted. */
static bool handle_backend(const struct flush *f, const struct entry *e, struct gone *backend)
{
    switch (backend->mode) {
    case FLUSH_UNANSWERED:
        /* For two minutes, such an entry would capture new connections from the same port. */
        return e->orig.proto == IPPROTO_UDP || (e->status & IPS_SEEN_REPLY) == 0;
    case FLUSH_RESET:
        return !probe_client(f, e, backend);
    case FLUSH_PROBE:
        (void)probe_client(f, e, backend);
        return false;
    case FLUSH_DELETE:
        break;
    }
    return true;
}

static bool port_is_stale(const struct flush *f, const struct entry *e)
{
    struct flush_port key = { .id = FLUSH_PORT_ID(e->orig.proto, e->orig.dst_port) };
    const struct flush_port *p;

    if (e->orig.proto != IPPROTO_UDP || f->n_ports == 0 || !is_local(f, e->orig.dst))
        return false;
    p = bsearch(&key, f->ports, f->n_ports, sizeof(key), sw_compare_u32);
    return p != NULL && (p->all || (e->status & IPS_DST_NAT) == 0);
}

static void flush_one(void *arg, struct nlmsghdr *h)
{
    struct flush *f = arg;
    struct nlattr *a[CTA_MAX + 1];
    struct gone *backend;
    struct entry e;

    if (nlmsg_parse(h, sizeof(struct nfgenmsg), a, CTA_MAX, NULL) < 0 || a[CTA_STATUS] == NULL ||
        u16_read(a[CTA_ZONE]) != f->zone || !tuple_read(a[CTA_TUPLE_ORIG], &e.orig) ||
        !tuple_read(a[CTA_TUPLE_REPLY], &e.reply))
        return;
    e.status = ntohl(nla_get_u32(a[CTA_STATUS]));
    e.is_open = is_open(a[CTA_PROTOINFO]);
    f->no_dnat = f->no_dnat && (e.status & IPS_DST_NAT) == 0;
    backend = backend_of(f, &e);
    if (!(backend != NULL && handle_backend(f, &e, backend)) && !port_is_stale(f, &e))
        return;
    sw_buf_add(&f->found[e.orig.src.len == 16], a[CTA_TUPLE_ORIG],
               (size_t)nla_total_size(nla_len(a[CTA_TUPLE_ORIG])));
}

/* ---- one namespace --------------------------------------------------------------------------- */

static struct nl_msg *ct_msg(int type, int flags, uint8_t family)
{
    struct nfgenmsg nf = { .nfgen_family = family, .version = NFNETLINK_V0 };

    return nlk_msg(NFNL_SUBSYS_CTNETLINK << 8 | type, flags, &nf, sizeof(nf));
}

static void queue_deletions(struct nlk *nl, struct sw_buf *tuples, uint8_t family, uint16_t zone)
{
    for (size_t at = 0; at < tuples->len;) {
        const struct nlattr *a = (const void *)(tuples->data + at);
        struct nl_msg *m = ct_msg(IPCTNL_MSG_CT_DELETE, 0, family);

        nla_put(m, CTA_TUPLE_ORIG | NLA_F_NESTED, nla_len(a), nla_data(a));
        if (zone != 0)
            nla_put_u16(m, CTA_ZONE, htons(zone));
        nlk_queue(nl, m, ENOENT, "delete connection");
        at += (size_t)nla_total_size(nla_len(a));
    }
    sw_buf_fini(tuples);
}

/* A request for the IPv4 entries whose replies come from @backend. Source: Linux 5.8,
 * net/netfilter/nf_conntrack_netlink.c. */
static struct nl_msg *backend_dump_msg(uint32_t backend)
{
    struct nl_msg *m = ct_msg(IPCTNL_MSG_CT_GET, NLM_F_DUMP, AF_INET);
    struct nlattr *outer = nla_nest_start(m, CTA_TUPLE_REPLY | NLA_F_NESTED);
    struct nlattr *ip = nla_nest_start(m, CTA_TUPLE_IP | NLA_F_NESTED);

    nla_put_u32(m, CTA_IP_V4_SRC, htonl(backend));
    nla_nest_end(m, ip);
    nla_nest_end(m, outer);
    outer = nla_nest_start(m, CTA_FILTER | NLA_F_NESTED);
    nla_put_u32(m, CTA_FILTER_REPLY_FLAGS, FLUSH_FILTER_SOURCE);
    nla_nest_end(m, outer);
    return m;
}

/* IPv6 entries are not filtered, because some kernels invert the comparison of IPv6 addresses. */
static int dump_backends(struct flush *f, struct nlk *nl, struct sw_err *err)
{
    int r = 0;

    for (size_t i = 0; i < f->n_gone && r == 0; i++)
        r = nlk_dump(nl, backend_dump_msg(f->gone[i].addr), flush_one, f, err);
    if (r == 0 && f->net != NULL && f->net->has_ip6)
        r = nlk_dump(nl, ct_msg(IPCTNL_MSG_CT_GET, NLM_F_DUMP, AF_INET6), flush_one, f, err);
    return r;
}

static int dump_all(struct flush *f, struct nlk *nl, struct sw_err *err)
{
    int r;

    f->no_dnat = true;
    r = nlk_dump(nl, ct_msg(IPCTNL_MSG_CT_GET, NLM_F_DUMP, AF_UNSPEC), flush_one, f, err);
    f->no_dnat = f->no_dnat && r == 0;
    return r;
}

/* Handle the entries of the network namespace @ns. */
static int flush_in(struct flush *f, int ns, struct sw_err *err)
{
    struct sw_err ignored;
    SW_CLEANUP(nlk_close) struct nlk nl = { 0 };
    long entries = 1;
    int r = ns_enter(ns, err);

    if (r < 0)
        return r;
    (void)ns_sysctl_get("net/netfilter/nf_conntrack_count", &entries);
    if (entries > 0)
        r = nlk_open(&nl, NETLINK_NETFILTER, err);
    ns_leave(f->k->home);
    if (r < 0 || entries == 0)
        return r;
    if (f->n_ports == 0 && (size_t)entries > f->n_gone * FLUSH_WALK_ENTRIES)
        r = dump_backends(f, &nl, err);
    else
        r = dump_all(f, &nl, err);
    queue_deletions(&nl, &f->found[0], AF_INET, f->zone);
    queue_deletions(&nl, &f->found[1], AF_INET6, f->zone);
    if (nlk_commit(&nl, r == 0 ? err : &ignored) < 0)
        r = err->code;
    return r;
}

static void local_add(void *arg, int index, const struct sw_ip *ip, uint8_t prefix_len)
{
    (void)index;
    (void)prefix_len;
    sw_buf_add(arg, ip, sizeof(*ip));
}

/* Ports are published in the node's namespace. */
static void flush_node(struct flush *f)
{
    struct sw_err err = { 0 };

    if (f->n_gone == 0 && f->n_ports == 0)
        return;
    if ((f->n_ports > 0 && link_addr_list(&f->k->node, local_add, &f->local, &err) < 0) ||
        flush_in(f, f->k->home, &err) < 0)
        log_warn("cannot flush stale conntrack entries error=%s", err.msg);
    sw_buf_fini(&f->local);
}

/* A dump takes milliseconds even if the table is nearly empty, and every node would do one for every
 * task that ends. But a connection through the mesh begins with a packet on the gateway link. If that
 * has sent nothing since a dump found no DNAT, there is nothing to delete. */
static void flush_mesh(struct flush *f)
{
    struct kern_mesh_traffic *idle = &f->k->mesh_idle;
    struct kern_mesh_traffic now = { 0 };
    struct sw_err ignored;
    struct link_info l;

    if (f->n_gone == 0 && f->n_ports == 0)
        return;
    if (link_get(&f->k->node, KERN_LEG_NAME, &l, &ignored) == 0 && (l.flags & IFF_RUNNING))
        now = (struct kern_mesh_traffic){ l.index, l.stats.tx_packets + l.stats.tx_dropped };
    if (f->n_ports == 0 && now.link != 0 && now.link == idle->link && now.packets == idle->packets)
        return;
    flush_node(f);
    *idle = f->no_dnat ? now : (struct kern_mesh_traffic){ 0 };
}

/* DNAT for a VIP happens in the overlay namespace. */
static void flush_clients(struct flush *f)
{
    struct sw_err err = { 0 };

    if (f->n_gone == 0 || f->net->users == 0)
        return;
    f->zone = vip_zone(f->net);
    if (flush_in(f, f->k->overlay, &err) < 0)
        log_warn("cannot flush connections to removed endpoints network=%llu error=%s",
                 (unsigned long long)f->net->key, err.msg);
}

/* ---- networks -------------------------------------------------------------------------------- */

static void flush_network(struct flush *f)
{
    if (f->n_gone > 1)
        qsort(f->gone, f->n_gone, sizeof(*f->gone), sw_compare_u32);
    if (f->net->t->ingress)
        flush_mesh(f);
    else
        flush_clients(f);
}

size_t flush_backends(struct kern *k, const struct kern_net *net, const struct sw_map *addrs,
                      enum flush_mode mode)
{
    SW_CLEANUP(sw_free_ptr) struct gone *gone = sw_calloc(addrs->len + 1, sizeof(*gone));
    struct flush f = { .k = k, .net = net, .gone = gone };
    size_t probes = 0;
    uint64_t addr;

    for (size_t it = 0; sw_map_next_key(addrs, &it, &addr) != NULL;)
        gone[f.n_gone++] = (struct gone){ .addr = (uint32_t)addr, .mode = mode };
    flush_network(&f);
    for (size_t i = 0; i < f.n_gone; i++)
        probes += gone[i].probes;
    return probes;
}

/* Write to @out the addresses of @a that are not in @b. Both are sorted. Return: their number. */
static size_t flush_only_in(const uint32_t *a, size_t n_a, const uint32_t *b, size_t n_b,
                            enum flush_mode mode, struct gone *out)
{
    size_t n = 0;
    size_t j = 0;

    for (size_t i = 0; i < n_a; i++) {
        while (j < n_b && b[j] < a[i])
            j++;
        if (j == n_b || b[j] != a[i])
            out[n++] = (struct gone){ .addr = a[i], .mode = mode };
    }
    return n;
}

/* List the endpoints that were removed or became unreachable between @old and @new. @out needs
 * space for old->n_addrs + new->n_silent elements. Return: their number. */
static size_t flush_gone(const struct table *old, const struct table *new, struct gone *out)
{
    size_t n = flush_only_in(old->addrs, old->n_addrs, new->addrs, new->n_addrs, FLUSH_RESET, out);

    return n + flush_only_in(new->silent, new->n_silent, old->silent, old->n_silent,
                             FLUSH_UNANSWERED, out + n);
}

static void flush_delta(struct kern *k, const struct inside_delta *d, struct gone *gone)
{
    SW_CLEANUP(sw_free_ptr) struct flush_port *ports = NULL;
    struct flush f = { .k = k, .net = d->net, .gone = gone };

    f.n_gone = d->old != NULL ? flush_gone(d->old, d->new, gone) : 0;
    for (size_t i = 0; i < f.n_gone; i++)
        if (gone[i].mode == FLUSH_RESET && !refuse_has(d->net, gone[i].addr))
            gone[i].mode = FLUSH_DELETE; /* no reset would follow a probe */
    if (d->new->ingress)
        flush_ports(d->old, d->new, &ports, &f.n_ports);
    f.ports = ports;
    flush_network(&f);
    for (size_t i = 0; i < f.n_gone; i++)
        if (gone[i].probes > 0)
            reset_schedule(k, d->net, RESET_ENDED, gone[i].addr);
}

void flush_conntrack(struct kern *k, const struct inside_delta *d, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        size_t capacity = (d[i].old != NULL ? d[i].old->n_addrs : 0) + d[i].new->n_silent;
        SW_CLEANUP(sw_free_ptr) struct gone *gone = sw_calloc(capacity + 1, sizeof(*gone));

        flush_delta(k, &d[i], gone);
    }
}

void flush_mesh_ports(struct kern *k, struct flush_port *ports, size_t n)
{
    flush_ports_sort(ports, n);
    flush_node(&(struct flush){ .k = k, .ports = ports, .n_ports = n });
}

/* ---- host-mode ports ------------------------------------------------------------------------- */

void flush_host_ports(struct kern *k, const struct kern_cont *c, bool gone)
{
    SW_CLEANUP(sw_free_ptr) struct flush_port *ports = NULL;
    struct gone self = { .addr = kern_cont_addr(c), .mode = FLUSH_DELETE };
    size_t n = 0;

    if (self.addr == 0 || c->result.n_ports == 0)
        return;
    if (gone) {
        flush_node(&(struct flush){ .k = k, .gone = &self, .n_gone = 1 });
        return;
    }
    ports = sw_calloc(c->result.n_ports, sizeof(*ports));
    for (size_t i = 0; i < c->result.n_ports; i++)
        if (c->result.ports[i].proto == NET_UDP)
            ports[n++].id = FLUSH_PORT_ID(IPPROTO_UDP, c->result.ports[i].published);
    flush_ports_sort(ports, n);
    flush_node(&(struct flush){ .k = k, .ports = ports, .n_ports = n });
}

void flush_host_ports_moved(struct kern *k, const struct kern_cont *c, uint32_t old_addr)
{
    struct gone old = { .addr = old_addr, .mode = FLUSH_DELETE };

    /* Established TCP connections are kept if the container still has the address. */
    for (size_t i = 0; i < c->result.n_ifaces; i++)
        if (c->result.ifaces[i].addr == old_addr)
            old.mode = FLUSH_UNANSWERED;
    if (old_addr != 0 && c->result.n_ports > 0)
        flush_node(&(struct flush){ .k = k, .gone = &old, .n_gone = 1 });
    flush_host_ports(k, c, false);
}

void flush_published(struct kern *k)
{
    struct inside_delta d = { .net = k->mesh };
    struct kern_cont *c;
    size_t it = 0;

    if (k->mesh != NULL) {
        d.new = table_index_view(k->mesh->index, TABLE_SERVICES);
        flush_conntrack(k, &d, 1);
    }
    table_free(d.new);
    while ((c = sw_map_next(&k->conts, &it)) != NULL)
        flush_host_ports(k, c, false);
}

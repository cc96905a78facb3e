/* SPDX-License-Identifier: Apache-2.0
 * flush.c - deletes conntrack entries that no longer agree with the DNAT rules.
 *
 * An endpoint that has only stopped serving keeps its connections, so that they can drain. Once it
 * is removed from the table, conntrack would keep sending their packets to the dead address for
 * hours, and indefinitely for a UDP client that keeps sending. After the entry is deleted, the next
 * packet starts a new connection: UDP reaches another endpoint, and TCP gets a reset from it.
 *
 * A client that sends UDP to a port before it is published has an entry without DNAT and keeps it
 * alive by sending. That entry is deleted when the port is published. */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <stdlib.h>
#include <string.h>

#include "agent/net/kernel/flush.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netlink/ns.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

/* An endpoint that gets no new connections. by_number() requires @addr to be first. */
struct gone {
    uint32_t addr;
    bool udp_only; /* the address may still answer, so established TCP is kept */
};

struct flush {
    const struct gone *gone; /* sorted by address */
    size_t n_gone;
    const struct flush_port *ports; /* sorted by id */
    size_t n_ports;
    struct sw_buf local; /* array of uint32_t: the addresses of this namespace */
    struct sw_buf found; /* the CTA_TUPLE_ORIG attributes of the entries to delete */
};

static int by_number(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a;
    uint32_t y = *(const uint32_t *)b;

    return (x > y) - (x < y);
}

struct tuple {
    uint32_t src, dst;
    uint8_t proto;
    uint16_t port; /* destination port */
};

static bool tuple_read(struct nlattr *from, struct tuple *t)
{
    struct nlattr *a[CTA_TUPLE_MAX + 1];
    struct nlattr *ip[CTA_IP_MAX + 1];
    struct nlattr *p[CTA_PROTO_MAX + 1];

    if (nla_parse_nested(a, CTA_TUPLE_MAX, from, NULL) < 0 || a[CTA_TUPLE_IP] == NULL ||
        a[CTA_TUPLE_PROTO] == NULL || nla_parse_nested(ip, CTA_IP_MAX, a[CTA_TUPLE_IP], NULL) < 0 ||
        nla_parse_nested(p, CTA_PROTO_MAX, a[CTA_TUPLE_PROTO], NULL) < 0 ||
        ip[CTA_IP_V4_SRC] == NULL || ip[CTA_IP_V4_DST] == NULL || p[CTA_PROTO_NUM] == NULL)
        return false;
    t->src = ntohl(nla_get_u32(ip[CTA_IP_V4_SRC]));
    t->dst = ntohl(nla_get_u32(ip[CTA_IP_V4_DST]));
    t->proto = nla_get_u8(p[CTA_PROTO_NUM]);
    t->port = p[CTA_PROTO_DST_PORT] != NULL ? ntohs(nla_get_u16(p[CTA_PROTO_DST_PORT])) : 0;
    return true;
}

static bool is_local(const struct flush *f, uint32_t addr)
{
    const uint32_t *v = (const void *)f->local.data;

    for (size_t i = 0; i < f->local.len / sizeof(*v); i++)
        if (v[i] == addr)
            return true;
    return false;
}

/* Whether to delete an entry. @to is its destination after DNAT. Established TCP connections to an
 * unreachable node are kept. Unanswered ones are not: for two minutes the entry would capture every
 * new connection from the same source port. */
static bool is_stale(const struct flush *f, const struct tuple *t, uint32_t to, uint32_t status)
{
    const bool dnat = (status & IPS_DST_NAT) != 0;
    struct flush_port key = { .id = FLUSH_PORT_ID(t->proto, t->port) };
    const struct flush_port *p;
    const struct gone *g;

    g = dnat && f->n_gone > 0 ? bsearch(&to, f->gone, f->n_gone, sizeof(*g), by_number) : NULL;
    if (g != NULL && (!g->udp_only || t->proto == IPPROTO_UDP || (status & IPS_SEEN_REPLY) == 0))
        return true;
    if (t->proto != IPPROTO_UDP || f->n_ports == 0 || !is_local(f, t->dst))
        return false;
    p = bsearch(&key, f->ports, f->n_ports, sizeof(key), by_number);
    return p != NULL && (p->all || !dnat);
}

static void flush_one(void *arg, struct nlmsghdr *h)
{
    struct flush *f = arg;
    struct nlattr *a[CTA_MAX + 1];
    struct tuple orig;
    struct tuple reply;

    if (nlmsg_parse(h, sizeof(struct nfgenmsg), a, CTA_MAX, NULL) < 0 || a[CTA_STATUS] == NULL ||
        a[CTA_TUPLE_ORIG] == NULL || a[CTA_TUPLE_REPLY] == NULL ||
        !tuple_read(a[CTA_TUPLE_ORIG], &orig) || !tuple_read(a[CTA_TUPLE_REPLY], &reply))
        return;
    if (is_stale(f, &orig, reply.src, ntohl(nla_get_u32(a[CTA_STATUS]))))
        sw_buf_add(&f->found, a[CTA_TUPLE_ORIG],
                   (size_t)nla_total_size(nla_len(a[CTA_TUPLE_ORIG])));
}

static struct nl_msg *ct_msg(int type, int flags)
{
    struct nfgenmsg nf = { .nfgen_family = AF_INET, .version = NFNETLINK_V0 };

    return nlk_msg(NFNL_SUBSYS_CTNETLINK << 8 | type, flags, &nf, sizeof(nf));
}

/* Delete the stale entries in the calling thread's namespace. */
static int flush_here(struct flush *f, struct sw_err *err)
{
    struct nlk nl;
    size_t at = 0;
    int r = nlk_open(&nl, NETLINK_NETFILTER, err);

    if (r < 0)
        return r;
    r = nlk_dump(&nl, ct_msg(IPCTNL_MSG_CT_GET, NLM_F_DUMP), flush_one, f, err);
    while (r == 0 && at < f->found.len) {
        const struct nlattr *a = (const void *)(f->found.data + at);
        struct nl_msg *m = ct_msg(IPCTNL_MSG_CT_DELETE, 0);

        if (m != NULL)
            nla_put(m, CTA_TUPLE_ORIG | NLA_F_NESTED, nla_len(a), nla_data(a));
        nlk_queue(&nl, m, ENOENT, "delete connection");
        at += (size_t)nla_total_size(nla_len(a));
    }
    if (r == 0)
        r = nlk_commit(&nl, err);
    sw_buf_clear(&f->found);
    nlk_close(&nl);
    return r;
}

static void local_add(void *arg, int index, const struct sw_ip *ip, uint8_t prefix_len)
{
    uint32_t addr = sw_ip4_number(*ip);

    (void)index;
    (void)prefix_len;
    if (ip->len == 4)
        sw_buf_add(arg, &addr, sizeof(addr));
}

/* Delete the stale entries in the node's namespace, where ports are published. */
static void flush_node(struct kern *k, const struct gone *gone, size_t n_gone,
                       const struct flush_port *ports, size_t n_ports)
{
    struct flush f = { gone, n_gone, ports, n_ports, SW_BUF_INIT, SW_BUF_INIT };
    struct sw_err err = { 0 };

    if (n_gone == 0 && n_ports == 0)
        return;
    if ((n_ports > 0 && link_addr_list(&k->node, local_add, &f.local, &err) < 0) ||
        flush_here(&f, &err) < 0)
        log_warn("cannot flush stale conntrack entries error=%s", err.msg);
    sw_buf_fini(&f.local);
    sw_buf_fini(&f.found);
}

/* Write to @out the addresses of @a that are not in @b. Both are sorted. Return: their number. */
static size_t flush_only_in(const uint32_t *a, size_t n_a, const uint32_t *b, size_t n_b,
                            bool udp_only, struct gone *out)
{
    size_t n = 0;
    size_t j = 0;

    for (size_t i = 0; i < n_a; i++) {
        while (j < n_b && b[j] < a[i])
            j++;
        if (j == n_b || b[j] != a[i])
            out[n++] = (struct gone){ a[i], udp_only };
    }
    return n;
}

/* List the endpoints that were removed or became unreachable between @old and @new. @out needs
 * space for old->n_addrs + new->n_silent elements. Return: their number. */
static size_t flush_gone(const struct table *old, const struct table *new, struct gone *out)
{
    size_t n = flush_only_in(old->addrs, old->n_addrs, new->addrs, new->n_addrs, false, out);

    n += flush_only_in(new->silent, new->n_silent, old->silent, old->n_silent, true, out + n);
    if (n > 1)
        qsort(out, n, sizeof(*out), by_number);
    return n;
}

static bool flush_has_net(const struct kern_cont *c, const struct kern_net *net)
{
    for (size_t i = 0; i < c->n_ports; i++)
        if (c->ports[i].net == net)
            return true;
    return false;
}

/* DNAT for a VIP happens in the client's own namespace, so every container on @net has to be
 * visited. */
static void flush_clients(struct kern *k, const struct kern_net *net, const struct gone *gone,
                          size_t n)
{
    struct flush f = { .gone = gone, .n_gone = n };
    struct kern_cont *c;
    struct sw_err err = { 0 };
    size_t it = 0;
    int r = 0;

    while ((c = sw_map_next(&k->conts, &it)) != NULL) {
        if (!flush_has_net(c, net) || ns_enter(c->ns, &err) < 0)
            continue;
        if (flush_here(&f, &err) < 0)
            r = err.code;
        ns_leave(k->home);
    }
    sw_buf_fini(&f.found);
    if (r < 0)
        log_warn("cannot flush connections to removed endpoints network=%llu error=%s",
                 (unsigned long long)net->key, err.msg);
}

static void flush_delta(struct kern *k, const struct inside_delta *d, struct gone *gone)
{
    size_t n_gone = d->old != NULL ? flush_gone(d->old, d->new, gone) : 0;
    struct flush_port *ports = NULL;
    size_t n = 0;

    if (!d->new->ingress) {
        if (n_gone > 0)
            flush_clients(k, d->net, gone, n_gone);
        return;
    }
    if (flush_ports(d->old, d->new, &ports, &n) < 0)
        log_warn("cannot flush stale conntrack entries error=out of memory");
    flush_node(k, gone, n_gone, ports, n);
    sw_free(ports);
}

void flush_conntrack(struct kern *k, const struct inside_delta *d, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        size_t capacity = (d[i].old != NULL ? d[i].old->n_addrs : 0) + d[i].new->n_silent;
        SW_CLEANUP(sw_free_ptr) struct gone *gone = sw_calloc(capacity + 1, sizeof(*gone));

        if (gone == NULL) {
            log_warn("cannot flush connections to removed endpoints error=out of memory");
            return;
        }
        flush_delta(k, &d[i], gone);
    }
}

void flush_host_ports(struct kern *k, const struct kern_cont *c, bool gone)
{
    SW_CLEANUP(sw_free_ptr) struct flush_port *ports = NULL;
    struct gone self = { kern_cont_addr(c), false };
    size_t n = 0;

    if (self.addr == 0 || c->result.n_ports == 0)
        return;
    if (gone) {
        flush_node(k, &self, 1, NULL, 0);
        return;
    }
    ports = sw_calloc(c->result.n_ports, sizeof(*ports));
    for (size_t i = 0; ports != NULL && i < c->result.n_ports; i++)
        if (c->result.ports[i].proto == NET_UDP)
            ports[n++].id = FLUSH_PORT_ID(IPPROTO_UDP, c->result.ports[i].published);
    flush_ports_sort(ports, n);
    flush_node(k, NULL, 0, ports, n);
}

void flush_host_ports_moved(struct kern *k, const struct kern_cont *c, uint32_t old_addr)
{
    struct gone old = { old_addr, false };

    /* Established TCP connections are kept if the container still has the address. */
    for (size_t i = 0; i < c->result.n_ifaces; i++)
        if (c->result.ifaces[i].addr == old_addr)
            old.udp_only = true;
    if (old_addr != 0 && c->result.n_ports > 0)
        flush_node(k, &old, 1, NULL, 0);
    flush_host_ports(k, c, false);
}

void flush_published(struct kern *k)
{
    struct inside_delta d = { .net = k->mesh };
    struct kern_cont *c;
    size_t it = 0;

    if (k->mesh != NULL && (d.new = table_index_view(k->mesh->index, TABLE_SERVICES)) != NULL)
        flush_conntrack(k, &d, 1);
    else if (k->mesh != NULL)
        log_warn("cannot flush stale conntrack entries error=out of memory");
    table_free(d.new);
    while ((c = sw_map_next(&k->conts, &it)) != NULL)
        flush_host_ports(k, c, false);
}

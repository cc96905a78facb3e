/* SPDX-License-Identifier: Apache-2.0
 * net_watch.c - monitors nftables and the routing rules of the node through netlink notifications.
 *
 * If swarmd's rules are removed, they are rebuilt immediately. A change to other software's tables
 * triggers a check of the host's firewall, rate-limited to one every few seconds because some hosts
 * change their rules constantly. iptables-legacy sends no notifications, so the check also runs
 * once a minute. A change of net.ipv4.ip_forward triggers the same check.
 *
 * It also notices if the data path address appears late, as by DHCP on a second interface. */
#include <errno.h>
#include <linux/netconf.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <netlink/attr.h>
#include <netlink/msg.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/net/model/balancer.h"
#include "agent/net/net_priv.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define WATCH_IDLE_MS  60000
#define WATCH_SOON_MS  300
#define WATCH_PAUSE_MS 5000
#define WATCH_READS    64 /* datagrams in one turn of the loop */
#define WATCH_ATTRS    3  /* attributes 1 and 2 are the table and, for rules, the chain */

#define GROUP_BIT(group) (1u << ((group)-1)) /* for nl_groups; see netlink(7) */

/* ---- checks ---------------------------------------------------------------------------------- */

struct watch_job {
    struct net_job job;
    bool all; /* also check the host's firewall */
    bool lost;
};

static void watch_run(struct net_job *j)
{
    struct watch_job *w = (struct watch_job *)j;
    struct kern *k = j->net->kern;

    w->lost = kern_ruleset_check(k);
    if (w->lost)
        j->result = kern_repair(k, &j->err);
    if (j->result == 0 && !k->node_hold)
        j->result = kern_routing_check(k, &j->err);
    if (w->all && !k->node_hold) {
        bool was_dirty = k->node_dirty;

        kern_firewall(k, true);
        if (k->node_dirty && !was_dirty)
            j->result = kern_repair(k, &j->err);
    }
    net_problem_kernel(j->net, NULL);
}

static void watch_done(struct net_job *j)
{
    struct watch_job *w = (struct watch_job *)j;
    struct net *net = j->net;

    if (w->lost && j->result == 0)
        log_warn("the firewall rules of swarmd were removed and have been restored");
    else if (w->lost)
        net_failed(net, "the firewall rules of swarmd were removed and could not be restored",
                   &j->err);
    else if (j->result < 0)
        net_failed(net, "cannot update the routes or rules of published ports", &j->err);
    if (w->all && !net->closing) {
        net->guard_ms = uv_now(net->loop);
        if (!sw_timer_is_running(&net->guard))
            sw_timer_start(&net->guard, WATCH_IDLE_MS);
    }
    if (w->lost && !net->closing) { /* a flush also removes swarmd's iptables rules */
        net->guard_soon = true;
        sw_timer_start(&net->guard, WATCH_SOON_MS);
    }
}

static void watch_submit(struct net *net, bool all)
{
    struct watch_job *w;

    if (net->closing)
        return;
    w = sw_calloc(1, sizeof(*w));
    w->all = all;
    net_job_submit(net, &w->job, watch_run, watch_done);
}

void net_watch_fire(void *arg)
{
    struct net *net = arg;

    net->guard_soon = false;
    net_problem_limits(net, true);
    net_ports_check_again(net);
    watch_submit(net, true);
}

/* Schedule a check of the host's firewall, at least WATCH_PAUSE_MS after the previous one. */
static void watch_soon(struct net *net)
{
    uint64_t now = uv_now(net->loop);
    uint64_t next = net->guard_ms + WATCH_PAUSE_MS;

    if (net->guard_soon && sw_timer_is_running(&net->guard))
        return;
    net->guard_soon = true;
    sw_timer_start(&net->guard, next > now + WATCH_SOON_MS ? next - now : WATCH_SOON_MS);
}

void net_watch_after_job(struct net *net)
{
    const struct kern *k = net->kern;
    const char *name = k->firewall[RULES_IP4];

    if (net->closing)
        return;
    if (k->firewall_is_leaving)
        watch_soon(net);
    if (name != NULL && name[0] == '\0' && k->firewall[RULES_IP6][0] != '\0')
        name = "one for IPv6";
    if (name == net->firewall)
        return;
    net->firewall = name;
    if (net->cb.on_description != NULL)
        net->cb.on_description(net->cb.arg);
}

void net_firewall_describe(const struct net *net, Swarm__V1__NodeDescription *d)
{
    if (net->firewall == NULL)
        return;
    d->firewall = pb_new(&swarm__v1__node_firewall__descriptor);
    pb_set_string(&d->firewall->name, net->firewall);
}

/* ------------------------------------------------------------------------------------ messages */

enum watch_change { WATCH_NOTHING, WATCH_OTHERS, WATCH_OURS };

static bool attr_is(const struct nlattr *a, const char *text)
{
    return a != NULL && (size_t)nla_len(a) > strlen(text) && strcmp(nla_data(a), text) == 0;
}

/* The balancer replaces the rule of such a chain whenever a port's number of backends changes. */
static bool is_picker_chain(const struct nlattr *a)
{
    return a != NULL && memchr(nla_data(a), '\0', (size_t)nla_len(a)) != NULL &&
           balancer_is_picker_chain(nla_data(a));
}

/* Classify one notification. swarmd's own changes are reported too, so only the deletion of one of
 * its tables or base rules is of interest. A rebuild by swarmd also does that; the resulting check
 * finds nothing missing. */
static enum watch_change watch_message(struct nlmsghdr *h)
{
    struct nlattr *a[WATCH_ATTRS + 1];
    int type = NFNL_MSG_TYPE(h->nlmsg_type);

    if (NFNL_SUBSYS_ID(h->nlmsg_type) != NFNL_SUBSYS_NFTABLES ||
        nlmsg_parse(h, sizeof(struct nfgenmsg), a, WATCH_ATTRS, NULL) < 0)
        return WATCH_NOTHING;
    if (attr_is(a[1], "swarm") || attr_is(a[1], "swarm_vxlan") || attr_is(a[1], "swarm_local") ||
        attr_is(a[1], "swarm_pass"))
        return type == NFT_MSG_DELTABLE || (type == NFT_MSG_DELRULE && !is_picker_chain(a[2]))
                   ? WATCH_OURS
                   : WATCH_NOTHING;
    return type == NFT_MSG_NEWCHAIN || type == NFT_MSG_DELCHAIN || type == NFT_MSG_NEWRULE ||
                   type == NFT_MSG_DELRULE || type == NFT_MSG_DELTABLE
               ? WATCH_OTHERS
               : WATCH_NOTHING;
}

static int watch_fd(const uv_poll_t *p)
{
    int fd = -1;

    (void)uv_fileno((const uv_handle_t *)p, &fd);
    return fd;
}

/* Each new interface causes a netconf message too. */
static bool is_for_all_interfaces(struct nlmsghdr *h)
{
    const struct nlattr *a = nlmsg_find_attr(h, sizeof(struct netconfmsg), NETCONFA_IFINDEX);

    return a != NULL && nla_get_s32(a) == NETCONFA_IFINDEX_ALL;
}

static bool adds_data_addr(const struct net *net, struct nlmsghdr *h)
{
    const struct nlattr *a = nlmsg_find_attr(h, sizeof(struct ifaddrmsg), IFA_LOCAL);

    if (a == NULL) /* IPv6 has it only on point-to-point links */
        a = nlmsg_find_attr(h, sizeof(struct ifaddrmsg), IFA_ADDRESS);
    return h->nlmsg_type == RTM_NEWADDR && a != NULL && nla_len(a) == net->data_ip.len &&
           memcmp(nla_data(a), net->data_ip.b, net->data_ip.len) == 0;
}

/* Without its address, the node has assumed NAT: the default MTU, no VXLAN devices, and sockets on all
 * addresses. */
static void watch_address(struct net *net, struct nlmsghdr *h)
{
    if (net->data_addr == NULL || net->data_addr_found || !adds_data_addr(net, h))
        return;
    log_info("data path address has appeared addr=%s", net->data_addr);
    net->identity_new = true;
    net_flush_again(net);
    net->netd.has_udp = false;
    net_netd_identity(net);
}

/* Any change of the routing rules may have removed ours or put another rule before them. */
static void watch_on_routing(uv_poll_t *p, int status, int events)
{
    union {
        struct nlmsghdr h;
        char bytes[256]; /* enough for netconf and addresses; a rule may be truncated */
    } m = { 0 };
    bool rules_changed = status < 0;

    (void)events;
    if (status < 0)
        (void)uv_poll_start(p, UV_READABLE, watch_on_routing);
    for (unsigned i = 0; i < WATCH_READS; i++) {
        const int n = (int)recv(watch_fd(p), &m, sizeof(m), MSG_DONTWAIT);

        if (n < 0 && errno != ENOBUFS)
            break;
        if (nlmsg_ok(&m.h, n) && (m.h.nlmsg_type == RTM_NEWADDR || m.h.nlmsg_type == RTM_DELADDR))
            watch_address(p->data, &m.h);
        else if (!nlmsg_ok(&m.h, n) ||
                 (m.h.nlmsg_type != RTM_NEWNETCONF && m.h.nlmsg_type != RTM_DELNETCONF))
            rules_changed = true;
        else if (is_for_all_interfaces(&m.h))
            watch_soon(p->data);
    }
    if (rules_changed)
        watch_submit(p->data, false);
}

static void watch_on_readable(uv_poll_t *p, int status, int events)
{
    struct net *net = p->data;
    enum watch_change change = WATCH_NOTHING;
    SW_CLEANUP(sw_free_ptr) void *buf = sw_malloc(NET_WATCH_BUF); /* rarely needed, so not kept */
    int n = 0;

    (void)events;
    if (status < 0) /* an overflow stops libuv's polling; recv() reports it once */
        (void)uv_poll_start(p, UV_READABLE, watch_on_readable);
    for (unsigned i = 0; i < WATCH_READS; i++) {
        n = (int)recv(watch_fd(p), buf, NET_WATCH_BUF, MSG_DONTWAIT);
        if (n < 0 && errno == ENOBUFS) { /* notifications were lost: check everything */
            change = WATCH_OURS;
            watch_soon(net);
            continue;
        }
        if (n <= 0)
            break;
        for (struct nlmsghdr *h = buf; nlmsg_ok(h, n); h = nlmsg_next(h, &n)) {
            enum watch_change one = watch_message(h);

            change = SW_MAX(change, one);
            if (one == WATCH_OTHERS)
                watch_soon(net);
        }
    }
    if (change == WATCH_OURS)
        watch_submit(net, false);
}

/* ---- start and stop -------------------------------------------------------------------------- */

static void watch_closed(uv_handle_t *h)
{
    struct net *net = h->data;

    sw_free(h);
    net->closes--;
    net_idle(net);
}

static void watch_close(struct net *net, uv_poll_t *p)
{
    int fd;

    if (p == NULL)
        return;
    fd = watch_fd(p);
    net->closes++;
    uv_close((uv_handle_t *)p, watch_closed);
    close(fd);
}

void net_watch_close(struct net *net)
{
    sw_timer_stop(&net->guard);
    watch_close(net, sw_steal(net->watch));
    watch_close(net, sw_steal(net->watch_rules));
}

static int watch_socket(int protocol, uint32_t groups)
{
    struct sockaddr_nl sa = { .nl_family = AF_NETLINK, .nl_groups = groups };
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);

    if (fd < 0 || bind(fd, (const struct sockaddr *)&sa, sizeof(sa)) == 0)
        return fd;
    close(fd);
    return -1;
}

/* Takes over @fd, which may be negative. Return: NULL after a failure, which is logged. */
static uv_poll_t *watch_open(struct net *net, int fd, const char *what, uv_poll_cb on_readable)
{
    uv_poll_t *p = sw_calloc(1, sizeof(*p));

    if (fd < 0 || uv_poll_init(net->loop, p, fd) < 0) {
        log_warn("cannot monitor %s, checking once a minute instead", what);
        sw_close_ptr(&fd);
        sw_free(p);
        return NULL;
    }
    p->data = net;
    (void)uv_poll_start(p, UV_READABLE, on_readable);
    uv_unref((uv_handle_t *)p);
    return p;
}

void net_watch_start(struct net *net)
{
    sw_timer_start(&net->guard, WATCH_IDLE_MS);
    net->watch = watch_open(net, watch_socket(NETLINK_NETFILTER, GROUP_BIT(NFNLGRP_NFTABLES)),
                            "nftables", watch_on_readable);
    net->watch_rules = watch_open(net,
                                  watch_socket(NETLINK_ROUTE, GROUP_BIT(RTNLGRP_IPV4_RULE) |
                                                                  GROUP_BIT(RTNLGRP_IPV4_NETCONF) |
                                                                  GROUP_BIT(RTNLGRP_IPV4_IFADDR) |
                                                                  GROUP_BIT(RTNLGRP_IPV6_IFADDR)),
                                  "the routing rules", watch_on_routing);
}

/* SPDX-License-Identifier: Apache-2.0
 * net_watch.c - the kernel tells when somebody changes nftables in the node's namespace.
 *
 * Our own rules that vanish are built again at once. What others write in tables of their own is
 * looked at soon, but never more often than every few seconds: some hosts change theirs all the
 * time. The old iptables (xtables) sends no word: for it there is a look every minute. */
#include <errno.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <netlink/attr.h>
#include <netlink/msg.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/net/net_priv.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

#define WATCH_IDLE_MS  60000
#define WATCH_SOON_MS  300
#define WATCH_PAUSE_MS 5000
#define WATCH_ATTRS    3 /* table, and of a rule its chain: the same numbers in all messages */

/* ---------------------------------------------------------------------------------- the looks */

struct watch_job {
    struct net_job job;
    bool all; /* others' rules too */
    bool lost;
};

static void watch_run(struct net_job *j)
{
    struct watch_job *w = (struct watch_job *)j;
    struct kern *k = j->net->kern;

    w->lost = kern_ruleset_check(k);
    if (w->lost)
        j->result = kern_repair(k, &j->err);
    if (w->all && !k->node_hold && k->bridge != 0)
        kern_firewall(k, true);
}

static void watch_done(struct net_job *j)
{
    struct watch_job *w = (struct watch_job *)j;
    struct net *net = j->net;

    if (w->lost && j->result == 0)
        log_warn("somebody removed our firewall rules: they are in force again");
    else if (w->lost)
        net_failed(net, "somebody removed our firewall rules, and they are not back", &j->err);
    if (w->all && !net->closing) {
        net->guard_ms = uv_now(net->loop);
        if (!sw_timer_is_running(&net->guard))
            sw_timer_start(&net->guard, WATCH_IDLE_MS);
    }
    if (w->lost && !net->closing) { /* those in iptables went with them */
        net->guard_soon = true;
        sw_timer_start(&net->guard, WATCH_SOON_MS);
    }
    sw_free(w);
}

static bool watch_submit(struct net *net, bool all)
{
    struct watch_job *w = net->closing ? NULL : sw_calloc(1, sizeof(*w));

    if (w == NULL)
        return false;
    w->all = all;
    net_job_submit(net, &w->job, watch_run, watch_done);
    return true;
}

void net_watch_fire(void *arg)
{
    struct net *net = arg;

    net->guard_soon = false;
    if (!watch_submit(net, true) && !net->closing)
        sw_timer_start(&net->guard, WATCH_IDLE_MS);
}

/* Others changed something: a look soon, unless there was one just now. */
static void watch_soon(struct net *net)
{
    uint64_t now = uv_now(net->loop);
    uint64_t next = net->guard_ms + WATCH_PAUSE_MS;

    if (net->guard_soon && sw_timer_is_running(&net->guard))
        return;
    net->guard_soon = true;
    sw_timer_start(&net->guard, next > now + WATCH_SOON_MS ? next - now : WATCH_SOON_MS);
}

/* ------------------------------------------------------------------------------------ messages */

enum watch_news { WATCH_NOTHING, WATCH_OTHERS, WATCH_OURS };

static bool attr_is(const struct nlattr *a, const char *text)
{
    return a != NULL && (size_t)nla_len(a) > strlen(text) && strcmp(nla_data(a), text) == 0;
}

/* Those come and go with services: rules_mesh(). */
static bool is_chain_of_port(const struct nlattr *a)
{
    return a != NULL && nla_len(a) > 2 && memcmp(nla_data(a), "p_", 2) == 0;
}

/* Our own changes are told too. What only a stranger does: the base of our rules goes. That is also
 * how we build them anew, after which one look finds nothing missing. */
static enum watch_news watch_message(struct nlmsghdr *h)
{
    struct nlattr *a[WATCH_ATTRS + 1];
    int type = NFNL_MSG_TYPE(h->nlmsg_type);

    if (NFNL_SUBSYS_ID(h->nlmsg_type) != NFNL_SUBSYS_NFTABLES ||
        nlmsg_parse(h, sizeof(struct nfgenmsg), a, WATCH_ATTRS, NULL) < 0)
        return WATCH_NOTHING;
    if (attr_is(a[1], "swarm") || attr_is(a[1], "swarm_vxlan") || attr_is(a[1], "swarm_local") ||
        attr_is(a[1], "swarm_pass"))
        return type == NFT_MSG_DELTABLE || (type == NFT_MSG_DELRULE && !is_chain_of_port(a[2]))
                   ? WATCH_OURS
                   : WATCH_NOTHING;
    return type == NFT_MSG_NEWCHAIN || type == NFT_MSG_DELCHAIN || type == NFT_MSG_NEWRULE ||
                   type == NFT_MSG_DELRULE || type == NFT_MSG_DELTABLE
               ? WATCH_OTHERS
               : WATCH_NOTHING;
}

static void watch_on_readable(uv_poll_t *p, int status, int events)
{
    struct net *net = p->data;
    enum watch_news news = WATCH_NOTHING;
    SW_CLEANUP(sw_free_ptr) void *buf = sw_malloc(NET_WATCH_BUF); /* seldom needed: not kept */
    int n = 0;

    (void)events;
    if (status < 0) /* libuv stops at an overflow, which recv() reports once */
        (void)uv_poll_start(p, UV_READABLE, watch_on_readable);
    while (buf != NULL) {
        n = (int)recv(net->watch_fd, buf, NET_WATCH_BUF, MSG_DONTWAIT);
        if (n < 0 && errno == ENOBUFS) { /* more than fits: look at everything */
            news = WATCH_OURS;
            watch_soon(net);
            continue;
        }
        if (n <= 0)
            break;
        for (struct nlmsghdr *h = buf; nlmsg_ok(h, n); h = nlmsg_next(h, &n)) {
            enum watch_news one = watch_message(h);

            news = SW_MAX(news, one);
            if (one == WATCH_OTHERS)
                watch_soon(net);
        }
    }
    if (news == WATCH_OURS)
        (void)watch_submit(net, false);
}

/* ---------------------------------------------------------------------------------------- life */

static void watch_closed(uv_handle_t *h)
{
    struct net *net = h->data;

    close(net->watch_fd);
    net->watch_fd = -1;
    sw_free(h);
    net->closes--;
    net_idle(net);
}

void net_watch_close(struct net *net)
{
    sw_timer_stop(&net->guard);
    if (net->watch == NULL)
        return;
    net->closes++;
    uv_close((uv_handle_t *)net->watch, watch_closed);
    net->watch = NULL;
}

static int watch_socket(void)
{
    struct sockaddr_nl sa = { .nl_family = AF_NETLINK };
    int group = NFNLGRP_NFTABLES;
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER);

    if (fd < 0 || (bind(fd, (const struct sockaddr *)&sa, sizeof(sa)) == 0 &&
                   setsockopt(fd, SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, &group, sizeof(group)) == 0))
        return fd;
    close(fd);
    return -1;
}

void net_watch_start(struct net *net)
{
    uv_poll_t *p = sw_calloc(1, sizeof(*p));

    sw_timer_start(&net->guard, WATCH_IDLE_MS);
    net->watch_fd = watch_socket();
    if (p == NULL || net->watch_fd < 0 || uv_poll_init(net->loop, p, net->watch_fd) < 0) {
        log_warn("changes of nftables are not followed: a look each minute instead");
        if (net->watch_fd >= 0)
            close(net->watch_fd);
        sw_free(p);
        return;
    }
    p->data = net;
    net->watch = p;
    (void)uv_poll_start(p, UV_READABLE, watch_on_readable);
    uv_unref((uv_handle_t *)p);
}

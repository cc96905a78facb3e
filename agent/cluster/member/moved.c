/* SPDX-License-Identifier: Apache-2.0
 * moved.c - follows a change of the node's address while swarmd runs, as after a new DHCP lease.
 *
 * The kernel announces changed addresses over rtnetlink(7). Only those of the interface that has
 * the advertised address matter; move_policy.h decides whether the node has moved. */
#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <uv.h>

#include "agent/cluster/member/address.h"
#include "agent/cluster/member/files.h"
#include "agent/cluster/member/interfaces.h"
#include "agent/cluster/member/member_priv.h"
#include "agent/cluster/member/move_policy.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define BATCH_MS  200  /* notifications that come together share a check */
#define AGAIN_MS  1000 /* between checks while the address is missing or a move is unfinished */
#define READS_MAX 64

struct address_watch { /* freed when its poll handle has closed */
    uv_poll_t poll;
    int fd;
    struct sw_timer check;
    struct member *m;
    struct move_policy policy;
    bool missing;               /* the advertised address was not there at the last check */
    bool unsaved, unconfigured; /* the steps of a move that have not succeeded yet */
    bool failure_logged;
};

static struct sw_ip advertised_ip(const struct member *m)
{
    char host[256];
    struct sw_ip ip;

    address_host(m->node->advertise_addr, host, sizeof(host));
    (void)sw_ip_parse(host, &ip);
    return ip;
}

/* Return: the number of addresses in @out. */
static size_t list_addrs(const struct member *m, struct interface_addrs *out)
{
    interfaces_replacements(m->node->interface, advertised_ip(m).len, out);
    return SW_MIN(out->n, INTERFACE_ADDRS_MAX);
}

/* After a reboot, a floating address may be there before DHCP has answered. */
static void store_secondaries(struct address_watch *w)
{
    Swarm__V1__NodeFile *node = w->m->node;

    if (node->n_secondary_addrs == w->policy.n_secondaries)
        return;
    while (node->n_secondary_addrs > 0)
        sw_free(node->secondary_addrs[--node->n_secondary_addrs]);
    for (size_t i = 0; i < w->policy.n_secondaries; i++)
        pb_add(&node->n_secondary_addrs, &node->secondary_addrs,
               sw_strdup(sw_ip_text(w->policy.secondaries[i]).s));
    w->unsaved = true;
}

static void load_secondaries(struct address_watch *w)
{
    const Swarm__V1__NodeFile *node = w->m->node;
    struct sw_ip ip;

    for (size_t i = 0; i < node->n_secondary_addrs; i++) {
        if (sw_ip_parse(node->secondary_addrs[i], &ip))
            move_policy_present(&w->policy, advertised_ip(w->m), &ip, 1);
    }
}

/* Return: the address to move to now, or an empty one. */
static struct sw_ip find_replacement(struct address_watch *w)
{
    Swarm__V1__NodeFile *node = w->m->node;
    struct sw_ip own = advertised_ip(w->m);
    struct interface_addrs found;
    size_t n = list_addrs(w->m, &found); /* first, or a replacement could count as a secondary */
    bool was_missing = w->missing;
    char name[IF_NAMESIZE];

    w->missing = node->own_addr && !interfaces_find(own, name);
    if (w->missing && !was_missing)
        log_warn("the node's address is missing addr=%s interface=%s", sw_ip_text(own).s,
                 node->interface);
    if (w->missing)
        return move_policy_missing(&w->policy, found.ips, n, sw_mono_ns() / SW_NS_PER_MS);
    move_policy_present(&w->policy, own, found.ips, n);
    store_secondaries(w);
    if (node->own_addr && strcmp(name, node->interface) != 0) /* such as a new bridge */
        (void)pb_set_string(&node->interface, name);
    return (struct sw_ip){ 0 };
}

/* Return: whether @r is a failure. Only the first one of a move is logged. */
static bool step_failed(struct address_watch *w, int r, const struct sw_err *err)
{
    if (r < 0 && !w->failure_logged)
        log_error("can't complete the move to the new address, retrying: %s", err->msg);
    w->failure_logged = w->failure_logged || r < 0;
    return r < 0;
}

static void on_check(void *arg)
{
    struct address_watch *w = arg;
    struct member *m = w->m;
    struct sw_err err;
    struct sw_ip new;
    bool moved;

    if (m->state != MEMBER_IN)
        return;
    new = find_replacement(w);
    moved = new.len != 0 && !step_failed(w, address_update(m->node, sw_ip_text(new).s, &err), &err);
    if (moved || w->unsaved)
        w->unsaved = step_failed(w, member_files_save(&m->files, m->identity, m->node, &err), &err);
    if (moved || w->unconfigured)
        w->unconfigured = step_failed(w, member_active_configure_net(m, &err), &err);
    if (w->missing || w->unsaved || w->unconfigured)
        sw_timer_start(&w->check, AGAIN_MS);
    else
        w->failure_logged = false;
    if (!moved)
        return;
    w->missing = false;
    manager_process_check_address(m->manager);
    worker_on_session_lost(m->with.worker);
    session_again(m->session); /* its connection has the old source address */
}

/* A single address is either the node's or has replaced it since swarmd started. */
static void note_secondaries(struct address_watch *w)
{
    struct interface_addrs found;
    size_t n = list_addrs(w->m, &found);

    if (n > 1)
        move_policy_present(&w->policy, advertised_ip(w->m), found.ips, n);
}

static bool concerns(const struct member *m, const struct nlmsghdr *h, size_t len)
{
    const struct ifaddrmsg *a = (const struct ifaddrmsg *)(const void *)(h + 1);
    char name[IF_NAMESIZE];

    return m->node != NULL && len >= NLMSG_LENGTH(sizeof(*a)) &&
           if_indextoname(a->ifa_index, name) != NULL && strcmp(name, m->node->interface) == 0;
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct address_watch *w = poll->data;
    bool changed = status < 0; /* the socket has overflowed, and libuv has stopped polling */

    (void)events;
    for (unsigned i = 0; i < READS_MAX; i++) {
        struct nlmsghdr buf[4]; /* a notification is a datagram, of which the head is enough */
        ssize_t n = recv(w->fd, buf, sizeof(buf), MSG_DONTWAIT);

        if (n < 0 && errno != ENOBUFS)
            break;
        changed = changed || n < 0 || concerns(w->m, buf, (size_t)n);
    }
    if (status < 0)
        (void)uv_poll_start(poll, UV_READABLE, on_readable);
    if (changed && !sw_timer_is_running(&w->check))
        sw_timer_start(&w->check, BATCH_MS);
}

int moved_watch(struct member *m, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr)
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
    SW_CLEANUP(sw_free_ptr) struct address_watch *w = NULL;
    const struct sockaddr_nl sa = { .nl_family = AF_NETLINK,
                                    .nl_groups = RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR };
    int r;

    if (fd < 0 || bind(fd, (const struct sockaddr *)(const void *)&sa, sizeof(sa)) < 0)
        return sw_err_errno(err, errno, "watch the node's address");
    w = sw_calloc(1, sizeof(*w));
    sw_timer_init(&w->check, m->o.loop, on_check, w);
    r = uv_poll_init(m->o.loop, &w->poll, fd);
    if (r < 0) {
        sw_timer_fini(&w->check);
        return sw_err_set(err, r, "watch the node's address");
    }
    w->m = m;
    w->fd = sw_steal_fd(&fd);
    w->poll.data = w;
    (void)uv_poll_start(&w->poll, UV_READABLE, on_readable);
    load_secondaries(w);
    note_secondaries(w);
    sw_timer_start(&w->check, BATCH_MS);
    m->address_watch = sw_steal(w);
    return 0;
}

static void on_closed(uv_handle_t *h)
{
    struct address_watch *w = h->data;

    (void)close(w->fd);
    sw_free(w);
}

void moved_unwatch(struct member *m)
{
    struct address_watch *w = sw_steal(m->address_watch);

    if (w == NULL)
        return;
    sw_timer_fini(&w->check);
    uv_close((uv_handle_t *)&w->poll, on_closed);
}

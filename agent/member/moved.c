/* SPDX-License-Identifier: Apache-2.0
 * moved.c - follows a change of the node's address while swarmd runs, as after a new DHCP lease.
 *
 * The kernel announces changed addresses over rtnetlink(7). Only those of the interface that has
 * the advertised address matter; address_update() decides whether the node has moved. */
#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <uv.h>

#include "agent/member/address.h"
#include "agent/member/files.h"
#include "agent/member/member_priv.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

#define SETTLE_MS 200 /* a DHCP client removes the old address and adds the new one separately */
#define READS_MAX 64

struct address_watch { /* freed when its poll handle has closed */
    uv_poll_t poll;
    int fd;
    struct sw_timer settle;
    struct member *m;
};

static void on_settled(void *arg)
{
    struct member *m = ((struct address_watch *)arg)->m;
    char old[SW_RPC_ADDRESS_MAX];
    struct sw_err err;

    if (m->state != MEMBER_IN)
        return;
    (void)snprintf(old, sizeof(old), "%s", m->node->advertise_addr);
    if (address_update(m->node, NULL, &err) < 0)
        log_error("%s", err.msg);
    if (strcmp(old, m->node->advertise_addr) == 0)
        return;
    if (member_files_save(&m->files, m->identity, m->node, &err) < 0)
        log_error("%s", err.msg);
    if (member_active_configure_net(m, &err) < 0)
        log_error("can't move the overlay networks to the new address: %s", err.msg);
    manager_process_check_address(m->manager);
    session_again(m->session); /* its connection has the old source address */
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
    if (changed && !sw_timer_is_running(&w->settle))
        sw_timer_start(&w->settle, SETTLE_MS);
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
    if (w == NULL || sw_timer_init(&w->settle, m->o.loop, on_settled, w, err) < 0)
        return sw_err_set(err, -ENOMEM, "watch the node's address");
    r = uv_poll_init(m->o.loop, &w->poll, fd);
    if (r < 0) {
        sw_timer_fini(&w->settle);
        return sw_err_set(err, r, "watch the node's address");
    }
    w->m = m;
    w->fd = sw_steal_fd(&fd);
    w->poll.data = w;
    (void)uv_poll_start(&w->poll, UV_READABLE, on_readable);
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
    sw_timer_fini(&w->settle);
    uv_close((uv_handle_t *)&w->poll, on_closed);
}

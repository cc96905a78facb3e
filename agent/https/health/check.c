/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/health/check.h"

#include <errno.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "agent/https/health/fetch.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/hostport.h"
#include "common/rules/host_ip.h"
#include "common/rules/https/health.h"

#define ADDRESSES_MAX 4

struct addresses {
    const struct ifaddrs *local;
    struct sw_ip v[ADDRESSES_MAX];
    size_t n;
};

/* ---- the addresses --------------------------------------------------------------------------- */

static void add_if_local(struct addresses *all, struct sw_ip ip)
{
    for (size_t i = 0; i < all->n; i++) {
        if (sw_ip_equal(all->v[i], ip))
            return;
    }
    for (const struct ifaddrs *i = all->local; i != NULL; i = i->ifa_next) {
        if (ip.len != 0 && all->n < ADDRESSES_MAX && !sw_ip_is_link_local(ip) &&
            sw_ip_equal(sw_ip_of_sockaddr(i->ifa_addr), ip)) {
            all->v[all->n++] = ip;
            return;
        }
    }
}

/* Connecting a datagram socket only looks up the route, here for a documentation address (RFC 5737,
 * RFC 3849). */
static struct sw_ip source_of_default_route(uint8_t len)
{
    SW_CLEANUP(sw_close_ptr)
    int fd = socket(len == 4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct sockaddr_storage sa;
    socklen_t sa_len = sizeof(sa);
    struct sw_ip outside;

    (void)sw_ip_parse(len == 4 ? "192.0.2.1" : "2001:db8::1", &outside);
    if (fd < 0 || connect(fd, (const struct sockaddr *)&sa, sw_ip_sockaddr(outside, 80, &sa)) < 0 ||
        getsockname(fd, (struct sockaddr *)&sa, &sa_len) < 0)
        return (struct sw_ip){ 0 };
    return sw_ip_of_sockaddr((const struct sockaddr *)&sa);
}

/* The ports are published on all addresses of this length. Clients come from the Internet or from
 * the nodes' network. */
static void add_family(struct addresses *all, const struct health_check *c, uint8_t len)
{
    const size_t before = all->n;
    struct sw_ip loopback;

    add_if_local(all, source_of_default_route(len));
    if (c->advertised.len == len)
        add_if_local(all, c->advertised);
    if (all->n == before && sw_ip_parse(len == 4 ? "127.0.0.1" : "::1", &loopback))
        add_if_local(all, loopback);
}

static void choose_addresses(struct addresses *all, const struct health_check *c)
{
    if (c->order->n_host_ips == 0)
        add_family(all, c, c->advertised.len == 16 ? 16 : 4);
    for (size_t i = 0; i < c->order->n_host_ips; i++) {
        const struct sw_ip ip = sw_host_ip_of(c->order->host_ips[i]);

        if (ip.len == 0 || sw_ip_equal(ip, (struct sw_ip){ .len = ip.len }))
            add_family(all, c, ip.len == 16 ? 16 : 4);
        else
            add_if_local(all, ip);
    }
}

/* ---- the requests ---------------------------------------------------------------------------- */

/* Return: as health_fetch(); HEALTH_RESPONSE_DRAINING only if both ports say so. */
static int fetch_both(const struct health_check *c, struct sw_ip ip, bool is_task,
                      struct sw_err *err)
{
    static const uint16_t ports[] = { 80, 443 };
    bool draining = true;

    for (size_t i = 0; i < SW_ARRAY_LEN(ports); i++) {
        const int r = health_fetch((struct health_target){ ip, ports[i], is_task },
                                   ports[i] == 443 ? c->tls_program : NULL, err);

        if (r < 0)
            return sw_err_wrap(err, "port %u of %s%s", ports[i], is_task ? "the proxy at " : "",
                               sw_ip_text(ip).s);
        draining = draining && r == HEALTH_RESPONSE_DRAINING;
    }
    return draining ? HEALTH_RESPONSE_DRAINING : 0;
}

static struct health_result result(Swarm__V1__HttpsHealth__State state, const char *error)
{
    struct health_result r = { .state = state };

    (void)snprintf(r.error, sizeof(r.error), "%s", error);
    return r;
}

static struct health_result port_taken(const struct health_check *c)
{
    struct health_result r = result(HEALTH_STATE(FAILING), c->conflict);

    r.port_taken = true;
    return r;
}

static struct health_result failure(const struct health_check *c, const struct sw_err *err)
{
    if (err->code == SW_E_INTERNAL)
        return result(HEALTH_STATE(UNKNOWN), err->msg);
    if (c->conflict[0] != '\0')
        return port_taken(c);
    return result(HEALTH_STATE(FAILING), err->msg);
}

/* The node may get one of the addresses later, if that is a floating one. */
static struct health_result check_without_address(const struct health_check *c)
{
    struct sw_err err = { 0 };

    if (c->conflict[0] != '\0')
        return port_taken(c);
    for (size_t i = 0; i < c->proxies.n; i++) {
        if (fetch_both(c, c->proxies.v[i].ip4, true, &err) >= 0)
            return result(HEALTH_STATE(UNUSED), "");
    }
    return failure(c, &err);
}

struct health_result health_check_run(const struct health_check *c)
{
    struct addresses all = { 0 };
    struct ifaddrs *local;
    bool draining = true;
    struct sw_err err;

    if (c->proxies.n == 0)
        return result(HEALTH_STATE(NO_PROXY), "");
    if (getifaddrs(&local) < 0)
        return result(HEALTH_STATE(UNKNOWN), "the node's addresses cannot be listed");
    all.local = local;
    choose_addresses(&all, c);
    freeifaddrs(local);
    if (all.n == 0)
        return check_without_address(c);
    for (size_t i = 0; i < all.n; i++) {
        const int r = fetch_both(c, all.v[i], false, &err);

        if (r < 0)
            return failure(c, &err);
        draining = draining && r == HEALTH_RESPONSE_DRAINING;
    }
    return result(draining ? HEALTH_STATE(DRAINING) : HEALTH_STATE(SERVING), "");
}

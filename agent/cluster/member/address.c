/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/address.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "agent/cluster/member/interfaces.h"
#include "agent/cluster/member/member.h"
#include "agent/net/net.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/io/hostport.h"
#include "common/json/member.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define PREFER_SOURCE_PUBLIC 0x0002 /* IPV6_PREFER_SRC_PUBLIC (RFC 5014), which glibc lacks */

/* Return: the colon before the port; NULL if there is none, as in a bare IPv6 address. */
static const char *port_colon(const char *address)
{
    const char *colon = strrchr(address, ':');

    if (colon == NULL || colon == strchr(address, ':'))
        return colon;
    return address[0] == '[' && colon[-1] == ']' ? colon : NULL;
}

void address_host(const char *address, char *out, size_t cap)
{
    const char *start = address[0] == '[' ? address + 1 : address;
    const char *end = address[0] == '[' ? strchr(start, ']') : port_colon(start);
    size_t n = end != NULL ? (size_t)(end - start) : strlen(start);

    if (n >= cap)
        n = cap - 1;
    memcpy(out, start, n);
    out[n] = '\0';
}

void address_join(const char *host, uint16_t port, char *out, size_t cap)
{
    if (strchr(host, ':') != NULL)
        (void)snprintf(out, cap, "[%s]:%u", host, port);
    else
        (void)snprintf(out, cap, "%s:%u", host, port);
}

void address_with_port(const char *address, uint16_t port, char *out, size_t cap)
{
    char host[256];

    address_host(address, host, sizeof(host));
    if (port_colon(address) != NULL)
        (void)snprintf(out, cap, "%s", address);
    else
        address_join(host, port, out, cap);
}

const char *address_any(const Swarm__V1__NodeFile *n)
{
    return n->advertise_addr[0] == '[' ? "::" : "0.0.0.0";
}

static bool is_any(const char *host)
{
    return host[0] == '\0' || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

/* @name: of the interface that has it */
static bool is_own(const char *host, char name[IF_NAMESIZE])
{
    struct sw_ip ip;

    return sw_ip_parse(host, &ip) && interfaces_find(ip, name);
}

/* Every node has the same address on its default bridge, so no other node could reach this one. */
static int refuse_own_bridge(const char *address, const char *option, struct sw_err *err)
{
    char name[IF_NAMESIZE];
    char host[256];

    address_host(address, host, sizeof(host));
    if (!is_own(host, name) || !interfaces_is_own_bridge(name))
        return 0;
    return sw_err_set(err, SW_E_INVALID,
                      "%s is the address of %s, this node's gateway for containers, which other "
                      "nodes cannot reach: specify another with %s",
                      host, name, option);
}

static int parse_port(const char *s, uint16_t *port, struct sw_err *err)
{
    int64_t n;

    if (sw_int_parse(s, 1, UINT16_MAX, &n) < 0)
        return sw_err_set(err, SW_E_INVALID, "invalid port \"%s\" in an address", s);
    *port = (uint16_t)n;
    return 0;
}

int address_pick(const char *wish, uint16_t port, char *out, size_t cap, struct sw_err *err)
{
    char host[256] = "";
    struct interface_addrs found;
    struct sw_ip ip;

    if (wish != NULL && wish[0] != '\0') {
        if (port_colon(wish) != NULL && parse_port(port_colon(wish) + 1, &port, err) < 0)
            return err->code;
        address_host(wish, host, sizeof(host));
    }
    if (is_any(host))
        host[0] = '\0';
    if (sw_ip_parse(host, &ip)) {
        if (ip.len == 16 && sw_ip_is_link_local(ip))
            return sw_err_set(err, SW_E_INVALID,
                              "%s is link-local: use a global or unique local IPv6 address", host);
        address_join(sw_ip_text(ip).s, port, out, cap);
        return 0;
    }
    interfaces_addrs(host[0] != '\0' ? host : NULL, 4, &found);
    if (found.n == 0)
        interfaces_addrs(host[0] != '\0' ? host : NULL, 16, &found);
    if (host[0] != '\0' && found.n == 0)
        return sw_err_set(
            err, SW_E_INVALID,
            "advertise address must be a non-zero IP address or network interface (with "
            "optional port number): \"%s\" is neither an address nor an interface with "
            "one",
            host);
    if (found.n == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "could not find the system's IP address - specify one with "
                          "--advertise-addr");
    if (found.n > 1)
        return sw_err_set(
            err, SW_E_INVALID,
            "could not choose an IP address to advertise since this system has multiple "
            "addresses (%.300s)", /* the CLI matches this text to add a hint */
            found.text);
    address_join(sw_ip_text(found.ips[0]).s, port, out, cap);
    return 0;
}

bool address_for_remote(const char *remote, uint16_t port, char *out, size_t cap)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    const int stable = PREFER_SOURCE_PUBLIC;
    struct sockaddr_storage sa;
    socklen_t len = sizeof(sa);
    struct sw_hostport hp;
    struct sw_err ignored;
    struct sw_ip own;

    if (sw_hostport_parse(remote, MEMBER_MANAGER_PORT, &hp, &ignored) < 0 || hp.host[0] == '\0' ||
        sw_hostport_numeric(&hp, &sa, &ignored) < 0 ||
        (fd = socket(sa.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0)) < 0)
        return false;
    if (sa.ss_family == AF_INET6) /* a temporary address would expire within days */
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, &stable, sizeof(stable));
    if (connect(fd, (const struct sockaddr *)&sa, len) < 0 ||
        getsockname(fd, (struct sockaddr *)&sa, &len) < 0)
        return false;
    own = sw_ip_of_sockaddr((const struct sockaddr *)&sa);
    if (own.len == 16 && sw_ip_is_link_local(own))
        return false;
    address_join(sw_ip_text(own).s, port, out, cap);
    return true;
}

int address_port_is_free(const char *host, uint16_t port, bool udp, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    struct sockaddr_storage sa;
    const int one = 1;
    struct sw_ip ip;
    socklen_t len;

    if (!sw_ip_parse(host, &ip))
        return 0; /* whoever opens it will tell */
    len = sw_ip_sockaddr(ip, port, &sa);
    fd = socket(sa.ss_family, (udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return sw_err_errno(err, errno, "socket for address %s", host);
    if (!udp) /* as listeners do: what lingers of old connections is no obstacle */
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
    if (bind(fd, (const struct sockaddr *)&sa, len) < 0 && errno == EADDRINUSE)
        return sw_err_set(err, -EADDRINUSE, "port %u/%s is in use on this node (address %s)", port,
                          udp ? "udp" : "tcp", host);
    return 0;
}

uint16_t address_listen_port(const Swarm__V1__NodeFile *n)
{
    const char *colon = strrchr(n->listen_addr, ':');
    uint16_t port = MEMBER_MANAGER_PORT;
    struct sw_err ignored;

    return colon != NULL && parse_port(colon + 1, &port, &ignored) == 0 ? port
                                                                        : MEMBER_MANAGER_PORT;
}

uint32_t address_parse_pool(const char *text, uint32_t *len, struct sw_err *err)
{
    unsigned a, b, c, d, n;
    int end = 0;

    if (text == NULL || sscanf(text, "%3u.%3u.%3u.%3u/%2u%n", &a, &b, &c, &d, &n, &end) != 5 ||
        text[end] != '\0' || a > 255 || b > 255 || c > 255 || d > 255 || n < 8 || n > 24) {
        (void)sw_err_set(err, SW_E_INVALID, "invalid default address pool \"%s\"",
                         text != NULL ? text : "");
        return 0;
    }
    *len = n;
    return (a << 24 | b << 16 | c << 8 | d) & (0xffffffffu << (32 - n));
}

/* ---- what the body of init or join says of addresses ---- */

void address_fill_listen(Swarm__V1__NodeFile *n, const json_t *body)
{
    const char *listen = docker_json_str(body, "ListenAddr");
    char text[300];

    if (listen == NULL || listen[0] == '\0')
        listen = "0.0.0.0:2377";
    address_with_port(listen, MEMBER_MANAGER_PORT, text, sizeof(text));
    pb_set_string(&n->listen_addr, text);
}

/* Clients send "0.0.0.0:2377" unless told otherwise, and dockerd then listens on both families. */
static void widen_listen(Swarm__V1__NodeFile *n)
{
    char host[256];
    char text[300];

    address_host(n->listen_addr, host, sizeof(host));
    if (strcmp(host, "0.0.0.0") != 0)
        return;
    address_join(address_any(n), address_listen_port(n), text, sizeof(text));
    pb_set_string(&n->listen_addr, text);
}

static void remember_interface(Swarm__V1__NodeFile *n)
{
    char name[IF_NAMESIZE] = "";
    char host[256];

    address_host(n->advertise_addr, host, sizeof(host));
    n->own_addr = is_own(host, name);
    pb_set_string(&n->interface, name);
}

uint16_t address_peer_port(const Swarm__V1__NodeFile *n)
{
    return n != NULL && n->peer_port != 0 ? (uint16_t)n->peer_port : MEMBER_PEER_PORT;
}

/* A node with a non-default listen port may share the machine with a dockerd in swarm mode. If the
 * peer port is in use, the peer and data ports move as well, because "swarm join" has no options
 * for them. */
static void avoid_dockerd_ports(Swarm__V1__NodeFile *n, bool data_port_given)
{
    struct sw_err ignored;

    if (address_listen_port(n) == MEMBER_MANAGER_PORT ||
        address_port_is_free(address_any(n), MEMBER_PEER_PORT, false, &ignored) == 0)
        return;
    n->peer_port = MEMBER_PEER_PORT + 1;
    if (!data_port_given)
        n->data_port = NET_DATA_PORT + 2;
    log_info("port %d/tcp is in use: using peer_port=%u data_port=%u", MEMBER_PEER_PORT,
             n->peer_port, n->data_port);
}

int address_fill_data(Swarm__V1__NodeFile *n, const json_t *body, struct sw_err *err)
{
    const char *data = docker_json_str(body, "DataPathAddr");
    int64_t port = docker_json_int(body, "DataPathPort", 0);
    char text[300];
    char host[256];

    if (port != 0 && (port < 1024 || port > 49151))
        return sw_err_set(err, SW_E_INVALID, "invalid DataPathPort %lld: 1024 to 49151 is wanted",
                          (long long)port);
    n->data_port = port != 0 ? (uint32_t)port : NET_DATA_PORT;
    if (data != NULL && data[0] != '\0') {
        if (address_pick(data, 1, text, sizeof(text), err) < 0)
            return sw_err_wrap(err, "data path address");
        address_host(text, host, sizeof(host));
    } else {
        address_host(n->advertise_addr, host, sizeof(host));
    }
    if (refuse_own_bridge(n->advertise_addr, "--advertise-addr", err) < 0 ||
        refuse_own_bridge(host, "--data-path-addr", err) < 0)
        return err->code;
    pb_set_string(&n->data_addr, host);
    avoid_dockerd_ports(n, port != 0);
    widen_listen(n);
    remember_interface(n);
    if (address_port_is_free(host, (uint16_t)n->data_port, true, err) < 0 ||
        address_port_is_free(address_any(n), address_peer_port(n), false, err) < 0)
        return err->code;
    return 0;
}

/* ---- a machine that got another address ---- */

/* "old:port" or "old" becomes "new:port" or "new"; anything else stays. */
static void replace_host(char **address, const char *old, const char *new)
{
    char host[256];
    char text[300];

    address_host(*address, host, sizeof(host));
    if (strcmp(host, old) != 0)
        return;
    if (port_colon(*address) == NULL) {
        pb_set_string(address, new);
        return;
    }
    address_join(new, (uint16_t)sw_uint_or(port_colon(*address) + 1, 0), text, sizeof(text));
    pb_set_string(address, text);
}

static bool was_secondary(const Swarm__V1__NodeFile *n, const char *address)
{
    for (size_t i = 0; i < n->n_secondary_addrs; i++) {
        if (strcmp(n->secondary_addrs[i], address) == 0)
            return true;
    }
    return false;
}

/* The machine has lost its address: has the same interface another? Those of other interfaces are
 * no substitute: bridges and second cards have theirs before DHCP has answered on the right one. */
static bool find_new(const Swarm__V1__NodeFile *n, const char *old, struct sw_ip_text *out)
{
    struct interface_addrs found = { 0 };

    if (n->interface[0] != '\0')
        interfaces_replacements(n->interface, strchr(old, ':') != NULL ? 16 : 4, &found);
    *out = sw_ip_text(found.ips[0]);
    /* It gives itself a link-local address while there is no DHCP. */
    if (found.n == 1 && !sw_ip_is_link_local(found.ips[0]) && !was_secondary(n, out->s))
        return true;
    log_warn("this machine does not have the node's address %s now, which is kept; if it has moved "
             "for good, start swarmd with --advertise-addr",
             old);
    return false;
}

int address_update(Swarm__V1__NodeFile *n, const char *wish, struct sw_err *err)
{
    const char *colon = strrchr(n->advertise_addr, ':');
    uint16_t port = MEMBER_MANAGER_PORT;
    char addr[300];
    char old[256];
    char new[256];
    struct sw_ip_text found;
    char name[IF_NAMESIZE];

    address_host(n->advertise_addr, old, sizeof(old));
    if (wish == NULL) {
        if (!n->own_addr)
            return 0;
        if (is_own(old, name)) {
            remember_interface(n);
            return 0;
        }
        if (!find_new(n, old, &found))
            return 0;
        wish = found.s;
    }
    if ((colon != NULL && parse_port(colon + 1, &port, err) < 0) ||
        address_pick(wish, port, addr, sizeof(addr), err) < 0)
        return sw_err_wrap(err, "this node's address %s is no more", old);
    if (strcmp(addr, n->advertise_addr) == 0)
        return 0;
    if (refuse_own_bridge(addr, "--advertise-addr", err) < 0)
        return err->code;
    log_info("this node has moved from=%s to=%s", n->advertise_addr, addr);
    address_host(addr, new, sizeof(new));
    for (size_t i = 0; i < n->n_managers; i++) { /* itself, maybe the only one */
        if (strcmp(n->managers[i], n->advertise_addr) == 0)
            pb_set_string(&n->managers[i], addr);
    }
    pb_set_string(&n->advertise_addr, addr);
    replace_host(&n->data_addr, old, new);
    replace_host(&n->listen_addr, old, new);
    widen_listen(n);
    remember_interface(n);
    return 0;
}

const char *address_to_dial(const Swarm__V1__NodeFile *n, const char *address)
{
    static char own[300];
    char host[256];

    if (n == NULL || !n->manager || strcmp(address, n->advertise_addr) != 0)
        return address;
    address_host(n->listen_addr, host, sizeof(host));
    address_join(is_any(host) ? "127.0.0.1" : host, address_listen_port(n), own, sizeof(own));
    return own;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/member/address.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "agent/member/member.h"
#include "agent/net/net.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/hostport.h"
#include "common/json/member.h"
#include "common/log/log.h"
#include "proto/pb.h"

void address_host(const char *address, char *out, size_t cap)
{
    const char *start = address[0] == '[' ? address + 1 : address;
    const char *end = address[0] == '[' ? strchr(start, ']') : strrchr(start, ':');
    size_t n = end != NULL ? (size_t)(end - start) : strlen(start);

    if (n >= cap)
        n = cap - 1;
    memcpy(out, start, n);
    out[n] = '\0';
}

/* Is @link a container bridge or gateway of swarmd or of a dockerd on the same machine? dockerd
 * names its bridges "br-" followed by a short ID. */
static bool is_for_containers(const char *link)
{
    static const char *const begins[] = { "swarm", "swgw", "swn", "docker" };

    for (size_t i = 0; i < SW_ARRAY_LEN(begins); i++)
        if (strncmp(link, begins[i], strlen(begins[i])) == 0)
            return true;
    return strncmp(link, "br-", 3) == 0 && strspn(link + 3, "0123456789abcdef") == 12;
}

/* IPv4 addresses of one interface (@name) or of all that are up and not loopback. Return: how many
 * there are; the first is in @out, a list for people in @all. */
static unsigned addresses(const char *name, char out[INET_ADDRSTRLEN], char *all, size_t cap)
{
    struct ifaddrs *list;
    unsigned n = 0;

    all[0] = '\0';
    if (getifaddrs(&list) != 0)
        return 0;
    for (const struct ifaddrs *i = list; i != NULL; i = i->ifa_next) {
        char text[INET_ADDRSTRLEN];
        size_t used = strlen(all);

        if (i->ifa_addr == NULL || i->ifa_addr->sa_family != AF_INET || !(i->ifa_flags & IFF_UP) ||
            (name == NULL && (i->ifa_flags & IFF_LOOPBACK)))
            continue;
        if (name != NULL && strcmp(i->ifa_name, name) != 0)
            continue;
        if (name == NULL && is_for_containers(i->ifa_name))
            continue;
        (void)inet_ntop(AF_INET, &((const struct sockaddr_in *)(const void *)i->ifa_addr)->sin_addr,
                        text, sizeof(text));
        if (n++ == 0)
            memcpy(out, text, sizeof(text));
        (void)snprintf(all + used, cap - used, "%s%s on interface %s", used > 0 ? ", " : "", text,
                       i->ifa_name);
    }
    freeifaddrs(list);
    return n;
}

/* @name: of the interface that has it */
static bool is_own(const char *host, char name[IF_NAMESIZE])
{
    struct ifaddrs *list;
    struct in_addr want;
    bool found = false;

    if (inet_pton(AF_INET, host, &want) != 1 || getifaddrs(&list) != 0)
        return false;
    for (const struct ifaddrs *i = list; i != NULL; i = i->ifa_next) {
        if (i->ifa_addr != NULL && i->ifa_addr->sa_family == AF_INET &&
            ((const struct sockaddr_in *)(const void *)i->ifa_addr)->sin_addr.s_addr ==
                want.s_addr) {
            (void)snprintf(name, IF_NAMESIZE, "%s", i->ifa_name);
            found = true;
        }
    }
    freeifaddrs(list);
    return found;
}

static int parse_port(const char *s, uint16_t *port, struct sw_err *err)
{
    char *end;
    unsigned long n = strtoul(s, &end, 10);

    if (end == s || *end != '\0' || n == 0 || n > 65535)
        return sw_err_set(err, SW_E_INVALID, "invalid port \"%s\" in an address", s);
    *port = (uint16_t)n;
    return 0;
}

int address_pick(const char *wish, uint16_t port, char *out, size_t cap, struct sw_err *err)
{
    char host[256] = "";
    char addr[INET_ADDRSTRLEN] = "";
    char all[512];
    const char *colon;
    struct in_addr in;
    unsigned n;
    int r;

    if (wish != NULL && wish[0] != '\0') {
        colon = strrchr(wish, ':');
        if (colon != NULL && strchr(wish, ':') == colon) {
            r = parse_port(colon + 1, &port, err);
            if (r < 0)
                return r;
        }
        address_host(wish, host, sizeof(host));
    }
    if (strcmp(host, "0.0.0.0") == 0)
        host[0] = '\0';
    if (host[0] != '\0' && inet_pton(AF_INET, host, &in) == 1) {
        (void)snprintf(out, cap, "%s:%u", host, port);
        return 0;
    }
    n = addresses(host[0] != '\0' ? host : NULL, addr, all, sizeof(all));
    if (host[0] != '\0' && n == 0)
        return sw_err_set(
            err, SW_E_INVALID,
            "advertise address must be a non-zero IP address or network interface (with "
            "optional port number): \"%s\" is neither an address nor an interface with "
            "one",
            host);
    if (n == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "could not find the system's IP address - specify one with "
                          "--advertise-addr");
    if (n > 1)
        return sw_err_set(
            err, SW_E_INVALID,
            "could not choose an IP address to advertise since this system has multiple "
            "addresses (%.300s)", /* the CLI matches this text to add a hint */
            all);
    (void)snprintf(out, cap, "%s:%u", addr, port);
    return 0;
}

bool address_for_remote(const char *remote, uint16_t port, char *out, size_t cap)
{
    SW_CLEANUP(sw_close_ptr) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in own = { 0 };
    struct sockaddr_storage to;
    socklen_t len = sizeof(own);
    struct sw_hostport hp;
    char text[INET_ADDRSTRLEN];
    struct sw_err ignored;

    if (fd < 0 || sw_hostport_parse(remote, MEMBER_MANAGER_PORT, &hp, &ignored) < 0 ||
        hp.host[0] == '\0' || sw_hostport_numeric(&hp, &to, &ignored) < 0 ||
        to.ss_family != AF_INET || connect(fd, (const struct sockaddr *)&to, sizeof(own)) < 0 ||
        getsockname(fd, (struct sockaddr *)(void *)&own, &len) < 0 ||
        inet_ntop(AF_INET, &own.sin_addr, text, sizeof(text)) == NULL)
        return false;
    (void)snprintf(out, cap, "%s:%u", text, port);
    return true;
}

int address_port_is_free(const char *host, uint16_t port, bool udp, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    struct sockaddr_in sa = { .sin_family = AF_INET, .sin_port = htons(port) };
    const int one = 1;

    if (inet_pton(AF_INET, host, &sa.sin_addr) != 1)
        return 0; /* whoever opens it will tell */
    fd = socket(AF_INET, (udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return sw_err_errno(err, errno, "socket");
    if (!udp) /* as listeners do: what lingers of old connections is no obstacle */
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
    if (bind(fd, (const struct sockaddr *)(const void *)&sa, sizeof(sa)) < 0 && errno == EADDRINUSE)
        return sw_err_set(err, -EADDRINUSE, "port %u/%s is in use on this node (address %s)", port,
                          udp ? "udp" : "tcp", host);
    return 0;
}

uint16_t address_listen_port(const Swarm__V1__NodeFile *n)
{
    const char *colon = strrchr(n->listen_addr, ':');
    uint16_t port;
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

int address_fill_listen(Swarm__V1__NodeFile *n, const json_t *body, struct sw_err *err)
{
    const char *listen = docker_json_str(body, "ListenAddr");
    char text[300];

    if (listen == NULL || listen[0] == '\0')
        listen = "0.0.0.0:2377";
    if (strrchr(listen, ':') == NULL)
        (void)snprintf(text, sizeof(text), "%s:%d", listen, MEMBER_MANAGER_PORT);
    else
        (void)snprintf(text, sizeof(text), "%s", listen);
    if (pb_set_string(&n->listen_addr, text) < 0)
        return sw_err_set(err, -ENOMEM, "out of memory");
    return 0;
}

static int remember_interface(Swarm__V1__NodeFile *n, struct sw_err *err)
{
    char name[IF_NAMESIZE] = "";
    char host[256];

    address_host(n->advertise_addr, host, sizeof(host));
    n->own_addr = is_own(host, name);
    return pb_set_string(&n->interface, name) < 0 ? sw_err_set(err, -ENOMEM, "out of memory") : 0;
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
        address_port_is_free("0.0.0.0", MEMBER_PEER_PORT, false, &ignored) == 0)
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
    if (pb_set_string(&n->data_addr, host) < 0)
        return sw_err_set(err, -ENOMEM, "out of memory");
    avoid_dockerd_ports(n, port != 0);
    if (remember_interface(n, err) < 0 ||
        address_port_is_free(host, (uint16_t)n->data_port, true, err) < 0 ||
        address_port_is_free("0.0.0.0", address_peer_port(n), false, err) < 0)
        return err->code;
    return 0;
}

/* ---- a machine that got another address ---- */

/* "old:port" or "old" becomes "new:port" or "new"; anything else stays. */
static int replace_host(char **address, const char *old, const char *new)
{
    char host[256];
    char text[300];

    address_host(*address, host, sizeof(host));
    if (strcmp(host, old) != 0)
        return 0;
    (void)snprintf(text, sizeof(text), "%s%s", new, *address + strlen(host));
    return pb_set_string(address, text);
}

/* The machine has lost its address: has the same interface another? Those of other interfaces are
 * no substitute: bridges and second cards have theirs before DHCP has answered on the right one. */
static bool find_new(const Swarm__V1__NodeFile *n, const char *old, char out[INET_ADDRSTRLEN])
{
    char all[512];

    if (n->interface[0] != '\0' && addresses(n->interface, out, all, sizeof(all)) == 1 &&
        strncmp(out, "169.254.", 8) != 0) /* which it gives itself while there is no DHCP */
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
    char found[INET_ADDRSTRLEN];
    char name[IF_NAMESIZE];

    address_host(n->advertise_addr, old, sizeof(old));
    if (wish == NULL) {
        if (!n->own_addr)
            return 0;
        if (is_own(old, name))
            return remember_interface(n, err);
        if (!find_new(n, old, found))
            return 0;
        wish = found;
    }
    if ((colon != NULL && parse_port(colon + 1, &port, err) < 0) ||
        address_pick(wish, port, addr, sizeof(addr), err) < 0)
        return sw_err_wrap(err, "this node's address %s is no more", old);
    if (strcmp(addr, n->advertise_addr) == 0)
        return 0;
    log_info("this node has moved from=%s to=%s", n->advertise_addr, addr);
    address_host(addr, new, sizeof(new));
    for (size_t i = 0; i < n->n_managers; i++) { /* itself, maybe the only one */
        if (strcmp(n->managers[i], n->advertise_addr) == 0 &&
            pb_set_string(&n->managers[i], addr) < 0)
            return sw_err_set(err, -ENOMEM, "out of memory");
    }
    if (pb_set_string(&n->advertise_addr, addr) < 0 || replace_host(&n->data_addr, old, new) < 0 ||
        replace_host(&n->listen_addr, old, new) < 0)
        return sw_err_set(err, -ENOMEM, "out of memory");
    return remember_interface(n, err);
}

const char *address_to_dial(const Swarm__V1__NodeFile *n, const char *address)
{
    static char own[300];
    char host[256];

    if (n == NULL || !n->manager || strcmp(address, n->advertise_addr) != 0)
        return address;
    address_host(n->listen_addr, host, sizeof(host));
    (void)snprintf(own, sizeof(own), "%s%s",
                   host[0] == '\0' || strcmp(host, "0.0.0.0") == 0 ? "127.0.0.1" : host,
                   strrchr(n->listen_addr, ':'));
    return own;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/interfaces.h"

#include <ifaddrs.h>
#include <linux/if_addr.h>
#include <stdio.h>
#include <string.h>

#include "agent/net/address/interface.h"
#include "agent/net/net.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/io/hostport.h"
#include "common/rules/floating_address.h"

bool interfaces_is_own_bridge(const char *link)
{
    return strcmp(link, NET_BRIDGE_NAME) == 0 || strcmp(link, "swgw") == 0 ||
           strncmp(link, "swn", 3) == 0;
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

/* getifaddrs() does not report an address's flags. A line of /proc/net/if_inet6 has the address, the
 * interface index, the prefix length, the scope and the flags, all in hexadecimal. */
static bool is_stable6(struct sw_ip ip)
{
    FILE *f = fopen("/proc/net/if_inet6", "re");
    uint64_t flags = 0;
    char line[128];
    char hex[33];

    sw_hex(ip.b, ip.len, hex);
    while (f != NULL && fgets(line, sizeof(line), f) != NULL) {
        const char *at = line + strlen(hex);

        for (int field = 0; field < 4 && strncmp(line, hex, strlen(hex)) == 0; field++)
            (void)sw_uint_scan(&at, 16, &flags);
    }
    if (f != NULL)
        (void)fclose(f);
    return (flags & (IFA_F_TEMPORARY | IFA_F_DEPRECATED | IFA_F_DADFAILED)) == 0;
}

static bool is_candidate(const struct ifaddrs *i, const char *name, struct sw_ip ip)
{
    if (!(i->ifa_flags & IFF_UP) || strstr(i->ifa_name, SW_FLOATING_LABEL_SUFFIX) != NULL)
        return false;
    if (name != NULL ? strcmp(i->ifa_name, name) != 0
                     : (i->ifa_flags & IFF_LOOPBACK) || is_for_containers(i->ifa_name))
        return false;
    return ip.len == 4 || (!sw_ip_is_link_local(ip) && is_stable6(ip));
}

void interfaces_addrs(const char *name, uint8_t len, struct interface_addrs *out)
{
    struct ifaddrs *list;

    *out = (struct interface_addrs){ 0 };
    if (getifaddrs(&list) != 0)
        return;
    for (const struct ifaddrs *i = list; i != NULL; i = i->ifa_next) {
        struct sw_ip ip = sw_ip_of_sockaddr(i->ifa_addr);
        size_t used = strlen(out->text);

        if (ip.len != len || !is_candidate(i, name, ip))
            continue;
        if (out->n < INTERFACE_ADDRS_MAX)
            out->ips[out->n] = ip;
        out->n++;
        (void)snprintf(out->text + used, sizeof(out->text) - used, "%s%s on interface %s",
                       used > 0 ? ", " : "", sw_ip_text(ip).s, i->ifa_name);
    }
    freeifaddrs(list);
}

void interfaces_replacements(const char *name, uint8_t len, struct interface_addrs *out)
{
    struct interface_addrs all;

    interfaces_addrs(name, len, &all);
    *out = (struct interface_addrs){ 0 };
    for (unsigned i = 0; i < SW_MIN(all.n, INTERFACE_ADDRS_MAX); i++) {
        if (!address_is_static_host(all.ips[i]))
            out->ips[out->n++] = all.ips[i];
    }
}

bool interfaces_find(struct sw_ip ip, char name[IF_NAMESIZE])
{
    struct ifaddrs *list;
    bool found = false;

    if (ip.len == 0 || getifaddrs(&list) != 0)
        return false;
    for (const struct ifaddrs *i = list; i != NULL; i = i->ifa_next) {
        if (sw_ip_equal(sw_ip_of_sockaddr(i->ifa_addr), ip)) {
            (void)snprintf(name, IF_NAMESIZE, "%s", i->ifa_name);
            found = true;
        }
    }
    freeifaddrs(list);
    return found;
}

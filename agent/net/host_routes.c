/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/host_routes.h"

#include <arpa/inet.h>
#include <errno.h>
#include <net/route.h>
#include <stdio.h>
#include <string.h>

#include "agent/net/kernel/kern_priv.h"
#include "common/base/buf.h"
#include "proto/pb.h"

#define HOST_ROUTES_LEN_MIN 4 /* shorter prefixes, such as 0.0.0.0/1, act as default routes */

static bool host_routes_is_ours(const char *link)
{
    return strcmp(link, KERN_LEG_NAME) == 0 || name_is_egress(link);
}

static bool host_routes_known(const Swarm__V1__NodeDescription *d, uint32_t base, uint32_t len)
{
    for (size_t i = 0; i < d->n_site_subnets; i++)
        if (d->site_subnets[i]->subnet == base && d->site_subnets[i]->subnet_len == len)
            return true;
    return false;
}

static int host_routes_add(Swarm__V1__NodeDescription *d, const char *link, uint32_t base,
                           uint32_t len)
{
    Swarm__V1__SiteSubnet *s = pb_new(&swarm__v1__site_subnet__descriptor);

    if (s == NULL || pb_set_string(&s->link, link) < 0 ||
        pb_add(&d->n_site_subnets, &d->site_subnets, s) < 0) {
        pb_free(s);
        return -ENOMEM;
    }
    s->subnet = base;
    s->subnet_len = len;
    return 0;
}

int host_routes_parse(const char *routes, Swarm__V1__NodeDescription *d)
{
    for (const char *line = routes; line != NULL && d->n_site_subnets < HOST_ROUTES_MAX;
         line = strchr(line, '\n')) {
        char link[NET_IFNAME_MAX];
        unsigned dst, flags, mask;
        uint32_t len;

        line += *line == '\n';
        /* Columns: Iface Destination Gateway Flags RefCnt Use Metric Mask. Addresses are
         * hexadecimal numbers in network byte order. */
        if (sscanf(line, "%15s %8x %*8x %4x %*d %*d %*d %8x", link, &dst, &flags, &mask) != 4)
            continue;
        len = (uint32_t)__builtin_popcount(mask);
        if (len < HOST_ROUTES_LEN_MIN || (flags & RTF_REJECT) != 0 || host_routes_is_ours(link) ||
            host_routes_known(d, ntohl(dst), len))
            continue;
        if (host_routes_add(d, link, ntohl(dst), len) < 0)
            return -ENOMEM;
    }
    return 0;
}

int host_routes_describe(Swarm__V1__NodeDescription *d)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    FILE *f = fopen("/proc/thread-self/net/route", "re");
    char chunk[4096];
    size_t n;

    if (f == NULL)
        return 0; /* unknown routes must not keep the node from joining */
    while ((n = fread(chunk, 1, sizeof(chunk), f)) > 0)
        sw_buf_add(&b, chunk, n);
    fclose(f);
    return sw_buf_failed(&b) ? -ENOMEM : host_routes_parse(sw_buf_str(&b), d);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/host_routes.h"

#include <arpa/inet.h>
#include <errno.h>
#include <net/route.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/net/kernel/kern_priv.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "proto/pb.h"

#define HOST_ROUTES_LEN_MIN 4 /* shorter prefixes, such as 0.0.0.0/1, act as default routes */

static bool host_routes_is_ours(const char *link)
{
    return strcmp(link, KERN_LEG_NAME) == 0 || name_is_egress(link);
}

static void host_routes_add(Swarm__V1__NodeDescription *d, const char *link, uint32_t base,
                            uint32_t len)
{
    Swarm__V1__SiteSubnet *s = pb_new(&swarm__v1__site_subnet__descriptor);

    pb_set_string(&s->link, link);
    s->subnet = base;
    s->subnet_len = len;
    pb_add(&d->n_site_subnets, &d->site_subnets, s);
}

static int by_subnet(const void *a, const void *b)
{
    const Swarm__V1__SiteSubnet *x = *(Swarm__V1__SiteSubnet *const *)a;
    const Swarm__V1__SiteSubnet *y = *(Swarm__V1__SiteSubnet *const *)b;

    if (x->subnet != y->subnet)
        return x->subnet < y->subnet ? -1 : 1;
    if (x->subnet_len != y->subnet_len)
        return x->subnet_len < y->subnet_len ? -1 : 1;
    return strcmp(x->link, y->link);
}

/* The length of the longest prefix that contains both. */
static uint32_t common_len(const Swarm__V1__SiteSubnet *a, const Swarm__V1__SiteSubnet *b)
{
    uint32_t differing = a->subnet ^ b->subnet;
    uint32_t len = SW_MIN(a->subnet_len, b->subnet_len);

    return differing != 0 ? SW_MIN(len, (uint32_t)__builtin_clz(differing)) : len;
}

/* Replaces the sorted routes that lie within one prefix of @len bits by the longest prefix that
 * contains them. With a @len above 32, it only removes duplicates. */
static void merge_within(Swarm__V1__NodeDescription *d, uint32_t len)
{
    size_t n = 0;

    for (size_t i = 0; i < d->n_site_subnets; i++) {
        Swarm__V1__SiteSubnet *s = d->site_subnets[i];
        Swarm__V1__SiteSubnet *last = n > 0 ? d->site_subnets[n - 1] : NULL;

        if (last == NULL || (common_len(last, s) < len &&
                             (last->subnet != s->subnet || last->subnet_len != s->subnet_len))) {
            d->site_subnets[n++] = s;
            continue;
        }
        last->subnet_len = common_len(last, s);
        last->subnet &= table_mask((uint8_t)last->subnet_len);
        pb_free(s);
    }
    d->n_site_subnets = n;
}

void host_routes_parse(const char *routes, size_t max, Swarm__V1__NodeDescription *d)
{
    for (const char *line = routes; line != NULL; line = strchr(line, '\n')) {
        char link[NET_IFNAME_MAX];
        unsigned dst, flags, mask;
        uint32_t len;

        line += *line == '\n';
        /* Columns: Iface Destination Gateway Flags RefCnt Use Metric Mask. Addresses are
         * hexadecimal numbers in network byte order. */
        if (sscanf(line, "%15s %8x %*8x %4x %*d %*d %*d %8x", link, &dst, &flags, &mask) != 4)
            continue;
        len = (uint32_t)__builtin_popcount(mask);
        if (len < HOST_ROUTES_LEN_MIN || (flags & RTF_REJECT) != 0 || host_routes_is_ours(link))
            continue;
        host_routes_add(d, link, ntohl(dst), len);
    }
    if (d->n_site_subnets > 1)
        qsort(d->site_subnets, d->n_site_subnets, sizeof(*d->site_subnets), by_subnet);
    merge_within(d, 33);
    for (uint32_t len = 31; d->n_site_subnets > max && len >= HOST_ROUTES_LEN_MIN; len--)
        merge_within(d, len);
}

static int host_routes_read(size_t max, Swarm__V1__NodeDescription *d)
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
    if (sw_buf_failed(&b))
        return -ENOMEM;
    host_routes_parse(sw_buf_str(&b), max, d);
    return 0;
}

int host_routes_describe(Swarm__V1__NodeDescription *d)
{
    return host_routes_read(HOST_ROUTES_MAX, d);
}

int host_routes_list(Swarm__V1__NodeDescription *d)
{
    return host_routes_read(SIZE_MAX, d);
}

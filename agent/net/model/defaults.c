/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/model/defaults.h"

#include <stdio.h>

#include "agent/net/model/table.h"
#include "common/base/ip.h"
#include "common/base/macro.h"
#include "common/base/parse.h"

#define LEN_MIN 8
#define LEN_MAX 28 /* the bridge's subnet is split in two; see egress_default_bridge_range() */

/* Docker's default pools without 172.17.0.0/16, which a dockerd on the same host would use. */
static const struct net_pool builtin_pools[] = { { 0xac120000, 14, 16 }, { 0xc0a80000, 16, 20 } };

const uint8_t net_nearby_min_len[NET_NEARBY_PASSES] = { 0, 16, 17, NET_NEARBY_NONE };

static int read_subnet(const char *text, struct net_pool *out, struct sw_err *err)
{
    struct sw_prefix p;

    if (!sw_prefix_parse(text, &p) || p.ip.len != 4 || p.bits < LEN_MIN || p.bits > LEN_MAX)
        return sw_err_set(err, SW_E_INVALID, "\"%s\" is not an IPv4 subnet of /%d to /%d", text,
                          LEN_MIN, LEN_MAX);
    *out = (struct net_pool){ sw_ip4_number(p.ip) & table_mask(p.bits), 1, p.bits };
    return 0;
}

int net_defaults_set_bridge(struct net_defaults *d, const char *text, struct sw_err *err)
{
    return read_subnet(text, &d->bridge, err);
}

int net_defaults_add_pool(struct net_defaults *d, const char *text, struct sw_err *err)
{
    struct net_pool whole = { 0 };
    char base[64], digits[3], more;
    unsigned long len;

    if (sscanf(text, "base=%63[^,], size=%2[0-9]%c", base, digits, &more) != 2)
        return sw_err_set(err, SW_E_INVALID, "\"%s\" is not base=SUBNET,size=LENGTH", text);
    if (read_subnet(base, &whole, err) < 0)
        return err->code;
    len = sw_uint_or(digits, 0);
    if (len < whole.len || len > LEN_MAX)
        return sw_err_set(err, SW_E_INVALID, "size %lu is not between %d and %d", len, whole.len,
                          LEN_MAX);
    if (d->n_pools == NET_POOLS_MAX)
        return sw_err_set(err, SW_E_INVALID, "more than %d pools", NET_POOLS_MAX);
    d->pools[d->n_pools++] =
        (struct net_pool){ whole.first, 1u << (len - whole.len), (uint8_t)len };
    return 0;
}

size_t net_defaults_pools(const struct net_defaults *d, const struct net_pool **out)
{
    bool configured = d != NULL && d->n_pools > 0;

    *out = configured ? d->pools : builtin_pools;
    return configured ? d->n_pools : SW_ARRAY_LEN(builtin_pools);
}

uint32_t net_pool_at(const struct net_pool *p, uint32_t i)
{
    return p->first + (i << (32 - p->len));
}

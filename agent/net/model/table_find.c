/* SPDX-License-Identifier: Apache-2.0
 * table_find.c - looks up addresses in a struct table. */
#include <stdlib.h>

#include "agent/net/model/table.h"

static int compare_owner(const void *addr, const void *owner)
{
    uint32_t x = *(const uint32_t *)addr;
    uint32_t y = ((const struct table_owner *)owner)->addr;

    return (x > y) - (x < y);
}

const struct table_owner *table_owner_find(const struct table *t, uint32_t addr)
{
    if (t->n_owners == 0)
        return NULL;
    return bsearch(&addr, t->owners, t->n_owners, sizeof(*t->owners), compare_owner);
}

uint32_t table_addr_of(const struct table *t, struct sw_ip ip)
{
    return ip.len == 4 ? sw_ip4_number(ip) : table_ip4(t, ip);
}

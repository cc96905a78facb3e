/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/model/table.h"

#include <stdlib.h>

#include "common/base/compare.h"
#include "proto/network_subnets.h"

#define TABLE_VNI_MAX 0xffffffu

uint32_t table_mask(uint8_t prefix_len)
{
    return prefix_len == 0 ? 0 : ~0u << (32 - prefix_len);
}

static bool table_inside(const Swarm__V1__NetworkTable *t, uint32_t addr)
{
    uint32_t mask = table_mask((uint8_t)t->subnet_len);

    for (size_t i = 0; i < t->n_more_subnets; i++)
        if ((addr & table_mask((uint8_t)t->more_subnets[i]->len)) == t->more_subnets[i]->addr)
            return true;
    return (addr & mask) == (t->subnet & mask);
}

struct table_subnet table_subnet_of(const struct table *t, uint32_t addr)
{
    for (size_t i = 0; i < t->n_more; i++)
        if ((addr & table_mask(t->more[i].len)) == t->more[i].base)
            return t->more[i];
    return (struct table_subnet){ t->subnet, t->subnet_len };
}

struct sw_prefix table_subnet_at(const struct table *t, size_t i)
{
    return i < t->n_more ? sw_prefix4(t->more[i].base, t->more[i].len)
                         : sw_prefix4(t->subnet, t->subnet_len);
}

struct sw_ip table_ip6(const struct table *t, uint32_t addr)
{
    return t->local != NULL ? table_local_ip6(t, addr) : sw_ip6_embed(t->subnet6, addr);
}

uint32_t table_addr_of(const struct table *t, struct sw_ip ip)
{
    return ip.len == 4 ? sw_ip4_number(ip) : sw_ip6_extract(t->subnet6, t->subnet, ip);
}

static int table_check_more(const Swarm__V1__NetworkTable *t, struct sw_err *err)
{
    if (t->n_more_subnets > (t->local == NULL ? TABLE_MORE_MAX : 0))
        return sw_err_set(err, SW_E_INVALID, "network %s: too many subnets", t->name);
    for (size_t i = 0; i < t->n_more_subnets; i++) {
        const Swarm__V1__Subnet *s = t->more_subnets[i];

        if (s->len < 8 || s->len > 30 || (s->addr & ~table_mask((uint8_t)s->len)) != 0)
            return sw_err_set(err, SW_E_INVALID, "network %s: invalid added subnet", t->name);
    }
    return 0;
}

static void table_fill_more(struct table *t, const Swarm__V1__NetworkTable *src)
{
    for (t->n_more = 0; t->n_more < src->n_more_subnets; t->n_more++) {
        const Swarm__V1__Subnet *s = src->more_subnets[t->n_more];

        t->more[t->n_more] = (struct table_subnet){ s->addr, (uint8_t)s->len };
    }
}

static uint32_t max_subnet_len(const Swarm__V1__NetworkTable *t)
{
    if (t->local == NULL)
        return 30;
    return t->local->ipv4_disabled ? 32 : 31;
}

static int table_check(const Swarm__V1__NetworkTable *t, struct sw_err *err)
{
    if (t->key == 0)
        return sw_err_set(err, SW_E_INVALID, "network without key");
    if (t->subnet_len < 8 || t->subnet_len > max_subnet_len(t))
        return sw_err_set(err, SW_E_INVALID, "network %s: subnet length %u", t->name,
                          t->subnet_len);
    if (t->subnet & ~table_mask((uint8_t)t->subnet_len))
        return sw_err_set(err, SW_E_INVALID, "network %s: subnet has host bits", t->name);
    if (table_check_more(t, err) < 0)
        return err->code;
    if (t->subnet6[0] != '\0' && table_subnet6(t).ip.len == 0)
        return sw_err_set(err, SW_E_INVALID, "network %s: invalid IPv6 subnet", t->name);
    if (t->local == NULL && (t->vni == 0 || t->vni > TABLE_VNI_MAX))
        return sw_err_set(err, SW_E_INVALID, "network %s: VNI %u", t->name, t->vni);
    if (t->mtu != 0 && (t->mtu < 576 || t->mtu > 65000))
        return sw_err_set(err, SW_E_INVALID, "network %s: MTU %u", t->name, t->mtu);
    return 0;
}

int table_check_diff(const Swarm__V1__NetworkTable *t, const Swarm__V1__NetworkTableDiff *d,
                     struct sw_err *err)
{
    if (table_check(t, err) < 0)
        return err->code;
    for (size_t i = 0; i < d->n_endpoints; i++) {
        if (d->endpoints[i]->task_id[0] == '\0')
            return sw_err_set(err, SW_E_INVALID, "network %s: endpoint without an ID", t->name);
        if (!table_inside(t, d->endpoints[i]->addr))
            return sw_err_set(err, SW_E_INVALID, "network %s: endpoint outside of the subnet",
                              t->name);
    }
    for (size_t i = 0; i < d->n_nodes; i++)
        if (d->nodes[i]->addr != 0 && !table_inside(t, d->nodes[i]->addr))
            return sw_err_set(err, SW_E_INVALID, "network %s: node outside of the subnet", t->name);
    for (size_t i = 0; i < d->n_services; i++)
        if (d->services[i]->vip != 0 && !table_inside(t, d->services[i]->vip))
            return sw_err_set(err, SW_E_INVALID, "network %s: VIP outside of the subnet", t->name);
    return 0;
}

int table_new(struct table **out, const Swarm__V1__NetworkTable *src, struct sw_err *err)
{
    struct table *t;

    if (table_check(src, err) < 0)
        return err->code;
    t = sw_calloc(1, sizeof(*t));
    t->key = src->key;
    t->version = src->version;
    t->subnet = src->subnet;
    t->subnet_len = (uint8_t)src->subnet_len;
    table_fill_more(t, src);
    t->subnet6 = table_subnet6(src);
    t->gateway = src->gateway;
    t->vni = src->vni;
    t->encrypted = src->encrypted;
    t->internal = src->internal;
    t->ingress = src->ingress;
    t->mtu = src->mtu;
    if (src->local != NULL)
        table_local_fill(t, src);
    *out = t;
    return 0;
}

void table_drop_lists(struct table *t)
{
    sw_free(sw_steal(t->owners));
    t->n_owners = 0;
    sw_free(sw_steal(t->remotes));
    sw_free(sw_steal(t->residents));
    sw_free(sw_steal(t->nodes));
    sw_free(sw_steal(t->addrs));
    sw_free(sw_steal(t->silent));
    sw_free(sw_steal(t->services));
    sw_free(sw_steal(t->backend_pool));
    sw_free(sw_steal(t->port_pool));
    t->n_remotes = t->n_residents = t->n_nodes = t->n_addrs = t->n_silent = t->n_services = 0;
}

void table_free(struct table *t)
{
    if (t == NULL)
        return;
    table_local_free(t->local);
    table_drop_lists(t);
    sw_free(t);
}

const struct table_resident *table_resident_find(const struct table *t, uint32_t addr)
{
    if (t->n_residents == 0)
        return NULL;
    return bsearch(&addr, t->residents, t->n_residents, sizeof(*t->residents), sw_compare_u32);
}

const struct table_owner *table_owner_find(const struct table *t, uint32_t addr)
{
    if (t->n_owners == 0)
        return NULL;
    return bsearch(&addr, t->owners, t->n_owners, sizeof(*t->owners), sw_compare_u32);
}

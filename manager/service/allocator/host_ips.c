/* SPDX-License-Identifier: Apache-2.0
 * host_ips.c - the ingress ports that are published on a host address.
 *
 * Several services may share such a port's number, so these ports are not in the bitmap. Each
 * number has a list of its users instead. */
#include "common/base/alloc.h"
#include "common/rules/host_ip.h"
#include "manager/service/allocator/alloc_private.h"

struct user {
    struct user *next;
    uint64_t service;
    struct sw_ip ip;
};

static uint64_t id_of(unsigned protocol, unsigned port)
{
    return (uint64_t)protocol << 32 | port;
}

bool alloc_has_host_ip(const Swarm__V1__PortConfig *p)
{
    return p->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS && p->published != 0 &&
           p->host_ip[0] != '\0';
}

void alloc_host_ip_take(struct allocator *a, uint64_t service, const Swarm__V1__PortConfig *p)
{
    uint64_t id = id_of(p->protocol, p->published);
    struct user new = { sw_map_get(&a->host_ips, id), service, sw_host_ip_of(p->host_ip) };
    struct user *u;

    for (u = new.next; u != NULL; u = u->next)
        if (u->service == service && sw_ip_equal(u->ip, new.ip))
            return;
    sw_map_set(&a->host_ips, id, sw_memdup(&new, sizeof(new)));
}

void alloc_host_ip_release(struct allocator *a, uint64_t service, unsigned protocol, unsigned port)
{
    struct user *first = sw_map_del(&a->host_ips, id_of(protocol, port));

    for (struct user **at = &first; *at != NULL;) {
        struct user *u = *at;

        if (u->service != service) {
            at = &u->next;
            continue;
        }
        *at = u->next;
        sw_free(u);
        a->ports_freed = true;
    }
    if (first != NULL)
        sw_map_set(&a->host_ips, id_of(protocol, port), first);
}

bool alloc_host_ip_used(const struct allocator *a, uint64_t except, const Swarm__V1__PortConfig *p,
                        unsigned port)
{
    const struct user *u = sw_map_get(&a->host_ips, id_of(p->protocol, port));

    for (; u != NULL; u = u->next)
        if (u->service != except && sw_host_ip_overlap(u->ip, sw_host_ip_of(p->host_ip)))
            return true;
    return false;
}

void alloc_host_ips_clear(struct allocator *a)
{
    struct user *u;

    for (size_t it = 0; (u = sw_map_next(&a->host_ips, &it)) != NULL;) {
        for (struct user *next; u != NULL; u = next) {
            next = u->next;
            sw_free(u);
        }
    }
    sw_map_fini(&a->host_ips);
}

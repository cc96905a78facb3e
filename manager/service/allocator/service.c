/* SPDX-License-Identifier: Apache-2.0
 * service.c - endpoint of a service: published ports and virtual IPs. */
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/service/allocator/alloc_private.h"
#include "manager/view/each.h"
#include "manager/view/network/static_vip.h"
#include "manager/view/predicates.h"
#include "manager/view/stack/compose.h"
#include "proto/pb.h"

static bool is_ingress(const Swarm__V1__PortConfig *p)
{
    return p->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS;
}

static bool listed(const Swarm__V1__Endpoint *e, const Swarm__V1__PortConfig *like, uint32_t port)
{
    for (size_t i = 0; e != NULL && i < e->n_ports; i++) {
        if (is_ingress(e->ports[i]) && e->ports[i]->protocol == like->protocol &&
            e->ports[i]->published == port)
            return true;
    }
    return false;
}

/* Whether the bit of @port in the bitmap is set because of @e. */
static bool has_bit(const Swarm__V1__Endpoint *e, const Swarm__V1__PortConfig *like, uint32_t port)
{
    for (size_t i = 0; e != NULL && i < e->n_ports; i++) {
        if (is_ingress(e->ports[i]) && e->ports[i]->protocol == like->protocol &&
            e->ports[i]->published == port && !alloc_has_host_ip(e->ports[i]))
            return true;
    }
    return false;
}

/* Whether a service other than @self uses @port on an address of @p. */
static bool is_taken(const struct alloc_step *s, const Swarm__V1__Service *self,
                     const Swarm__V1__PortConfig *p, uint32_t port)
{
    return (alloc_port_used(s->a, p->protocol, port) && !has_bit(self->endpoint, p, port)) ||
           alloc_host_ip_used(s->a, self->meta->key, p, port);
}

static bool was_dynamic(const Swarm__V1__Endpoint *old, size_t i)
{
    uint32_t port = old->ports[i]->published;

    return (port >= ALLOC_PORT_FIRST && port <= ALLOC_PORT_LAST) ||
           (port >= ALLOC_MORE_PORTS_FIRST && old->spec != NULL && i < old->spec->n_ports &&
            old->spec->ports[i]->published == 0);
}

/* The number that the same port of the specification had before. */
static uint32_t earlier_port(const Swarm__V1__Endpoint *old, const Swarm__V1__Endpoint *next,
                             const Swarm__V1__PortConfig *p)
{
    for (size_t i = 0; old != NULL && i < old->n_ports; i++) {
        const Swarm__V1__PortConfig *o = old->ports[i];

        if (is_ingress(o) && o->protocol == p->protocol && o->target == p->target &&
            was_dynamic(old, i) && strcmp(o->name, p->name) == 0 && !listed(next, p, o->published))
            return o->published;
    }
    return 0;
}

/* With "swarm init --data-path-port", the two overlay ports may lie in the dynamic range. */
static bool is_data_port(const struct alloc_step *s, const Swarm__V1__PortConfig *p, uint32_t port)
{
    const Swarm__V1__Cluster *c = view_cluster(s->view);

    return c != NULL && p->protocol == SWARM__V1__PORT_CONFIG__PROTOCOL__UDP &&
           (port == c->data_path_port || port == c->data_path_port + 1);
}

static bool is_free(const struct alloc_step *s, const Swarm__V1__Endpoint *next,
                    const Swarm__V1__PortConfig *p, uint32_t port)
{
    return !alloc_port_used(s->a, p->protocol, port) && !alloc_host_ip_used(s->a, 0, p, port) &&
           !listed(next, p, port) && !is_data_port(s, p, port);
}

static bool is_word_full(const struct alloc_step *s, const Swarm__V1__PortConfig *p, uint32_t port)
{
    return s->a->ports[p->protocol % 3][port / 64] == UINT64_MAX;
}

/* The second range is used from the top, because Linux takes its ephemeral ports from below 61000.
 * Return: the port; 0, with the reason in @why. */
static uint32_t dynamic_port(const struct alloc_step *s, const Swarm__V1__Service *self,
                             const Swarm__V1__Endpoint *next, const Swarm__V1__PortConfig *p,
                             struct sw_buf *why)
{
    uint32_t port = earlier_port(self->endpoint, next, p);

    if (port != 0 && !is_taken(s, self, p, port))
        return port;
    for (port = ALLOC_PORT_FIRST; port <= ALLOC_PORT_LAST; port++) {
        if (is_word_full(s, p, port))
            port |= 63;
        else if (is_free(s, next, p, port))
            return port;
    }
    for (port = UINT16_MAX; port >= ALLOC_MORE_PORTS_FIRST; port--) {
        if (is_word_full(s, p, port))
            port &= ~63u;
        else if (is_free(s, next, p, port))
            return port;
    }
    sw_buf_printf(why, "no free port in %u-%u and %u-%u (%u in use); specify the published port",
                  ALLOC_PORT_FIRST, ALLOC_PORT_LAST, ALLOC_MORE_PORTS_FIRST, UINT16_MAX,
                  ALLOC_PORT_LAST - ALLOC_PORT_FIRST + UINT16_MAX - ALLOC_MORE_PORTS_FIRST + 2);
    return 0;
}

static bool fill_ports(const struct alloc_step *s, const Swarm__V1__Service *self,
                       Swarm__V1__Endpoint *next, struct sw_buf *why)
{
    for (size_t i = 0; i < next->n_ports; i++) {
        Swarm__V1__PortConfig *p = next->ports[i];

        if (!is_ingress(p))
            continue;
        if (p->published != 0) {
            if (!is_taken(s, self, p, p->published))
                continue;
            sw_buf_printf(why, "port %u is already in use", p->published);
            return false;
        }
        p->published = dynamic_port(s, self, next, p, why);
        if (p->published == 0)
            return false;
    }
    return true;
}

static uint32_t vip_on(const Swarm__V1__Endpoint *e, uint64_t network)
{
    for (size_t i = 0; e != NULL && i < e->n_vips; i++) {
        if (e->vips[i]->network == network)
            return e->vips[i]->addr;
    }
    return 0;
}

static bool vip_possible(struct alloc_step *s, const struct view_service *vs, uint64_t network,
                         const Swarm__V1__Endpoint *old, struct sw_buf *why)
{
    const Swarm__V1__Network *n = view_network(s->view, network);
    const uint32_t wanted = static_vip_on(vs->s->spec, n).addr;
    struct net *net = alloc_net(s->a, network);

    if (wanted == 0 || net == NULL || net->pool.bits == NULL)
        return vip_on(old, network) != 0 || alloc_has_room(s, network, vs->o->key, why);
    if (wanted == vip_on(old, network) || !pool_taken(alloc_pool_of(net, wanted), wanted))
        return true;
    sw_buf_printf(why, "network %s: the address %s is reserved or in use",
                  n->spec->annotations->name, sw_ip4_text(wanted).s);
    (void)alloc_wait(s->a, &s->a->waiting_ports, vs->o->key);
    return false;
}

/* Return: false if the address cannot be had, with the reason in @why. */
static bool add_vip(struct alloc_step *s, const struct view_service *vs, uint64_t network,
                    const Swarm__V1__Endpoint *old, Swarm__V1__Endpoint *next, struct sw_buf *why)
{
    const Swarm__V1__Network *n = view_network(s->view, network);
    const uint32_t wanted = static_vip_on(vs->s->spec, n).addr;
    uint32_t addr = vip_on(old, network);
    Swarm__V1__VirtualIp *vip;

    if (vip_on(next, network) != 0 || (n != NULL && !alloc_is_addressed(n)))
        return true;
    if (wanted != 0 && wanted != addr) {
        addr = wanted;
        alloc_hold(s->a, network, addr, true);
        alloc_claim(s->a, (struct claim){ CLAIM_ADDR, addr, vs->o->key, network });
    } else if (addr == 0) {
        addr = alloc_addr(s, network, vs->o->key, why);
        if (addr == 0)
            return false;
    }
    vip = pb_new(&swarm__v1__virtual_ip__descriptor);
    pb_add(&next->n_vips, &next->vips, vip);
    vip->network = network;
    vip->addr = addr;
    return true;
}

static bool add_vips(struct alloc_step *s, const struct view_service *vs,
                     const Swarm__V1__Endpoint *old, Swarm__V1__Endpoint *next, struct sw_buf *why)
{
    const Swarm__V1__TaskSpec *t = vs->s->spec->task;

    if (next->spec != NULL && next->spec->mode == SWARM__V1__ENDPOINT_SPEC__MODE__DNSRR)
        return true;
    for (size_t i = 0; t != NULL && i < t->n_networks; i++) {
        if (!vip_possible(s, vs, t->networks[i]->network, old, why))
            return false;
    }
    if (endpoint_needs_ingress(next->spec) && !vip_possible(s, vs, s->a->ingress, old, why))
        return false;
    for (size_t i = 0; t != NULL && i < t->n_networks; i++) {
        if (!add_vip(s, vs, t->networks[i]->network, old, next, why))
            return false;
    }
    return !endpoint_needs_ingress(next->spec) || add_vip(s, vs, s->a->ingress, old, next, why);
}

static bool has_task_on(const struct view_service *vs, uint64_t network)
{
    service_each_task(t, vs)
    {
        for (size_t i = 0; i < t->t->n_networks && !status_ended(t->t); i++) {
            if (t->t->networks[i]->network == network)
                return true;
        }
    }
    return false;
}

/* Rule 7. */
static void keep_former_vips(const struct alloc_step *s, const struct view_service *vs,
                             const Swarm__V1__Endpoint *old, Swarm__V1__Endpoint *next)
{
    for (size_t i = 0; old != NULL && i < old->n_vips && next->n_vips > 0; i++) {
        const uint64_t network = old->vips[i]->network;

        if (network == s->a->ingress || vip_on(next, network) != 0 ||
            !compose_applies(vs->s->spec) || !has_task_on(vs, network))
            continue;
        pb_add(&next->n_vips, &next->vips, pb_clone(old->vips[i]));
        sw_map_set(&s->a->with_former_vips, vs->o->key, s->a);
    }
}

static Swarm__V1__Endpoint *blank(const Swarm__V1__ServiceSpec *spec)
{
    Swarm__V1__Endpoint *e = pb_new(&swarm__v1__endpoint__descriptor);

    if (spec->endpoint == NULL)
        return e;
    e->spec = pb_clone(spec->endpoint);
    for (size_t i = 0; i < spec->endpoint->n_ports; i++)
        pb_add(&e->n_ports, &e->ports, pb_clone(spec->endpoint->ports[i]));
    return e;
}

static void store_endpoint(struct alloc_step *s, const struct view_service *vs,
                           Swarm__V1__Endpoint *next)
{
    Swarm__V1__Service *edit = txn_edit_service(s->txn, vs);

    for (size_t i = 0; i < next->n_ports; i++) {
        const Swarm__V1__PortConfig *p = next->ports[i];

        if (alloc_has_host_ip(p)) {
            alloc_host_ip_take(s->a, vs->o->key, p);
            alloc_claim(s->a,
                        (struct claim){ CLAIM_HOST_IP, p->published, vs->o->key, p->protocol });
        } else if (is_ingress(p) && !has_bit(edit->endpoint, p, p->published)) {
            alloc_port_set(s->a, p->protocol, p->published, true);
            alloc_claim(s->a, (struct claim){ CLAIM_PORT, p->published, vs->o->key, p->protocol });
        }
    }
    pb_free(edit->endpoint);
    edit->endpoint = next;
    txn_mark(s->txn);
    alloc_wake_tasks(s->a, vs->o->key);
}

/* Two services can then exchange their ports. */
static void release_former_ports(struct alloc_step *s, const struct view_service *vs,
                                 const Swarm__V1__Endpoint *old, const Swarm__V1__Endpoint *next)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Endpoint *rest = NULL;
    size_t n = 0;

    if (old == NULL || old->spec == NULL || old->spec->n_ports != old->n_ports)
        return;
    rest = pb_clone(old);
    for (size_t i = 0; i < old->n_ports; i++) {
        const Swarm__V1__PortConfig *p = old->spec->ports[i];

        if (is_ingress(p) && p->published != 0 && !listed(next, p, p->published)) {
            pb_free(rest->ports[i]);
            pb_free(rest->spec->ports[i]);
            continue;
        }
        rest->ports[n] = rest->ports[i];
        rest->spec->ports[n++] = rest->spec->ports[i];
    }
    rest->n_ports = rest->spec->n_ports = n;
    if (n < old->n_ports) {
        Swarm__V1__Service *edit = txn_edit_service(s->txn, vs);

        pb_free(edit->endpoint);
        edit->endpoint = sw_steal(rest);
        txn_mark(s->txn);
    }
}

bool alloc_service(struct alloc_step *s, const struct view_service *vs, struct sw_buf *why)
{
    const Swarm__V1__Service *cur = txn_current(s->txn, vs->o);
    const Swarm__V1__Endpoint *old = cur->endpoint;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Endpoint *next = NULL;

    if (cur->spec == NULL)
        return true;
    next = blank(cur->spec);
    if (!fill_ports(s, cur, next, why)) {
        (void)alloc_wait(s->a, &s->a->waiting_ports, vs->o->key);
        release_former_ports(s, vs, old, next);
        return false;
    }
    if (!add_vips(s, vs, old, next, why)) {
        /* Addresses taken for an endpoint that did not come about. */
        s->a->recheck = true;
        for (size_t i = 0; i < next->n_vips; i++) {
            struct net *n = alloc_net(s->a, next->vips[i]->network);

            if (n != NULL && vip_on(old, next->vips[i]->network) != next->vips[i]->addr)
                pool_give(alloc_pool_of(n, next->vips[i]->addr), next->vips[i]->addr);
        }
        return false;
    }
    keep_former_vips(s, vs, old, next);
    if (!pb_equal(old, next) && (old != NULL || next->spec != NULL || next->n_vips > 0))
        store_endpoint(s, vs, sw_steal(next));
    return true;
}

void alloc_service_error(struct alloc_step *s, const struct view_service *vs, const char *why)
{
    const Swarm__V1__Service *cur = txn_current(s->txn, vs->o);

    if (strcmp(cur->allocation_error, why) == 0)
        return;
    pb_set_string(&txn_edit_service(s->txn, vs)->allocation_error, why);
    txn_mark(s->txn);
}

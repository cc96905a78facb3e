/* SPDX-License-Identifier: Apache-2.0
 * standalone.c - addresses for standalone containers on attachable overlays (docker run --network).
 *
 * A node lists its requests in its description. The allocator answers each in
 * Node.standalone_endpoints, with an address or the reason for a refusal. An address is released
 * when its request disappears. */
#include <string.h>

#include "common/base/alloc.h"
#include "manager/service/allocator/alloc_private.h"
#include "manager/view/network/subnets.h"
#include "proto/pb.h"

typedef Swarm__V1__StandaloneEndpoint standalone;
typedef Swarm__V1__StandaloneEndpointAddr standalone_addr;

static bool is_same(const standalone *g, const standalone_addr *a)
{
    return strcmp(g->container_id, a->container_id) == 0 && strcmp(g->network, a->asked) == 0 &&
           (g->addr == 0 || g->addr == a->addr || a->addr == 0);
}

static bool is_wanted(const Swarm__V1__Node *n, const standalone_addr *a)
{
    for (size_t i = 0; n->description != NULL && i < n->description->n_standalone_endpoints; i++)
        if (is_same(n->description->standalone_endpoints[i], a))
            return true;
    return false;
}

static bool is_answered(const Swarm__V1__Node *n, const standalone *g)
{
    for (size_t i = 0; i < n->n_standalone_endpoints; i++)
        if (is_same(g, n->standalone_endpoints[i]))
            return true;
    return false;
}

static void drop_unwanted(struct alloc_step *s, const struct view_node *vn)
{
    const Swarm__V1__Node *cur = txn_current(s->txn, vn->o);
    Swarm__V1__Node *edit;
    size_t unwanted = 0;
    size_t n = 0;

    for (size_t i = 0; i < cur->n_standalone_endpoints; i++)
        unwanted += !is_wanted(cur, cur->standalone_endpoints[i]);
    if (unwanted == 0)
        return;
    edit = txn_edit_node(s->txn, vn);
    for (size_t i = 0; i < edit->n_standalone_endpoints; i++) {
        if (is_wanted(edit, edit->standalone_endpoints[i]))
            edit->standalone_endpoints[n++] = edit->standalone_endpoints[i];
        else
            pb_free(edit->standalone_endpoints[i]);
    }
    edit->n_standalone_endpoints = n;
    txn_mark(s->txn);
}

static const Swarm__V1__Network *find_network(const struct alloc_step *s, const standalone *g,
                                              struct sw_err *why)
{
    struct view_object *o = NULL;
    const Swarm__V1__Network *n;

    if (view_find(s->view, VIEW_NETWORK, g->network, &o, why) < 0) {
        (void)sw_err_set(why, SW_E_NOT_FOUND,
                         "rpc error: code = NotFound desc = network %s not found", g->network);
        return NULL;
    }
    n = o->msg;
    if (n->spec != NULL && n->spec->attachable && !n->spec->ingress && !n->pending_delete)
        return n;
    (void)sw_err_set(why, SW_E_PERMISSION,
                     "rpc error: code = PermissionDenied desc = network %s not manually attachable",
                     g->network);
    return NULL;
}

/* A node without tasks on a network gives up its address there when somebody waits for one. */
static bool has_idle_node(const struct alloc_step *s, uint64_t network)
{
    const struct alloc_node *n;

    for (size_t it = 0; (n = sw_map_next(&s->a->nodes, &it)) != NULL;) {
        for (size_t i = 0; i < n->n_nets; i++) {
            if (n->nets[i].network == network && n->nets[i].tasks == 0)
                return true;
        }
    }
    return false;
}

/* Return: the address; 0 with @why set if the request is refused; 0 without it if an address may
 * become free later. */
static uint32_t take_addr(struct alloc_step *s, const struct view_node *vn, uint64_t network,
                          uint32_t requested, struct sw_err *why)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf later = SW_BUF_INIT;
    struct net *n = alloc_net(s->a, network);

    if (requested == 0 || n == NULL || n->pool.bits == NULL) {
        uint32_t addr;

        s->growing = false;
        addr = alloc_addr(s, network, vn->o->key, &later);
        if (addr == 0 && later.len > 0 && !s->growing && !has_idle_node(s, network))
            (void)sw_err_set(why, SW_E_EXHAUSTED, "%s", sw_buf_str(&later));
        return addr;
    }
    if (pool_taken(alloc_pool_of(n, requested), requested)) {
        (void)sw_err_set(why, SW_E_CONFLICT, "Address already in use");
        return 0;
    }
    pool_take(alloc_pool_of(n, requested), requested);
    alloc_claim(s->a, (struct claim){ CLAIM_ADDR, requested, vn->o->key, network });
    return requested;
}

/* Set @addr to the IPv4 address that @g requests, directly or through the IPv6 address that is
 * derived from it; 0 for any. Return: 0 or SW_E_INVALID. */
static int requested_addr(const Swarm__V1__Network *n, const standalone *g, uint32_t *addr,
                          struct sw_err *why)
{
    struct sw_ip ip;

    *addr = g->addr;
    if (!sw_ip_parse(g->addr6, &ip) || n->subnet_len == 0)
        return 0;
    if (!n->spec->ipv6)
        return sw_err_set(why, SW_E_INVALID, "IPv6 address %s: network %s has no IPv6", g->addr6,
                          g->network);
    *addr = network_addr4(n, ip);
    if (*addr != 0 && (g->addr == 0 || g->addr == *addr))
        return 0;
    *addr = g->addr != 0 ? g->addr : n->subnet + 5;
    return sw_err_set(why, SW_E_INVALID,
                      "IPv6 address %s is not supported: on an overlay network it is derived from "
                      "the IPv4 address, such as %s from %s",
                      g->addr6, sw_ip_text(network_addr6(n, *addr).ip).s, sw_ip4_text(*addr).s);
}

static void admit(struct alloc_step *s, const struct view_node *vn, const standalone *g)
{
    struct sw_err why = { 0 };
    const Swarm__V1__Network *n = find_network(s, g, &why);
    bool local = n != NULL && n->spec->node_local; /* the node allocates the address */
    uint32_t requested = 0;
    uint32_t addr = 0;
    Swarm__V1__Node *edit;
    standalone_addr *a;

    if (n != NULL && !local && requested_addr(n, g, &requested, &why) == 0)
        addr = take_addr(s, vn, n->meta->key, requested, &why);
    if (addr == 0 && why.code == 0 && !local)
        return; /* it is queued on the network's waiting list */
    edit = txn_edit_node(s->txn, vn);
    a = pb_new(&swarm__v1__standalone_endpoint_addr__descriptor);
    pb_set_string(&a->container_id, g->container_id);
    pb_set_string(&a->asked, g->network);
    pb_set_string(&a->why, addr == 0 ? why.msg : "");
    if (local)
        a->local = pb_clone(n);
    pb_add(&edit->n_standalone_endpoints, &edit->standalone_endpoints, a);
    a->network = addr != 0 ? n->meta->key : 0;
    a->addr = addr;
    txn_mark(s->txn);
}

void alloc_standalone_endpoints(struct alloc_step *s, const struct view_node *vn)
{
    const Swarm__V1__NodeDescription *d = vn->n->description;

    drop_unwanted(s, vn);
    for (size_t i = 0; d != NULL && i < d->n_standalone_endpoints; i++)
        if (!is_answered(txn_current(s->txn, vn->o), d->standalone_endpoints[i]))
            admit(s, vn, d->standalone_endpoints[i]);
}

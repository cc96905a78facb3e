/* SPDX-License-Identifier: Apache-2.0
 * network.c - subnet, gateway and VNI of a network. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/ip.h"
#include "common/base/parse.h"
#include "manager/service/allocator/alloc_private.h"
#include "manager/service/allocator/free_subnet.h"
#include "manager/view/each.h"
#include "manager/view/network/subnets.h"
#include "proto/pb.h"

static const char vxlan_ids[] = "com.docker.network.driver.overlay.vxlanid_list";

bool alloc_is_addressed(const Swarm__V1__Network *n)
{
    const char *driver = n->spec != NULL ? n->spec->driver : "";

    return driver[0] == '\0' || strcmp(driver, "overlay") == 0;
}

/* Return: the network that has a subnet that overlaps with @net, also as of this round; NULL if none
 * does. */
static const struct view_object *overlapping(const struct alloc_step *s, struct sw_prefix net)
{
    view_each(o, s->view, VIEW_NETWORK)
    {
        const Swarm__V1__Network *n = txn_current(s->txn, o);

        if (n->subnet != 0 && network_overlaps(n, net))
            return o;
    }
    return NULL;
}

/* Two networks that were created at the same time may have requested overlapping subnets. */
static bool check_requested(const struct alloc_step *s, const Swarm__V1__Network *n, char *why,
                            size_t why_len)
{
    const Swarm__V1__IpamOptions *ipam = n->spec != NULL ? n->spec->ipam : NULL;

    for (size_t i = 0; ipam != NULL && i < ipam->n_configs; i++) {
        const char *wanted = ipam->configs[i]->subnet;
        const struct view_object *o;
        struct sw_prefix p;

        if (wanted[0] == '\0')
            continue;
        if (!sw_prefix_parse(wanted, &p) || !sw_prefix_is_subnet(p) ||
            (p.ip.len == 4 && (p.bits < POOL_LEN_MIN || p.bits > POOL_LEN_MAX))) {
            (void)snprintf(why, why_len, "subnet %.48s is not usable", wanted);
            return false;
        }
        o = overlapping(s, p);
        if (o != NULL) {
            (void)snprintf(why, why_len, "subnet %.48s overlaps with network %.40s", wanted,
                           o->name);
            return false;
        }
    }
    return true;
}

static bool choose_subnet(const struct alloc_step *s, const Swarm__V1__Network *n,
                          struct subnet *out, char *why, size_t why_len)
{
    const Swarm__V1__IpamConfig *first = network_config4(n->spec, 0);

    if (!check_requested(s, n, why, why_len))
        return false;
    if (first != NULL && subnet_parse(first->subnet, out))
        return true;
    if (free_subnet_first(s->view, s->txn, out) == 0)
        return true;
    (void)snprintf(why, why_len,
                   "no free subnet in the default address pool; remove a network, or create "
                   "this one with --subnet");
    return false;
}

/* Fill more_subnets from the specification. */
static void add_more_subnets(Swarm__V1__Network *n)
{
    const Swarm__V1__IpamConfig *config;
    struct subnet net;

    while ((config = network_config4(n->spec, n->n_more_subnets + 1)) != NULL &&
           subnet_parse(config->subnet, &net)) {
        Swarm__V1__Subnet *added = pb_new(&swarm__v1__subnet__descriptor);

        pb_add(&n->n_more_subnets, &n->more_subnets, added);
        added->addr = net.base;
        added->len = net.len;
    }
}

static uint32_t free_vni_from(const struct allocator *a, uint32_t first)
{
    for (uint32_t v = first; v < ALLOC_VNI_LIMIT; v++) {
        if (sw_map_get(&a->vnis, v) == NULL)
            return v;
    }
    return 0;
}

static uint32_t choose_vni(const struct alloc_step *s, const Swarm__V1__Network *n)
{
    uint32_t vni;

    for (size_t i = 0; n->spec != NULL && i < n->spec->n_driver_opts; i++) {
        const Swarm__V1__Label *l = n->spec->driver_opts[i];

        if (strcmp(l->key, vxlan_ids) == 0) {
            uint64_t v = sw_uint_or(l->value, 0);

            if (v > 0 && v < ALLOC_VNI_LIMIT && sw_map_get(&s->a->vnis, v) == NULL)
                return (uint32_t)v;
        }
    }
    /* The stopping tasks of a removed network still use its VNI, so it is not reused soon. */
    vni = free_vni_from(s->a, SW_MAX(s->a->top_vni, ALLOC_VNI_FIRST - 1) + 1);
    return vni != 0 ? vni : free_vni_from(s->a, ALLOC_VNI_FIRST);
}

static void store_error(struct alloc_step *s, const struct view_object *o, const char *why)
{
    const Swarm__V1__Network *n = txn_current(s->txn, o);

    if (strcmp(n->allocation_error, why) != 0)
        pb_set_string(&((Swarm__V1__Network *)txn_edit(s->txn, o))->allocation_error, why);
    txn_mark(s->txn);
}

void alloc_network(struct alloc_step *s, const struct view_object *o)
{
    const Swarm__V1__Network *n = txn_current(s->txn, o);
    struct net *net = alloc_net(s->a, o->key);
    struct subnet subnet = { n->subnet, n->subnet_len };
    Swarm__V1__Network *edit;

    if (net == NULL)
        return;
    if (n->pending_delete && net->users == 0) {
        txn_delete(s->txn, VIEW_NETWORK, n);
        txn_mark(s->txn);
        return;
    }
    if (!alloc_is_addressed(n))
        return;
    if (n->subnet != 0 && n->vni != 0) {
        alloc_grow(s, o);
        return;
    }
    if (n->subnet == 0 && !choose_subnet(s, n, &subnet, net->why, sizeof(net->why))) {
        store_error(s, o, net->why);
        return;
    }
    edit = txn_edit(s->txn, o);
    add_more_subnets(edit);
    edit->subnet = subnet.base;
    edit->subnet_len = subnet.len;
    edit->gateway = network_gateway(edit, 0);
    if (edit->vni == 0) {
        edit->vni = choose_vni(s, n);
        alloc_claim(s->a, (struct claim){ CLAIM_VNI, edit->vni, o->key, 0 });
        sw_map_set(&s->a->vnis, edit->vni, s->a);
    }
    net->why[0] = '\0';
    store_error(s, o, "");
}

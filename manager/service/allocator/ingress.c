/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/allocator/ingress.h"

#include "manager/service/allocator/free_subnet.h"
#include "manager/view/each.h"
#include "manager/view/network/subnets.h"
#include "proto/pb.h"

#define FIRST_LEN    20 /* of the first subnet that is chosen automatically */
#define SHORTEST_LEN 12 /* of any */
#define LONGEST_LEN  29 /* of a requested one, as for any network */

static uint64_t size_of(const Swarm__V1__Network *n)
{
    uint64_t size = 0;

    for (size_t i = 0; i < network_subnet_count(n); i++)
        size += 1ull << (32 - network_subnet(n, i).bits);
    return size;
}

static int choose(const struct view *v, const struct txn *x, const Swarm__V1__Network *n,
                  struct subnet *out, struct sw_err *err)
{
    uint32_t len = FIRST_LEN;

    while (len > SHORTEST_LEN && 1ull << (33 - len) <= 4 * size_of(n))
        len--;
    if (free_subnet_more(v, x, len, out) == FREE_SUBNET_NONE)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the default address pool has no free subnet: name one with \"swarm "
                          "network enlarge --subnet\"");
    return 0;
}

static int check_requested(const struct view *v, const char *text, struct subnet *out,
                           struct sw_err *err)
{
    struct sw_prefix p;

    if (!subnet_parse(text, out) || out->len < POOL_LEN_MIN || out->len > LONGEST_LEN)
        return sw_err_set(
            err, SW_E_INVALID,
            "invalid subnet \"%.64s\": expected an IPv4 prefix of %d to %d bits without host bits",
            text, POOL_LEN_MIN, LONGEST_LEN);
    /* "This network", loopback, link-local, multicast and the reserved range (RFC 6890). */
    if (out->base >> 24 == 0 || out->base >> 24 == 127 || out->base >> 24 >= 224 ||
        subnet_overlaps(*out, (struct subnet){ 0xa9fe0000u, 16 }))
        return sw_err_set(err, SW_E_INVALID, "subnet %s is reserved for a special purpose", text);
    p = sw_prefix4(out->base, out->len);
    view_each(o, v, VIEW_NETWORK)
    {
        if (network_overlaps(o->msg, p))
            return sw_err_set(err, SW_E_INVALID, "subnet %s overlaps with network %s", text,
                              o->name);
    }
    view_each_node(n, v)
    {
        const Swarm__V1__SiteSubnet *route = network_hidden_route(n->n->description, p);

        if (route != NULL)
            return sw_err_set(err, SW_E_INVALID,
                              "subnet %s collides with the network %s (%.16s) of node %.64s", text,
                              sw_prefix_text(sw_prefix4(route->subnet, route->subnet_len)).s,
                              route->link, n->n->description->hostname);
    }
    return 0;
}

static int plan(const struct view *v, const struct txn *x, const struct view_object *o,
                const char *subnet, struct subnet *out, struct sw_err *err)
{
    const Swarm__V1__Network *n = txn_current(x, o);
    int r;

    if (network_subnet_count(n) == 0)
        return sw_err_set(err, SW_E_PRECONDITION, "network %s has no subnet yet", o->name);
    if (network_subnet_count(n) >= INGRESS_SUBNETS_MAX)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the ingress network already has %d subnets, which is the limit",
                          INGRESS_SUBNETS_MAX);
    r = subnet[0] != '\0' ? check_requested(v, subnet, out, err) : choose(v, x, n, out, err);
    if (r < 0)
        return r;
    if (size_of(n) + subnet_size(*out) > INGRESS_ADDRESSES_MAX)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the ingress network cannot have more than %u addresses",
                          INGRESS_ADDRESSES_MAX);
    return 0;
}

int ingress_check_growth(const struct view *v, const struct txn *x, const struct view_object *o,
                         struct sw_err *err)
{
    struct subnet net = { 0, 32 };

    return plan(v, x, o, "", &net, err);
}

int ingress_enlarge(const struct view *v, struct txn *x, const struct view_object *o,
                    const char *subnet, struct sw_err *err)
{
    Swarm__V1__Network *edit;
    Swarm__V1__Subnet *added;
    struct subnet net = { 0, 32 };

    if (plan(v, x, o, subnet, &net, err) < 0)
        return err->code;
    edit = txn_edit(x, o);
    added = pb_new(&swarm__v1__subnet__descriptor);
    pb_add(&edit->n_more_subnets, &edit->more_subnets, added);
    added->addr = net.base;
    added->len = net.len;
    return 0;
}

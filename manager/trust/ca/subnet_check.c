/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/trust/ca/subnet_check.h"

#include <string.h>

#include "manager/view/each.h"
#include "manager/view/network/subnets.h"
#include "manager/view/node_index.h"

static const Swarm__V1__Network *ingress_of(const struct view *v)
{
    view_each(o, v, VIEW_NETWORK)
    {
        const Swarm__V1__Network *n = o->msg;

        if (n->spec != NULL && n->spec->ingress && n->subnet_len > 0 && n->subnet_len <= 32)
            return n;
    }
    return NULL;
}

static const char *family_of(const char *address)
{
    return strchr(address, ':') != NULL ? "IPv6" : "IPv4";
}

/* A node sends overlay traffic only in the family of its own data path address. The managers may
 * briefly have both while a swarm is being renumbered. */
static int check_family(const struct view *v, const char *data_addr, struct sw_err *err)
{
    const char *other = NULL;

    view_each_manager(node, v)
    {
        const Swarm__V1__NodeDescription *d = node->n->description;

        if (d == NULL || d->data_addr[0] == '\0')
            continue;
        other = family_of(d->data_addr);
        if (strcmp(other, family_of(data_addr)) == 0)
            return 0;
    }
    if (other == NULL || data_addr[0] == '\0')
        return 0;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "this node's data path address is %.50s, but the swarm's data path uses %s: "
                      "join with an %s address in --advertise-addr or --data-path-addr",
                      data_addr, other, other);
}

int subnet_check(const struct view *v, const Swarm__V1__NodeDescription *d, struct sw_err *err)
{
    const Swarm__V1__Network *n = ingress_of(v);

    if (d != NULL && check_family(v, d->data_addr, err) < 0)
        return err->code;
    if (n == NULL || d == NULL)
        return 0;
    for (size_t i = 0; i < network_subnet_count(n); i++) {
        const Swarm__V1__SiteSubnet *s = network_hidden_route(d, network_subnet(n, i));

        if (s != NULL)
            return sw_err_set(err, SW_E_CONFLICT,
                              "this node's network %s (%s) collides with the swarm's network %s, "
                              "%s: on a manager, "
                              "remove the swarm's network and create it again with --ingress and "
                              "another --subnet",
                              sw_prefix_text(sw_prefix4(s->subnet, s->subnet_len)).s, s->link,
                              n->spec->annotations->name, sw_prefix_text(network_subnet(n, i)).s);
    }
    return 0;
}

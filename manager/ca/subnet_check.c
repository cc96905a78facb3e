/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/ca/subnet_check.h"

#include "common/base/ip.h"

static const Swarm__V1__Network *ingress_of(const struct view *v)
{
    sw_list_each(l, view_list(v, VIEW_NETWORK))
    {
        const Swarm__V1__Network *n = sw_list_entry(l, struct view_object, link)->msg;

        if (n->spec != NULL && n->spec->ingress && n->subnet_len > 0 && n->subnet_len <= 32)
            return n;
    }
    return NULL;
}

int subnet_check(const struct view *v, const Swarm__V1__NodeDescription *d, struct sw_err *err)
{
    const Swarm__V1__Network *n = ingress_of(v);

    for (size_t i = 0; n != NULL && d != NULL && i < d->n_site_subnets; i++) {
        const Swarm__V1__SiteSubnet *s = d->site_subnets[i];
        struct sw_prefix own = sw_prefix4(s->subnet, s->subnet_len);
        struct sw_prefix mesh = sw_prefix4(n->subnet, n->subnet_len);

        if (own.bits < mesh.bits || !sw_prefix_has(mesh, own.ip))
            continue;
        return sw_err_set(
            err, SW_E_CONFLICT,
            "this node's network %s (%s) collides with the swarm's network %s, %s: on a manager, "
            "remove the swarm's network and create it again with --ingress and another --subnet",
            sw_prefix_text(own).s, s->link, n->spec->annotations->name, sw_prefix_text(mesh).s);
    }
    return 0;
}

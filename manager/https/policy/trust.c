/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/policy/trust.h"

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/ip.h"
#include "manager/view/https/settings.h"
#include "manager/view/predicates.h"

struct address_list {
    const char *name;
    char *const *entries;
    size_t n_entries;
    /* haproxy.cfg exempts the ingress network, and data path addresses that are not listed singly */
    bool exempts_cluster;
};

static bool covers_ingress(const struct view *v, struct sw_prefix p)
{
    sw_list_each(l, view_list(v, VIEW_NETWORK))
    {
        const Swarm__V1__Network *n = sw_list_entry(l, struct view_object, link)->msg;

        if (!n->spec->ingress || n->subnet_len == 0)
            continue;
        for (size_t i = 0; i < n->n_more_subnets; i++) {
            if (sw_prefix_overlap(p, sw_prefix4(n->more_subnets[i]->addr, n->more_subnets[i]->len)))
                return true;
        }
        return sw_prefix_overlap(p, sw_prefix4(n->subnet, n->subnet_len));
    }
    return false;
}

static bool may_cover_node(const Swarm__V1__Node *n, struct sw_prefix p, bool exempts_data_addr)
{
    const Swarm__V1__NodeDescription *d = n->description;
    const bool single = p.bits == 8 * p.ip.len;
    struct sw_ip data;
    struct sw_ip seen;

    if (d == NULL || !sw_ip_parse(d->data_addr, &data))
        return false;
    if (sw_prefix_has(p, data) && (single || !exempts_data_addr))
        return true;
    if (n->status != NULL && sw_ip_parse(n->status->addr, &seen) && !sw_ip_equal(seen, data) &&
        sw_prefix_has(p, seen))
        return true;
    for (size_t i = 0; !single && i < d->n_site_subnets; i++) {
        const struct sw_prefix route =
            sw_prefix4(d->site_subnets[i]->subnet, d->site_subnets[i]->subnet_len);

        if (!sw_prefix_has(route, data) && sw_prefix_overlap(p, route))
            return true;
    }
    return false;
}

static char *warning_for(const struct view *v, const struct address_list *o, const char *entry)
{
    struct sw_prefix p;

    if (!sw_prefix_parse(entry, &p))
        return NULL;
    if (!o->exempts_cluster && covers_ingress(v, p))
        return sw_asprintf(
            "%s %s covers the ingress network, so every container can claim any client "
            "address, also for \"allow\".",
            o->name, entry);
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;

        if (may_cover_node(n, p, o->exempts_cluster))
            return sw_asprintf(
                "%s %s may cover an address of %.64s, whose containers could then claim any "
                "client address. List only the addresses of the load balancer.",
                o->name, entry, node_hostname(n));
    }
    return NULL;
}

static void warn(const struct view *v, const struct address_list *o, struct sw_strs *out)
{
    char *text = NULL;

    for (size_t i = 0; text == NULL && i < o->n_entries; i++)
        text = warning_for(v, o, o->entries[i]);
    if (text != NULL)
        sw_strs_take(out, text);
}

void https_trust_warn(const struct view *v, struct sw_strs *out)
{
    const Swarm__V1__HttpsSettings *s = https_settings(v);

    if (s == NULL)
        return;
    warn(v,
         &(struct address_list){ "--trusted-proxy", s->trusted_proxies, s->n_trusted_proxies,
                                 false },
         out);
    warn(v,
         &(struct address_list){ "--proxy-protocol", s->proxy_protocol, s->n_proxy_protocol, true },
         out);
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/network/static_vip.h"

#include "common/base/macro.h"
#include "manager/view/each.h"
#include "manager/view/network/subnets.h"
#include "manager/view/status.h"

#define PREFIX "label " SW_LABEL_VIP ": "

void static_vips_of(const Swarm__V1__ServiceSpec *spec, struct sw_static_vips *out)
{
    (void)sw_static_vips_parse(spec != NULL ? view_label(spec->annotations, SW_LABEL_VIP) : NULL,
                               out);
}

static bool is_inside(const Swarm__V1__Network *n, struct sw_ip ip)
{
    return network_overlaps(n, (struct sw_prefix){ ip, (uint8_t)(ip.len * 8) });
}

struct static_vip static_vip_on(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Network *n)
{
    struct static_vip found = { 0 };
    struct sw_static_vips all;

    static_vips_of(spec, &all);
    for (size_t i = 0; n != NULL && i < all.n; i++) {
        const uint32_t addr = network_addr4(n, all.v[i]);

        if (addr != 0 && (found.addr == 0 || all.v[i].len == 4))
            found.addr = addr;
        else if (addr == 0 && all.v[i].len == 16 && is_inside(n, all.v[i]))
            found.ip6 = all.v[i];
    }
    return found;
}

static bool asks_for(const Swarm__V1__ServiceSpec *spec, struct sw_ip ip)
{
    struct sw_static_vips all;

    static_vips_of(spec, &all);
    for (size_t i = 0; i < all.n; i++) {
        if (sw_ip_equal(all.v[i], ip))
            return true;
    }
    return false;
}

static bool holds(const struct view_object *o, uint64_t network, uint32_t addr)
{
    const Swarm__V1__Service *s = o->kind == VIEW_SERVICE ? o->msg : NULL;
    const Swarm__V1__Task *t = o->kind == VIEW_TASK && !status_ended(o->msg) ? o->msg : NULL;
    const Swarm__V1__Node *n = o->kind == VIEW_NODE ? o->msg : NULL;
    bool found = false;

    for (size_t i = 0; s != NULL && s->endpoint != NULL && i < s->endpoint->n_vips; i++)
        found |= s->endpoint->vips[i]->network == network && s->endpoint->vips[i]->addr == addr;
    for (size_t i = 0; t != NULL && i < t->n_networks; i++)
        found |= t->networks[i]->network == network && t->networks[i]->addr == addr;
    for (size_t i = 0; n != NULL && i < n->n_network_addrs; i++)
        found |= n->network_addrs[i]->network == network && n->network_addrs[i]->addr == addr;
    for (size_t i = 0; n != NULL && i < n->n_standalone_endpoints; i++)
        found |= n->standalone_endpoints[i]->network == network &&
                 n->standalone_endpoints[i]->addr == addr;
    return found;
}

static int check_free(const struct view *v, const Swarm__V1__Network *n, struct sw_ip ip,
                      const struct view_service *self, struct sw_err *err)
{
    static const enum view_kind kinds[] = { VIEW_SERVICE, VIEW_TASK, VIEW_NODE };
    const uint32_t addr = network_addr4(n, ip);

    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++) {
        view_each(o, v, kinds[i])
        {
            const struct view_service *s = view_as_service(o->kind == VIEW_SERVICE ? o : NULL);

            if ((s == NULL || s != self) && ((addr != 0 && holds(o, n->meta->key, addr)) ||
                                             (s != NULL && asks_for(s->s->spec, ip))))
                return sw_err_set(err, SW_E_CONFLICT,
                                  PREFIX "the address %s is in use by %s %s; choose another one",
                                  sw_ip_text(ip).s, view_kind_name(o->kind),
                                  s != NULL ? o->name : o->id);
        }
    }
    return 0;
}

static int check_one(const struct view *v, const Swarm__V1__ServiceSpec *spec, struct sw_ip ip,
                     const struct view_service *self, struct sw_err *err)
{
    bool is_open = false;

    for (size_t i = 0; i < spec->task->n_networks; i++) {
        struct view_object *o = NULL;
        struct sw_err ignored;

        if (view_find(v, VIEW_NETWORK, spec->task->networks[i]->target, &o, &ignored) < 0) {
            is_open = true;
        } else if (is_inside(o->msg, ip)) {
            const uint32_t addr = network_addr4(o->msg, ip);

            if (addr != 0 && addr != static_vip_on(spec, o->msg).addr)
                return sw_err_set(
                    err, SW_E_INVALID,
                    PREFIX "%s stands for %s on network %s, where the service has another address",
                    sw_ip_text(ip).s, sw_ip4_text(addr).s, o->name);
            return self != NULL && asks_for(self->s->spec, ip)
                       ? 0
                       : check_free(v, o->msg, ip, self, err);
        }
    }
    return is_open ? 0
                   : sw_err_set(err, SW_E_INVALID,
                                PREFIX "no overlay network of the service has a subnet with %s",
                                sw_ip_text(ip).s);
}

int static_vips_check(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                      const struct view_service *self, struct sw_err *err)
{
    struct sw_static_vips all;

    static_vips_of(spec, &all);
    if (all.n > 0 && spec->endpoint != NULL &&
        spec->endpoint->mode == SWARM__V1__ENDPOINT_SPEC__MODE__DNSRR)
        return sw_err_set(err, SW_E_INVALID, PREFIX "a static address needs the endpoint mode vip");
    for (size_t i = 0; spec->task != NULL && i < all.n; i++) {
        if (check_one(v, spec, all.v[i], self, err) < 0)
            return err->code;
    }
    return 0;
}

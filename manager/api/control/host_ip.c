/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/host_ip.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/host_ip.h"
#include "common/rules/label.h"
#include "common/rules/settings/warnings.h"
#include "proto/pb.h"

#define INVALID "rpc error: code = InvalidArgument desc = "

const struct level_feature host_ip_feature = { "publishing a port on a host address",
                                               SW_LEVEL_NETWORK, true };

bool host_ip_is_used(const Swarm__V1__ServiceSpec *spec)
{
    for (size_t i = 0; spec->endpoint != NULL && i < spec->endpoint->n_ports; i++)
        if (spec->endpoint->ports[i]->host_ip[0] != '\0')
            return true;
    return false;
}

/* ---- updates --------------------------------------------------------------------------------- */

/* How a port of the new specification is recognized in the current one, the closest match first.
 * The protocol is always the same. */
enum match { MATCH_ADDRESS, MATCH_NUMBERS, MATCH_PUBLISHED, MATCH_TARGET, MATCHES };

static bool matches(const Swarm__V1__PortConfig *new, const Swarm__V1__PortConfig *old,
                    enum match how)
{
    bool published = new->published == old->published;
    bool target = new->target == old->target;

    if (new->protocol != old->protocol)
        return false;
    if (how == MATCH_ADDRESS)
        return published && new->host_ip[0] != '\0' &&
               sw_ip_equal(sw_host_ip_of(new->host_ip), sw_host_ip_of(old->host_ip));
    if (how == MATCH_NUMBERS)
        return published && target;
    return how == MATCH_PUBLISHED ? published && new->published != 0 : target;
}

/* Each current port is paired with at most one new port, because a port may be listed once for each
 * of several addresses. */
static void inherit(Swarm__V1__EndpointSpec *next, const Swarm__V1__EndpointSpec *current)
{
    SW_CLEANUP(sw_free_ptr)
    bool *paired = sw_calloc(next->n_ports + current->n_ports, sizeof(bool));
    bool *taken = paired + next->n_ports;

    for (enum match how = 0; how < MATCHES; how++) {
        for (size_t i = 0; i < next->n_ports; i++) {
            Swarm__V1__PortConfig *p = next->ports[i];

            for (size_t k = 0; !paired[i] && k < current->n_ports; k++) {
                if (taken[k] || !matches(p, current->ports[k], how))
                    continue;
                paired[i] = taken[k] = true;
                if (p->host_ip[0] == '\0')
                    pb_set_string(&p->host_ip, current->ports[k]->host_ip);
            }
        }
    }
}

/* ---- labels ---------------------------------------------------------------------------------- */

struct label_key {
    char s[sizeof(SW_LABEL_HOST_IP ".4294967295")];
};

static struct label_key label_of(const Swarm__V1__PortConfig *p)
{
    struct label_key key;

    (void)snprintf(key.s, sizeof(key.s), SW_LABEL_HOST_IP ".%u", p->published);
    return key;
}

static bool names_a_port(const char *key, const Swarm__V1__EndpointSpec *e)
{
    for (size_t i = 0; e != NULL && i < e->n_ports; i++)
        if (e->ports[i]->published != 0 && strcmp(label_of(e->ports[i]).s, key) == 0)
            return true;
    return false;
}

static const char *label_value(const Swarm__V1__PortConfig *p, const Swarm__V1__Annotations *a)
{
    const char *text = view_label(a, label_of(p).s);

    return text != NULL && p->published != 0 ? text : view_label(a, SW_LABEL_HOST_IP);
}

static int resolve_port(Swarm__V1__PortConfig *p, const Swarm__V1__Annotations *a,
                        struct sw_err *err)
{
    bool ingress = p->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS;
    const char *text = sw_host_ip_choose(label_value(p, a), p->host_ip, ingress);
    struct sw_ip ip;

    if (sw_host_ip_parse(text, &ip, err) < 0 || (ingress && sw_host_ip_check_ingress(ip, err) < 0))
        return sw_err_wrap(err, INVALID "EndpointSpec");
    if (strcmp(p->host_ip, sw_ip_text(ip).s) != 0)
        pb_set_string(&p->host_ip, sw_ip_text(ip).s);
    return 0;
}

int host_ip_resolve(Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *current,
                    struct sw_err *err)
{
    Swarm__V1__EndpointSpec *e = spec->endpoint;
    int r = 0;

    if (e == NULL)
        return 0;
    if (current != NULL && host_ip_is_used(current))
        inherit(e, current->endpoint);
    for (size_t i = 0; r == 0 && i < e->n_ports; i++)
        r = resolve_port(e->ports[i], spec->annotations, err);
    return r;
}

/* ---- warnings -------------------------------------------------------------------------------- */

static bool is_on_every_node(struct sw_ip ip)
{
    return sw_ip_equal(ip, (struct sw_ip){ .len = ip.len }) ||
           sw_ip_equal(ip, sw_host_ip_of("::1")) || (ip.len == 4 && sw_ip4_number(ip) >> 24 == 127);
}

/* Nodes report only the addresses that the cluster uses, and the IPv4 subnets of their routes. */
enum presence { ABSENT, POSSIBLE, PRESENT };

static enum presence presence_of(const struct view *v, struct sw_ip ip)
{
    enum presence found = ip.len == 4 ? ABSENT : POSSIBLE;

    if (is_on_every_node(ip))
        return PRESENT;
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;
        const Swarm__V1__NodeDescription *d = n->description;

        if ((n->status != NULL && sw_ip_equal(ip, sw_host_ip_of(n->status->addr))) ||
            (d != NULL && sw_ip_equal(ip, sw_host_ip_of(d->data_addr))))
            return PRESENT;
        for (size_t i = 0; d != NULL && found == ABSENT && i < d->n_site_subnets; i++) {
            const Swarm__V1__SiteSubnet *s = d->site_subnets[i];

            if (sw_prefix_has(sw_prefix4(s->subnet, s->subnet_len), ip))
                found = POSSIBLE;
        }
    }
    return found;
}

static bool uses_address(const Swarm__V1__ServiceSpec *spec, const char *address)
{
    for (size_t i = 0; spec != NULL && spec->endpoint != NULL && i < spec->endpoint->n_ports; i++)
        if (strcmp(spec->endpoint->ports[i]->host_ip, address) == 0)
            return true;
    return false;
}

static void warn_of_labels(const Swarm__V1__ServiceSpec *spec, struct sw_strs *out)
{
    const Swarm__V1__Annotations *a = spec->annotations;

    for (size_t i = 0; a != NULL && i < a->n_labels && out->n < SW_LABEL_WARNINGS_MAX; i++) {
        const char *key = a->labels[i]->key;

        if (strncmp(key, SW_LABEL_HOST_IP ".", strlen(SW_LABEL_HOST_IP ".")) == 0 &&
            !names_a_port(key, spec->endpoint))
            sw_strs_take(out, sw_asprintf("label %.80s: does not name a published port of the "
                                          "service; it restricts no port",
                                          key));
    }
}

void host_ip_warn(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                  const Swarm__V1__ServiceSpec *current, struct sw_strs *out)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs seen = { 0 };
    const Swarm__V1__EndpointSpec *e = spec->endpoint;

    warn_of_labels(spec, out);
    for (size_t i = 0; e != NULL && i < e->n_ports && seen.n < SW_LABEL_WARNINGS_MAX; i++) {
        const Swarm__V1__PortConfig *p = e->ports[i];
        enum presence presence;
        struct sw_err why;

        if (sw_strs_has(&seen, p->host_ip))
            continue;
        sw_strs_add(&seen, p->host_ip);
        if (p->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS &&
            sw_host_ip_check_ingress(sw_host_ip_of(label_value(p, spec->annotations)), &why) < 0)
            sw_strs_take(out, sw_asprintf("%s; " SW_HOST_IP_IF_INVALID, why.msg));
        presence = presence_of(v, sw_host_ip_of(p->host_ip));
        if (presence == ABSENT || (presence == POSSIBLE && !uses_address(current, p->host_ip)))
            sw_strs_take(out, sw_asprintf("no node is known to have the address %s; a port that is "
                                          "published on it is reachable only on a node that has it",
                                          p->host_ip));
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/control/host_ip.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/host_ip.h"
#include "common/rules/label.h"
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
static int inherit(Swarm__V1__EndpointSpec *next, const Swarm__V1__EndpointSpec *current)
{
    SW_CLEANUP(sw_free_ptr)
    bool *paired = sw_calloc(next->n_ports + current->n_ports, sizeof(bool));
    bool *taken;

    if (paired == NULL)
        return -ENOMEM;
    taken = paired + next->n_ports;
    for (enum match how = 0; how < MATCHES; how++) {
        for (size_t i = 0; i < next->n_ports; i++) {
            Swarm__V1__PortConfig *p = next->ports[i];

            for (size_t k = 0; !paired[i] && k < current->n_ports; k++) {
                if (taken[k] || !matches(p, current->ports[k], how))
                    continue;
                paired[i] = taken[k] = true;
                if (p->host_ip[0] == '\0' &&
                    pb_set_string(&p->host_ip, current->ports[k]->host_ip) < 0)
                    return -ENOMEM;
            }
        }
    }
    return 0;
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

/* A mistake in a label would leave a port open on all addresses, so it is an error. */
static int check_labels(const Swarm__V1__ServiceSpec *spec, struct sw_err *err)
{
    for (size_t i = 0; spec->annotations != NULL && i < spec->annotations->n_labels; i++) {
        const Swarm__V1__Label *l = spec->annotations->labels[i];
        struct sw_ip ip;

        if (strncmp(l->key, SW_LABEL_HOST_IP, strlen(SW_LABEL_HOST_IP)) != 0)
            continue;
        if (strcmp(l->key, SW_LABEL_HOST_IP) != 0 && !names_a_port(l->key, spec->endpoint))
            return sw_err_set(err, SW_E_INVALID,
                              INVALID "label %.80s does not name a published port of the service",
                              l->key);
        if (l->value[0] == '\0')
            return sw_err_set(
                err, SW_E_INVALID,
                INVALID "label %s is empty; use \"" SW_HOST_IP_ALL "\" for all addresses", l->key);
        if (sw_host_ip_parse(l->value, &ip, err) < 0)
            return sw_err_wrap(err, INVALID "label %s", l->key);
    }
    return 0;
}

static int resolve_port(Swarm__V1__PortConfig *p, const Swarm__V1__Annotations *a,
                        struct sw_err *err)
{
    const char *text = view_label(a, label_of(p).s);
    struct sw_ip ip;

    if (text == NULL)
        text = view_label(a, SW_LABEL_HOST_IP);
    if (sw_host_ip_parse(text != NULL ? text : p->host_ip, &ip, err) < 0 ||
        (p->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS && sw_host_ip_check_ingress(ip, err) < 0))
        return sw_err_wrap(err, INVALID "EndpointSpec");
    if (strcmp(p->host_ip, sw_ip_text(ip).s) != 0 &&
        pb_set_string(&p->host_ip, sw_ip_text(ip).s) < 0)
        return sw_err_set(err, -ENOMEM, "out of memory");
    return 0;
}

int host_ip_resolve(Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *current,
                    struct sw_err *err)
{
    Swarm__V1__EndpointSpec *e = spec->endpoint;
    int r = check_labels(spec, err);

    if (r < 0 || e == NULL)
        return r;
    if (current != NULL && host_ip_is_used(current) && inherit(e, current->endpoint) < 0)
        return sw_err_set(err, -ENOMEM, "out of memory");
    for (size_t i = 0; r == 0 && i < e->n_ports; i++)
        r = resolve_port(e->ports[i], spec->annotations, err);
    return r;
}

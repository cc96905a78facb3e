/* SPDX-License-Identifier: Apache-2.0
 * local_instance.c - this node's instances of bridge, macvlan and ipvlan networks with the scope
 * "swarm".
 *
 * The managers store only the specification of such a network. They send it with each task, and as
 * the answer to a standalone container's request. The node creates a local network with the same
 * name and ID for the first container that needs it, and removes that after the last one. */
#include <string.h>

#include "agent/net/local.h"
#include "agent/net/net_priv.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/log/log.h"
#include "proto/pb.h"

static void add_subnet(Swarm__V1__LocalNetwork *l, const Swarm__V1__IpamConfig *c)
{
    Swarm__V1__LocalSubnet borrowed = SWARM__V1__LOCAL_SUBNET__INIT;

    borrowed.subnet = c->subnet;
    borrowed.range = c->range;
    borrowed.gateway = c->gateway;
    borrowed.n_reserved = c->n_reserved;
    borrowed.reserved = c->reserved;
    pb_add(&l->n_subnets, &l->subnets, pb_clone(&borrowed));
}

/* Return: the request for net_local_create(). */
static Swarm__V1__NetworkTable *request_of(const Swarm__V1__NetworkSpec *spec, char *id)
{
    Swarm__V1__NetworkTable *t;
    Swarm__V1__NetworkTable table = SWARM__V1__NETWORK_TABLE__INIT;
    Swarm__V1__LocalNetwork local = SWARM__V1__LOCAL_NETWORK__INIT;

    table.id = id;
    table.name = spec->annotations->name;
    table.internal = spec->internal;
    table.local = &local;
    local.swarm_scope = true;
    local.driver = spec->driver;
    local.config_from = spec->config_from;
    local.attachable = spec->attachable;
    local.ipv6 = spec->ipv6;
    local.n_labels = spec->annotations->n_labels;
    local.labels = spec->annotations->labels;
    local.n_options = spec->n_driver_opts;
    local.options = spec->driver_opts;
    t = pb_clone(&table);
    for (size_t i = 0; spec->ipam != NULL && i < spec->ipam->n_configs; i++)
        add_subnet(t->local, spec->ipam->configs[i]);
    return t;
}

struct creation {
    struct net *net;
    uint64_t key;
};

static void on_created(void *arg, const Swarm__V1__NetworkTable *t, const struct sw_err *err)
{
    struct creation *c = arg;

    (void)t;
    if (err != NULL)
        net_cont_fail_on(c->net, c->key, err);
    net_cont_poll(c->net);
    sw_free(c);
}

int net_instance_get(struct net *net, const Swarm__V1__Network *n, uint64_t *key,
                     struct sw_err *err)
{
    char text[SW_ID_CHARS + 1];
    const Swarm__V1__NetworkTable *found;
    struct creation *c;
    struct sw_id id;

    if (n->meta == NULL || n->meta->id.len != sizeof(id.b) || n->spec == NULL ||
        n->spec->annotations == NULL)
        return sw_err_set(err, SW_E_INVALID, "the managers have sent an incomplete network");
    memcpy(id.b, n->meta->id.data, sizeof(id.b));
    sw_id_format(&id, text);
    found = net_local_find(net, text);
    if (found != NULL && found->local->swarm_scope) {
        *key = found->key;
        return 0;
    }
    c = sw_calloc(1, sizeof(*c));
    if (net_local_create(net, request_of(n->spec, text), on_created, c, err) < 0) {
        sw_free(c);
        return sw_err_wrap(err, "network %s", n->spec->annotations->name);
    }
    *c = (struct creation){ net, net_local_find(net, text)->key };
    *key = c->key;
    return 0;
}

/* ---- standalone containers ------------------------------------------------------------------- */

void net_standalone_local(struct net *net, const Swarm__V1__StandaloneEndpointAddr *answer)
{
    const struct net_cont *c = sw_strmap_get(&net->conts, answer->container_id);
    const struct net_attach *a = net_change_of(net, answer->container_id);
    struct sw_err err;

    if (a == NULL && c != NULL && c->state == CONT_WAITING)
        a = &c->a;
    for (size_t i = 0; a != NULL && i < a->n_attachments; i++) {
        struct net_attachment *at = (struct net_attachment *)(uintptr_t)&a->attachments[i];

        if (at->network != 0 || at->name == NULL || strcmp(at->name, answer->asked) != 0)
            continue;
        net_standalone_changed(net, a); /* the request is about to be withdrawn */
        if (net_instance_get(net, answer->local, &at->network, &err) < 0)
            net_standalone_refused(net, answer->container_id, err.msg);
        net_cont_poll(net);
        return;
    }
}

/* ---- removal --------------------------------------------------------------------------------- */

static void on_removed(void *arg, const Swarm__V1__NetworkTable *t, const struct sw_err *err)
{
    (void)arg;
    (void)t;
    if (err != NULL)
        log_warn("cannot remove an unused network error=%s", err->msg);
}

static bool is_instance(const struct net_table *t)
{
    return t->msg->local != NULL && t->msg->local->swarm_scope;
}

void net_instance_sweep(struct net *net)
{
    const struct net_table *t;
    struct sw_err in_use;

    if (net->closing || !net->adopted || net->readopt != NULL || net_change_is_pending(net))
        return;
    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL;)
        if (is_instance(t) && !t->creating)
            (void)net_local_remove(net, t->msg, on_removed, NULL, &in_use);
}

void net_instance_sweep_soon(struct net *net)
{
    const struct net_table *t;

    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL;)
        if (is_instance(t))
            net_cont_poll(net);
}

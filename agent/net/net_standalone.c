/* SPDX-License-Identifier: Apache-2.0
 * net_standalone.c - standalone containers ("docker run") on attachable overlay networks.
 *
 * Only the managers can allocate an address on an overlay network:
 *
 * 1. A container asks for a network by a name that is not a local network's.
 * 2. The node reports the endpoint in its description (net_standalone_endpoints()).
 * 3. When the network's table lists the endpoint with an address, the container is attached like a
 *    task. If the managers refuse it or do not answer in time, the attach fails.
 *
 * Every description lists all such endpoints, so a node that was disconnected has no changes to
 * replay.
 *
 * A container that is restarted or reconnected may find its previous address in the table while the
 * managers are releasing it. The description therefore requests the address that was found. */
#include <stdio.h>
#include <string.h>

#include "agent/net/local.h"
#include "agent/net/net_priv.h"
#include "common/base/alloc.h"
#include "proto/pb.h"

#define SHORT_ID_LEN 12
/* The leader ignores a description above 64 KiB or with more than 1024 endpoints. The rest is left
 * for the node's volumes, routes and labels. */
#define ENDPOINTS_BYTES_MAX (48 * 1024)
#define ENDPOINTS_MAX       1024

static bool is_standalone(const struct net *net, const struct net_attachment *at)
{
    const struct net_table *t = at->network != 0 ? sw_map_get(&net->tables, at->network) : NULL;

    return at->name != NULL && (t == NULL || t->msg->local == NULL);
}

void net_standalone_changed(const struct net *net, const struct net_attach *a)
{
    for (size_t i = 0; i < a->n_attachments && !net->closing; i++) {
        if (!is_standalone(net, &a->attachments[i]) || net->cb.on_description == NULL)
            continue;
        net->cb.on_description(net->cb.arg);
        return;
    }
}

/* ---- reporting to the managers --------------------------------------------------------------- */

static void add_standalone(Swarm__V1__NodeDescription *d, const struct net_attach *a,
                           const struct net_attachment *at)
{
    Swarm__V1__StandaloneEndpoint *g = pb_new(&swarm__v1__standalone_endpoint__descriptor);

    pb_set_string(&g->container_id, a->container_id);
    pb_set_string(&g->container_name, a->container_name);
    pb_set_string(&g->hostname, a->hostname);
    pb_set_string(&g->network, at->name);
    for (size_t i = 0; i < at->n_aliases; i++)
        pb_add(&g->n_aliases, &g->aliases, sw_strdup(at->aliases[i]));
    pb_add(&g->n_aliases, &g->aliases, sw_strndup(a->container_id, SHORT_ID_LEN));
    g->addr = at->addr;
    pb_set_string(&g->addr6, sw_ip_text(at->addr6).s);
    pb_add(&d->n_standalone_endpoints, &d->standalone_endpoints, g);
}

static void add_standalone_endpoints(const struct net *net, const struct net_attach *a,
                                     Swarm__V1__NodeDescription *d)
{
    for (size_t i = 0; i < a->n_attachments; i++)
        if (is_standalone(net, &a->attachments[i]))
            add_standalone(d, a, &a->attachments[i]);
}

void net_standalone_endpoints(const struct net *net, Swarm__V1__NodeDescription *d)
{
    const struct net_cont *c;
    size_t it = 0;

    while ((c = sw_map_next(&net->conts, &it)) != NULL) {
        const struct net_attach *next = net_change_of(net, c->a.container_id);

        add_standalone_endpoints(net, next != NULL ? next : &c->a, d);
    }
}

int net_standalone_admit(const struct net *net, const struct net_attach *a, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__NodeDescription *d = pb_new(&swarm__v1__node_description__descriptor);
    const struct net_cont *c;
    size_t it = 0;

    add_standalone_endpoints(net, a, d);
    if (d->n_standalone_endpoints == 0)
        return 0;
    while ((c = sw_map_next(&net->conts, &it)) != NULL) {
        const struct net_attach *next = net_change_of(net, c->a.container_id);

        if (strcmp(c->a.container_id, a->container_id) != 0)
            add_standalone_endpoints(net, next != NULL ? next : &c->a, d);
    }
    if (d->n_standalone_endpoints <= ENDPOINTS_MAX &&
        protobuf_c_message_get_packed_size(&d->base) <= ENDPOINTS_BYTES_MAX)
        return 0;
    return sw_err_set(err, SW_E_EXHAUSTED,
                      "too many standalone containers on overlay networks on this node: %zu "
                      "attachments with their names and aliases exceed the limit of %d attachments "
                      "or %d KiB; run some of them as services or on another node",
                      d->n_standalone_endpoints, ENDPOINTS_MAX, ENDPOINTS_BYTES_MAX / 1024);
}

/* ---- addresses from the managers ------------------------------------------------------------- */

/* @best is the result of net_table_find(). An ID prefix counts only if no network has that name. */
static bool matches_name_or_id(const Swarm__V1__NetworkTable *t, const char *what,
                               const Swarm__V1__NetworkTable *best)
{
    if (best != NULL && strcmp(best->name, what) == 0)
        return strcmp(t->name, what) == 0;
    return strncmp(t->id, what, strlen(what)) == 0;
}

static bool resolve_attachment(const struct net *net, const char *id, struct net_attachment *at)
{
    const Swarm__V1__NetworkTable *best = net_table_find(net, at->name);
    const struct net_table *t;
    size_t it = 0;

    while ((t = sw_map_next(&net->tables, &it)) != NULL) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkEndpoint *e = NULL;

        if (t->msg->local != NULL || !matches_name_or_id(t->msg, at->name, best))
            continue;
        e = replica_endpoint(t->replica, id);
        if (e == NULL || e->task != 0 || (at->requested_addr != 0 && e->addr != at->requested_addr))
            continue;
        at->network = t->key;
        at->addr = e->addr;
        return true;
    }
    return false;
}

bool net_standalone_resolve(const struct net *net, const struct net_attach *a)
{
    struct net_attachment *at = (struct net_attachment *)(uintptr_t)a->attachments;
    bool all = true;

    for (size_t i = 0; i < a->n_attachments; i++)
        if (at[i].network == 0 && !resolve_attachment(net, a->container_id, &at[i]))
            all = false;
    return all;
}

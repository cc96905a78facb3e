/* SPDX-License-Identifier: Apache-2.0
 * net_diff.c - applies differences by merging them into the whole table. */
#include <errno.h>
#include <string.h>

#include "agent/net/net_priv.h"
#include "proto/pb.h"

/* Remove the entry with @task_id, or with the key at @offset if @task_id is NULL. */
static void list_remove(size_t *n, void *array, size_t offset, uint64_t key, const char *task_id)
{
    char **v = *(char ***)array;

    for (size_t i = 0; i < *n; i++) {
        const void *field = v[i] + offset;

        if (task_id != NULL ? strcmp(*(char *const *)field, task_id) != 0
                            : *(const uint64_t *)field != key)
            continue;
        pb_free(v[i]);
        v[i] = v[--*n];
        return;
    }
}

static int list_add(size_t *n, void *array, const void *item)
{
    void *copy = pb_clone(item);

    if (copy != NULL && pb_add(n, array, copy) == 0)
        return 0;
    pb_free(copy);
    return -ENOMEM;
}

static int table_merge(Swarm__V1__NetworkTable *t, const Swarm__V1__NetworkTableDiff *d)
{
    const size_t endpoint = offsetof(Swarm__V1__NetworkEndpoint, task_id);
    const size_t service = offsetof(Swarm__V1__NetworkService, key);
    const size_t node = offsetof(Swarm__V1__NetworkNode, key);
    int r = 0;

    for (size_t i = 0; i < d->n_removed_endpoints; i++)
        list_remove(&t->n_endpoints, &t->endpoints, endpoint, 0, d->removed_endpoints[i]);
    for (size_t i = 0; i < d->n_removed_services; i++)
        list_remove(&t->n_services, &t->services, service, d->removed_services[i], NULL);
    for (size_t i = 0; i < d->n_removed_nodes; i++)
        list_remove(&t->n_nodes, &t->nodes, node, d->removed_nodes[i], NULL);
    for (size_t i = 0; r == 0 && i < d->n_endpoints; i++) {
        list_remove(&t->n_endpoints, &t->endpoints, endpoint, 0, d->endpoints[i]->task_id);
        r = list_add(&t->n_endpoints, &t->endpoints, d->endpoints[i]);
    }
    for (size_t i = 0; r == 0 && i < d->n_services; i++) {
        list_remove(&t->n_services, &t->services, service, d->services[i]->key, NULL);
        r = list_add(&t->n_services, &t->services, d->services[i]);
    }
    for (size_t i = 0; r == 0 && i < d->n_nodes; i++) {
        list_remove(&t->n_nodes, &t->nodes, node, d->nodes[i]->key, NULL);
        r = list_add(&t->n_nodes, &t->nodes, d->nodes[i]);
    }
    t->key = d->key;
    t->version = d->version;
    return r;
}

/* A copy of the settings in @d, or else of those of @base, with the entries of @base. */
static Swarm__V1__NetworkTable *table_start(const Swarm__V1__NetworkTable *base,
                                            const Swarm__V1__NetworkTableDiff *d)
{
    Swarm__V1__NetworkTable t = d->settings != NULL ? *d->settings : *base;

    t.n_endpoints = base->n_endpoints;
    t.endpoints = base->endpoints;
    t.n_services = base->n_services;
    t.services = base->services;
    t.n_nodes = base->n_nodes;
    t.nodes = base->nodes;
    return pb_clone(&t);
}

int net_apply_network_diff(struct net *net, const Swarm__V1__NetworkTableDiff *d,
                           struct sw_err *err)
{
    static const Swarm__V1__NetworkTable empty = SWARM__V1__NETWORK_TABLE__INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTable *copy = sw_map_del(&net->copies, d->key);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTable *t = NULL;
    const struct net_table *have = sw_map_get(&net->tables, d->key);

    if (d->complete)
        t = table_start(&empty, d);
    else if (copy != NULL)
        t = sw_steal(copy);
    else if (!d->more && have != NULL && have->msg->version == d->base_version)
        t = table_start(have->msg, d);
    else
        return sw_err_set(err, SW_E_CONFLICT, "the difference is for another version of the table");
    if (t == NULL || table_merge(t, d) < 0 || (d->more && sw_map_put(&net->copies, d->key, t) < 0))
        return sw_err_set(err, -ENOMEM, "network table");
    if (!d->more)
        return net_apply_network(net, t, err);
    t = NULL;
    return 0;
}

static Swarm__V1__DataPlaneKeys *keys_start(const Swarm__V1__DataPlaneKeys *base,
                                            const Swarm__V1__DataPlaneKeysDiff *d)
{
    Swarm__V1__DataPlaneKeys k = d->settings != NULL ? *d->settings : *base;

    k.n_peers = base->n_peers;
    k.peers = base->peers;
    return pb_clone(&k);
}

int net_apply_keys_diff(struct net *net, const Swarm__V1__DataPlaneKeysDiff *d, struct sw_err *err)
{
    static const Swarm__V1__DataPlaneKeys empty = SWARM__V1__DATA_PLANE_KEYS__INIT;
    const size_t node = offsetof(Swarm__V1__DataPeer, node);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__DataPlaneKeys *copy = sw_steal(net->keys_copy);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__DataPlaneKeys *k = NULL;

    if (d->complete)
        k = keys_start(&empty, d);
    else if (copy != NULL)
        k = sw_steal(copy);
    else if (!d->more && net->netd.keys != NULL && net->netd.keys->version == d->base_version)
        k = keys_start(net->netd.keys, d);
    else
        return sw_err_set(err, SW_E_CONFLICT, "the difference is for another version of the keys");
    if (k == NULL)
        return sw_err_set(err, -ENOMEM, "data plane keys");
    for (size_t i = 0; i < d->n_removed_peers; i++)
        list_remove(&k->n_peers, &k->peers, node, d->removed_peers[i], NULL);
    for (size_t i = 0; i < d->n_peers; i++) {
        list_remove(&k->n_peers, &k->peers, node, d->peers[i]->node, NULL);
        if (list_add(&k->n_peers, &k->peers, d->peers[i]) < 0)
            return sw_err_set(err, -ENOMEM, "data plane keys");
    }
    k->version = d->version;
    if (!d->more)
        return net_apply_keys(net, k, err);
    net->keys_copy = sw_steal(k);
    return 0;
}

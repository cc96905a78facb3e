/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/system/tables.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "proto/pb.h"
#include "tests/sim/system/machine.h"

#define NAME_BYTES   48
#define READ_ENTRIES 16

struct entry {
    char name[NAME_BYTES];
    char text[];
};

static const char *named(char out[NAME_BYTES], const char *kind, uint64_t key)
{
    (void)snprintf(out, NAME_BYTES, "%s %" PRIu64, kind, key);
    return out;
}

static uint64_t hash_of(ProtobufCBinaryData bytes)
{
    return sw_hash_bytes(bytes.data, bytes.len);
}

static void erase(struct sw_map *entries, const char *name)
{
    free(sw_strmap_del(entries, name));
}

static __attribute__((format(printf, 3, 4))) void put(struct sw_map *entries, const char *name,
                                                      const char *format, ...)
{
    struct entry *e;
    char text[512];
    va_list ap;

    va_start(ap, format);
    (void)vsnprintf(text, sizeof(text), format, ap);
    va_end(ap);
    e = sim_alloc(sizeof(*e) + strlen(text) + 1);
    (void)snprintf(e->name, sizeof(e->name), "%s", name);
    memcpy(e->text, text, strlen(text));
    erase(entries, name);
    if (sw_strmap_put(entries, e->name, e) < 0)
        abort();
}

void entries_put_settings(struct sw_map *entries, const Swarm__V1__NetworkTable *s)
{
    put(entries, "settings", "name=%s subnet=%08x/%u more=%zu gateway=%08x vni=%u encrypted=%d",
        s->name, s->subnet, s->subnet_len, s->n_more_subnets, s->gateway, s->vni, s->encrypted);
}

void entries_put_endpoint(struct sw_map *entries, const Swarm__V1__NetworkEndpoint *e)
{
    put(entries, e->task_id,
        "task=%" PRIu64 " service=%" PRIu64 " node=%" PRIu64 " addr=%08x serving=%d starting=%d",
        e->task, e->service, e->node, e->addr, e->serving, e->starting);
}

void entries_put_service(struct sw_map *entries, const Swarm__V1__NetworkService *s)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf ports = SW_BUF_INIT;
    char name[NAME_BYTES];

    for (size_t i = 0; i < s->n_ports; i++)
        sw_buf_printf(&ports, " %u:%u", s->ports[i]->published, s->ports[i]->target);
    put(entries, named(name, "service", s->key), "name=%s vip=%08x replacing=%d%s", s->name, s->vip,
        s->replacing, sw_buf_str(&ports));
}

void entries_put_node(struct sw_map *entries, const Swarm__V1__NetworkNode *n)
{
    char name[NAME_BYTES];

    put(entries, named(name, "node", n->key), "%s:%u addr=%08x down=%d", n->data_addr, n->data_port,
        n->addr, n->down);
}

void entries_put_epochs(struct sw_map *entries, const Swarm__V1__DataPlaneKeys *keys)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    for (size_t i = 0; i < keys->n_epochs; i++)
        sw_buf_printf(&text, " %" PRIu64 "=%" PRIx64, keys->epochs[i]->epoch,
                      hash_of(keys->epochs[i]->secret));
    put(entries, "epochs", "send=%" PRIu64 "%s", keys->send_epoch, sw_buf_str(&text));
}

void entries_put_peer(struct sw_map *entries, const Swarm__V1__DataPeer *p)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    char name[NAME_BYTES];

    for (size_t i = 0; i < p->n_keys; i++)
        sw_buf_printf(&text, " %" PRIu64 "=%" PRIx64, p->keys[i]->epoch,
                      hash_of(p->keys[i]->start_key));
    put(entries, named(name, "peer", p->node), "%s signer=%" PRIx64 "%s", p->data_addr,
        hash_of(p->public_key), sw_buf_str(&text));
}

void entries_put_listed(struct sw_map *entries, const Swarm__V1__NodeListEntry *e)
{
    char name[NAME_BYTES];

    put(entries, named(name, "id", hash_of(e->node_id)), "min_serial=%" PRIu64 " ended=%" PRIu64,
        e->min_serial, e->ended_serial);
}

void entries_clear(struct sw_map *entries)
{
    struct entry *e;

    for (size_t it = 0; (e = sw_map_next(entries, &it)) != NULL;)
        free(e);
    sw_map_fini(entries);
}

void entries_compare(const struct sw_map *actual, const struct sw_map *expected, const char *what)
{
    const struct entry *e;

    for (size_t it = 0; (e = sw_map_next(expected, &it)) != NULL;) {
        const struct entry *has = sw_strmap_get(actual, e->name);

        if (has == NULL || strcmp(has->text, e->text) != 0)
            sim_fail("%s: %s is \"%s\", but should be \"%s\"", what, e->name,
                     has != NULL ? has->text : "absent", e->text);
    }
    for (size_t it = 0; (e = sw_map_next(actual, &it)) != NULL;) {
        if (sw_strmap_get(expected, e->name) == NULL)
            sim_fail("%s: %s is \"%s\", but should be absent", what, e->name, e->text);
    }
}

/* ---- applying changes ------------------------------------------------------------------------ */

static void table_clear(struct table *t)
{
    entries_clear(&t->entries);
    entries_clear(&t->copy);
    replica_free(t->replica);
    memset(t, 0, sizeof(*t));
}

/* Return: the entries to which the change applies. */
static struct sw_map *begin_change(struct table *t, bool complete, uint64_t base_version)
{
    if (complete) {
        entries_clear(&t->copy);
        t->copying = true;
    }
    if (t->copying)
        return &t->copy;
    if (base_version != t->version)
        sim_fail("tables: %s has version %" PRIu64 " of table %" PRIu64
                 " and gets a change for version %" PRIu64,
                 sim.current->host->name, t->version, t->key, base_version);
    return &t->entries;
}

static void end_change(struct table *t, bool more, uint64_t version)
{
    if (more)
        return;
    t->version = version;
    if (!t->copying)
        return;
    entries_clear(&t->entries);
    t->entries = t->copy;
    sw_map_init(&t->copy);
    t->copying = false;
}

static void record_network(struct table *t, const Swarm__V1__NetworkTableDiff *d)
{
    struct sw_map *entries = begin_change(t, d->complete, d->base_version);
    char name[NAME_BYTES];

    for (size_t i = 0; i < d->n_removed_endpoints; i++)
        erase(entries, d->removed_endpoints[i]);
    for (size_t i = 0; i < d->n_removed_services; i++)
        erase(entries, named(name, "service", d->removed_services[i]));
    for (size_t i = 0; i < d->n_removed_nodes; i++)
        erase(entries, named(name, "node", d->removed_nodes[i]));
    if (d->settings != NULL)
        entries_put_settings(entries, d->settings);
    for (size_t i = 0; i < d->n_endpoints; i++)
        entries_put_endpoint(entries, d->endpoints[i]);
    for (size_t i = 0; i < d->n_services; i++)
        entries_put_service(entries, d->services[i]);
    for (size_t i = 0; i < d->n_nodes; i++)
        entries_put_node(entries, d->nodes[i]);
    end_change(t, d->more, d->version);
}

static void record_keys(struct table *t, const Swarm__V1__DataPlaneKeysDiff *d)
{
    struct sw_map *entries = begin_change(t, d->complete, d->base_version);
    char name[NAME_BYTES];

    for (size_t i = 0; i < d->n_removed_peers; i++)
        erase(entries, named(name, "peer", d->removed_peers[i]));
    if (d->settings != NULL)
        entries_put_epochs(entries, d->settings);
    for (size_t i = 0; i < d->n_peers; i++)
        entries_put_peer(entries, d->peers[i]);
    end_change(t, d->more, d->version);
}

/* Return: the next change of the replica, to be released with pb_free(); NULL if there is none. */
static void *read_change(struct table *t, const ProtobufCMessageDescriptor *type)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    void *change = NULL;
    struct sw_err err;

    if (replica_has_unread(t->replica, REPLICA_NETD) &&
        (replica_read(t->replica, REPLICA_NETD, READ_ENTRIES, &bytes) < 0 ||
         pb_unpack(type, bytes.data, bytes.len, &change, &err) < 0))
        sim_fail("tables: the replica of table %" PRIu64 " cannot be read", t->key);
    return change;
}

void tables_apply_network(struct tables *all, const Swarm__V1__NetworkTableDiff *diff)
{
    struct table *t = sw_map_get(&all->networks, diff->key);
    Swarm__V1__NetworkTableDiff *change;
    struct sw_err err;

    if (t == NULL) {
        t = sim_alloc(sizeof(*t));
        t->key = diff->key;
        t->replica = replica_new_table(diff->key);
        if (sw_map_put(&all->networks, diff->key, t) < 0)
            abort();
    }
    if (replica_apply_table(t->replica, diff, &err) < 0)
        sim_fail("tables: %s refuses a change of network %" PRIu64 ": %s", sim.current->host->name,
                 diff->key, err.msg);
    while ((change = read_change(t, &swarm__v1__network_table_diff__descriptor)) != NULL) {
        record_network(t, change);
        pb_free(change);
    }
}

void tables_apply_keys(struct tables *all, const Swarm__V1__DataPlaneKeysDiff *diff)
{
    struct table *t = &all->keys;
    Swarm__V1__DataPlaneKeysDiff *change;
    struct sw_err err;

    if (t->replica == NULL)
        t->replica = replica_new_keys();
    if (replica_apply_keys(t->replica, diff, &err) < 0)
        sim_fail("tables: %s refuses a change of the keys: %s", sim.current->host->name, err.msg);
    while ((change = read_change(t, &swarm__v1__data_plane_keys_diff__descriptor)) != NULL) {
        record_keys(t, change);
        pb_free(change);
    }
}

void tables_apply_node_list(struct tables *all, const Swarm__V1__TableUpdate *u)
{
    struct sw_map *entries = begin_change(&all->node_list, u->complete, u->base_version);
    char name[NAME_BYTES];

    for (size_t i = 0; i < u->n_unlisted; i++)
        erase(entries, named(name, "id", hash_of(u->unlisted[i])));
    for (size_t i = 0; i < u->n_listed; i++)
        entries_put_listed(entries, u->listed[i]);
    end_change(&all->node_list, u->more, u->version);
}

void tables_remove_network(struct tables *all, uint64_t key)
{
    struct table *t = sw_map_del(&all->networks, key);

    if (t != NULL)
        table_clear(t);
    free(t);
}

void tables_retain_networks(struct tables *all, const uint64_t *keys, size_t n)
{
    const struct table *t;

    for (size_t it = 0; (t = sw_map_next(&all->networks, &it)) != NULL;) {
        size_t i = 0;

        while (i < n && keys[i] != t->key)
            i++;
        if (i == n)
            tables_remove_network(all, t->key);
    }
}

void tables_clear(struct tables *all)
{
    tables_retain_networks(all, NULL, 0);
    table_clear(&all->keys);
    table_clear(&all->node_list);
}

bool tables_task_is_serving(const struct tables *t, uint64_t task)
{
    const struct table *table;
    char prefix[32];

    (void)snprintf(prefix, sizeof(prefix), "task=%" PRIu64 " ", task);
    for (size_t i = 0; (table = sw_map_next(&t->networks, &i)) != NULL;) {
        const struct entry *e;

        for (size_t k = 0; (e = sw_map_next(&table->entries, &k)) != NULL;) {
            if (strstr(e->text, prefix) == e->text && strstr(e->text, "serving=1") != NULL)
                return true;
        }
    }
    return false;
}

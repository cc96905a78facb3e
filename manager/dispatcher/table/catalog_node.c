/* SPDX-License-Identifier: Apache-2.0
 * catalog_node.c - the records of a node: its entry in the node list, its membership of networks,
 * and the endpoints of its standalone containers. */
#include <string.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/table/catalog_priv.h"
#include "manager/dispatcher/tables.h"
#include "manager/trust/ca/cert_status.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

#define MEMBER_WORK     6 /* units for one record with keys */
#define STANDALONE_WORK 8
/* Keeps the records of standalone containers apart from those of objects. */
#define STANDALONE_BIT (UINT64_C(1) << 63)

/* The attachment of a standalone container, as the catalog last saw it. */
struct standalone {
    uint64_t network;
    uint64_t record; /* its key in the network's feed */
    bool owned;      /* the record exists, and it is this node's */
    bool seen;       /* during a refresh */
    char id[];
};

/* ---- membership ------------------------------------------------------------------------------ */

static void remove_member(struct catalog *c, struct feed *f, uint64_t node)
{
    Swarm__V1__TableUpdate u = SWARM__V1__TABLE_UPDATE__INIT;

    u.n_removed_nodes = 1;
    u.removed_nodes = &node;
    catalog_remove(c, f, node, &u);
}

void catalog_put_member(struct catalog *c, struct feed *f, const struct catalog_network *network,
                        uint64_t node)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkNode *entry = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__DataPeer *peer = NULL;
    Swarm__V1__TableUpdate u = SWARM__V1__TABLE_UPDATE__INIT;
    const struct view_node *n = view_node(c->o.view, node);

    if (n == NULL || n->n->description == NULL) {
        remove_member(c, f, node);
        return;
    }
    entry = tables_node(n, network->key);
    if (tables_node_has_keys(n->n))
        peer = tables_peer(n);
    u.n_nodes = 1;
    u.nodes = &entry;
    u.n_peers = peer != NULL;
    u.peers = &peer;
    catalog_put(c, f, node, &u);
}

bool catalog_needs_all_members(const struct catalog_user *node, const struct catalog_use *use)
{
    return use->endpoints > 0 || node->is_manager;
}

void catalog_node_refresh_use(struct catalog *c, struct catalog_user *node, struct catalog_use *use)
{
    struct catalog_network *n = use->network;

    if (n->ingress && catalog_needs_all_members(node, use))
        catalog_put_member(c, &n->backends, n, node->key);
    else
        remove_member(c, &n->backends, node->key);
    if (use->endpoints > 0 || (n->ingress && view_node(c->o.view, node->key) != NULL)) {
        catalog_put_member(c, &n->members, n, node->key);
        return;
    }
    remove_member(c, &n->members, node->key);
    catalog_use_drop(c, node, use);
}

/* ---- standalone containers ------------------------------------------------------------------- */

static struct standalone *standalone_get(struct catalog *c, struct catalog_user *node,
                                         const Swarm__V1__StandaloneEndpointAddr *a)
{
    size_t len = strlen(a->container_id);
    uint64_t record = sw_hash_bytes(a->container_id, len) | STANDALONE_BIT;
    uint64_t key = record ^ sw_hash_u64(a->network);
    struct standalone *s = sw_map_get(&node->standalone, key);
    struct catalog_use *use;

    if (s != NULL)
        return s->network == a->network && strcmp(s->id, a->container_id) == 0 ? s : NULL;
    use = catalog_use_get(c, node, a->network);
    s = sw_calloc(1, sizeof(*s) + len + 1);
    sw_map_set(&node->standalone, key, s);
    s->network = a->network;
    s->record = record;
    memcpy(s->id, a->container_id, len);
    use->endpoints++;
    return s;
}

static void remove_standalone(struct catalog *c, struct standalone *s)
{
    if (s->owned)
        catalog_remove_endpoint(c, sw_map_get(&c->networks, s->network), s->record, s->id);
    s->owned = false;
}

/* Nodes identify an endpoint by this id, and a worker chooses it. It must not replace the endpoint
 * of a task or of another node's container. */
static bool may_use_id(const struct standalone *s, const struct catalog_network *network)
{
    return s->owned || (strlen(s->id) != SW_ID_CHARS && !feed_has(&network->entries, s->record));
}

static void put_standalone(struct catalog *c, struct standalone *s, const struct view_node *n,
                           const Swarm__V1__StandaloneEndpointAddr *a)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkEndpoint *entry = tables_standalone_endpoint(n, a);
    Swarm__V1__TableUpdate u = SWARM__V1__TABLE_UPDATE__INIT;
    struct catalog_network *network = sw_map_get(&c->networks, s->network);

    if (entry == NULL || !may_use_id(s, network)) {
        remove_standalone(c, s);
        return;
    }
    u.n_endpoints = 1;
    u.endpoints = &entry;
    catalog_put(c, &network->entries, s->record, &u);
    s->owned = true;
}

static void refresh_standalone(struct catalog *c, struct catalog_user *node,
                               const struct view_node *n)
{
    struct standalone *s;

    for (size_t i = 0; n != NULL && i < n->n->n_standalone_endpoints; i++) {
        const Swarm__V1__StandaloneEndpointAddr *a = n->n->standalone_endpoints[i];

        s = a->network != 0 ? standalone_get(c, node, a) : NULL;
        if (s == NULL)
            continue;
        s->seen = true;
        put_standalone(c, s, n, a);
    }
    for (size_t it = 0; (s = sw_map_next(&node->standalone, &it)) != NULL;) {
        if (s->seen) {
            s->seen = false;
            continue;
        }
        remove_standalone(c, s);
        for (size_t i = 0; i < node->n_uses; i++)
            node->uses[i].endpoints -= node->uses[i].network->key == s->network;
        (void)sw_map_del(&node->standalone, s->record ^ sw_hash_u64(s->network));
        sw_free(s);
    }
}

/* ---- the node list --------------------------------------------------------------------------- */

static void unlist(struct catalog *c, struct feed *f, const Swarm__V1__Node *n)
{
    Swarm__V1__TableUpdate u = SWARM__V1__TABLE_UPDATE__INIT;

    u.n_unlisted = 1;
    u.unlisted = &n->meta->id;
    catalog_remove(c, f, n->meta->key, &u);
}

static void list(struct catalog *c, const Swarm__V1__Node *n)
{
    Swarm__V1__NodeListEntry entry = cert_status_entry(n);
    Swarm__V1__NodeListEntry *entries = &entry;
    Swarm__V1__TableUpdate u = SWARM__V1__TABLE_UPDATE__INIT;

    u.n_listed = 1;
    u.listed = &entries;
    catalog_put(c, &c->nodes, n->meta->key, &u);
    if (n->role == SWARM__V1__NODE_ROLE__MANAGER || n->manager != NULL || entry.min_serial != 0)
        catalog_put(c, &c->managers, n->meta->key, &u);
    else
        unlist(c, &c->managers, n);
}

/* ---- a whole node ---------------------------------------------------------------------------- */

size_t catalog_node_refresh(struct catalog *c, uint64_t node)
{
    const struct view_node *n = view_node(c->o.view, node);
    struct catalog_user *user = catalog_user_get(c, node);
    size_t work;

    user->is_manager = n != NULL && n->n->role == SWARM__V1__NODE_ROLE__MANAGER;
    if (n != NULL)
        list(c, n->n);
    refresh_standalone(c, user, n);
    sw_list_each(l, &c->ingress)
    {
        (void)catalog_use_get(c, user, sw_list_entry(l, struct catalog_network, ingress_link)->key);
    }
    work = (1 + user->n_uses) * MEMBER_WORK + user->standalone.len * STANDALONE_WORK;
    for (size_t i = user->n_uses; i-- > 0;)
        catalog_node_refresh_use(c, user, &user->uses[i]);
    catalog_user_release(c, user);
    c->o.on_node(c->o.arg, node);
    return work;
}

/* An endpoint is out of service while its node is down or about to reboot, and its hostname may
 * contain the node's. */
static bool changes_endpoints(const Swarm__V1__Node *before, const Swarm__V1__Node *after)
{
    const Swarm__V1__NodeDescription *a = before->description;
    const Swarm__V1__NodeDescription *b = after->description;

    if (node_is_down(before) != node_is_down(after) ||
        node_reboot_is_stopping(before) != node_reboot_is_stopping(after))
        return true;
    if (a == NULL || b == NULL)
        return a != b;
    return strcmp(a->hostname, b->hostname) != 0 || strcmp(a->arch, b->arch) != 0;
}

void catalog_node_on_change(struct catalog *c, const struct view_change *change)
{
    (void)catalog_node_refresh(c, change->key);
    if (change->after == NULL) {
        unlist(c, &c->nodes, change->before);
        unlist(c, &c->managers, change->before);
    } else if (change->before != NULL && changes_endpoints(change->before, change->after)) {
        catalog_queue_tasks(c, change->key, false);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/trust/ca/bootstrap.h"

#include <errno.h>

#include "common/base/time.h"
#include "common/crypto/token.h"
#include "common/rules/node/release.h"
#include "manager/leader/epoch.h"
#include "manager/leader/proposer.h"
#include "manager/trust/ca/cert_status.h"
#include "proto/pb.h"

static Swarm__V1__Meta *meta_with_id(const struct sw_id *id)
{
    Swarm__V1__Meta *m = pb_new(&swarm__v1__meta__descriptor);

    pb_set_bytes(&m->id, id->b, sizeof(id->b));
    return m;
}

static void fill_root(Swarm__V1__RootCa *ca, const Swarm__V1__Bootstrap *b)
{
    uint8_t secret[SW_TOKEN_SECRET_BYTES];

    pb_set_bytes(&ca->root_record, b->root_record.data, b->root_record.len);
    pb_set_bytes(&ca->root_key, b->root_key.data, b->root_key.len);
    sw_token_secret_make(secret);
    pb_set_bytes(&ca->worker_token_secret, secret, sizeof(secret));
    sw_token_secret_make(secret);
    pb_set_bytes(&ca->manager_token_secret, secret, sizeof(secret));
    sw_wipe(secret, sizeof(secret));
}

/* What `docker swarm init` fills in: SwarmKit api/defaults. */
Swarm__V1__ClusterSpec *bootstrap_spec(void)
{
    Swarm__V1__ClusterSpec *s = pb_new(&swarm__v1__cluster_spec__descriptor);

    s->task_history_limit = 5;
    s->snapshot_interval = 10000;
    s->log_entries_for_slow_followers = 500;
    s->election_tick = 10;
    s->heartbeat_tick = 1;
    s->heartbeat_period_ns = 5 * SW_NS_PER_S;
    s->node_cert_expiry_ns = SW_CERT_EXPIRY_NS;
    s->annotations = pb_new(&swarm__v1__annotations__descriptor);
    pb_set_string(&s->annotations->name, "default");
    return s;
}

static void add_cluster(struct txn *x, const Swarm__V1__Bootstrap *b, const struct sw_id *id,
                        int64_t now_ns)
{
    Swarm__V1__Cluster *c = pb_new(&swarm__v1__cluster__descriptor);

    c->meta = meta_with_id(id);
    c->root_ca = pb_new(&swarm__v1__root_ca__descriptor);
    c->spec = b->spec != NULL ? pb_clone(b->spec) : bootstrap_spec();
    c->default_pool = b->default_pool != 0 ? b->default_pool : 0x0a000000;
    c->default_pool_requested = b->default_pool != 0;
    c->default_pool_len = b->default_pool_len != 0 ? b->default_pool_len : 8;
    c->subnet_len = b->subnet_len != 0 ? b->subnet_len : 24;
    c->data_path_port = b->data_path_port != 0 ? b->data_path_port : 4789;
    c->spec_base = 1;
    c->release = SW_RELEASE;
    for (size_t i = 0; i < b->n_more_pools; i++)
        pb_add(&c->n_more_pools, &c->more_pools, pb_clone(b->more_pools[i]));
    fill_root(c->root_ca, b);
    epoch_announce(c, now_ns, proposer_random());
    c->root_ca->force_rotate = c->spec->force_rotate;
    (void)txn_create(x, VIEW_CLUSTER, c);
}

static void add_ingress(struct txn *x)
{
    Swarm__V1__Network *n = pb_new(&swarm__v1__network__descriptor);

    n->spec = pb_new(&swarm__v1__network_spec__descriptor);
    n->spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    pb_set_string(&n->spec->annotations->name, "ingress");
    pb_set_string(&n->spec->driver, "overlay");
    n->spec->ingress = true;
    n->spec->encrypted = true;
    (void)txn_create(x, VIEW_NETWORK, n);
}

static void add_node(struct txn *x, const Swarm__V1__Bootstrap *b, const struct sw_identity *self,
                     uint64_t raft_id, const char *advertise_addr)
{
    Swarm__V1__Node *n = pb_new(&swarm__v1__node__descriptor);

    n->meta = meta_with_id(&self->cert.node_id);
    n->spec = pb_new(&swarm__v1__node_spec__descriptor);
    n->status = pb_new(&swarm__v1__node_status__descriptor);
    n->manager = pb_new(&swarm__v1__manager_status__descriptor);
    n->role = SWARM__V1__NODE_ROLE__MANAGER;
    if (b->description != NULL)
        n->description = pb_clone(b->description);
    n->certificate = cert_status_record(&self->cert);
    pb_set_string(&n->manager->addr, advertise_addr);
    n->spec->desired_role = SWARM__V1__NODE_ROLE__MANAGER;
    n->spec->availability = b->availability;
    n->manager->raft_id = raft_id;
    n->spec_base = 1;
    (void)txn_create(x, VIEW_NODE, n);
}

/* What was announced or queued concerns the former cluster. */
static void clear_alerts(Swarm__V1__Alerts *a)
{
    while (a->n_problems > 0)
        pb_free(a->problems[--a->n_problems]);
    while (a->n_outbox > 0)
        pb_free(a->outbox[--a->n_outbox]);
    for (size_t i = 0; i < a->n_webhooks; i++) {
        a->webhooks[i]->finished = a->sequence;
        a->webhooks[i]->attempts = 0;
        a->webhooks[i]->retry_ms = 0;
    }
}

static void clear_history(Swarm__V1__Cluster *c)
{
    while (c->n_epochs > 0)
        pb_free(c->epochs[--c->n_epochs]);
    while (c->n_removed_nodes > 0)
        pb_free(c->removed_nodes[--c->n_removed_nodes]);
    while (c->n_volume_moves > 0)
        pb_free(c->volume_moves[--c->n_volume_moves]);
    while (c->n_lost_managers > 0)
        sw_free(c->lost_managers[--c->n_lost_managers]);
    c->n_lost_machines = 0;
    c->restored_ns = c->restored_key = c->leases_known_since_ns = 0;
    if (c->alerts != NULL)
        clear_alerts(c->alerts);
}

void bootstrap_successor(struct txn *x, const Swarm__V1__Cluster *former,
                         const Swarm__V1__Bootstrap *b, const struct sw_identity *self,
                         const Swarm__V1__ManagerFile *manager)
{
    Swarm__V1__Cluster *c = pb_clone(former);

    clear_history(c);
    pb_free(c->meta);
    c->meta = meta_with_id(&self->cert.cluster_id);
    pb_free(c->root_ca);
    c->root_ca = pb_new(&swarm__v1__root_ca__descriptor);
    c->root_ca->force_rotate = c->spec->force_rotate;
    fill_root(c->root_ca, b);
    epoch_announce(c, sw_now_ns(), proposer_random());
    (void)txn_create(x, VIEW_CLUSTER, c);
    add_node(x, b, self, manager->raft_id, manager->advertise_addr);
}

int bootstrap_fill(struct txn *x, const Swarm__V1__Bootstrap *b, const struct sw_identity *self,
                   uint64_t raft_id, const char *advertise_addr, int64_t now_ns, struct sw_err *err)
{
    if (!self->has_cert || b->root_record.len == 0 || b->root_key.len == 0)
        return sw_err_set(err, SW_E_INVALID, "a new cluster needs a root and a certified node");
    add_cluster(x, b, &self->cert.cluster_id, now_ns);
    add_ingress(x);
    add_node(x, b, self, raft_id, advertise_addr);
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/leader/rotation.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/crypto/succession.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

static const ProtobufCBinaryData *issuing(const Swarm__V1__RootCa *ca)
{
    return ca->next_record.len > 0 ? &ca->next_record : &ca->root_record;
}

void rotation_issuer(const Swarm__V1__RootCa *ca, uint8_t digest[SW_SHA256_BYTES])
{
    sw_sha256(issuing(ca)->data, issuing(ca)->len, digest);
}

int rotation_issuer_key(const Swarm__V1__RootCa *ca, struct sw_root_key *out, struct sw_err *err)
{
    const ProtobufCBinaryData *key = ca->next_record.len > 0 ? &ca->next_key : &ca->root_key;

    return sw_root_key_load(out, issuing(ca)->data, issuing(ca)->len, key->data, key->len, err);
}

bool rotation_is_behind(const Swarm__V1__RootCa *ca, const Swarm__V1__NodeCertificate *c)
{
    uint8_t digest[SW_SHA256_BYTES];

    if (c == NULL)
        return false;
    rotation_issuer(ca, digest);
    return c->issuer_key.len != sizeof(digest) ||
           memcmp(c->issuer_key.data, digest, sizeof(digest)) != 0;
}

bool rotation_is_on(const Swarm__V1__Cluster *c)
{
    return c->root_ca != NULL && c->spec != NULL &&
           (c->root_ca->next_record.len > 0 || c->root_ca->force_rotate != c->spec->force_rotate);
}

static int begin(Swarm__V1__RootCa *ca, int64_t now_ns, const struct txn_random *rnd,
                 struct sw_err *err)
{
    struct {
        struct sw_root_key old;
        struct sw_root_key next;
        uint8_t seed[SW_KEY_BYTES];
    } k;
    struct sw_succession chain;
    int r = rotation_issuer_key(ca, &k.old, err);

    rnd->fill(rnd->arg, k.seed, sizeof(k.seed));
    if (r == 0)
        r = sw_root_key_from_seed(&k.next, k.seed, &k.old.root.cluster_id, now_ns, err);
    if (r == 0)
        r = sw_succession_set(&chain, ca->succession, err);
    if (r == 0)
        r = sw_succession_extend(&chain, &k.old, &k.next.root, err);
    if (r == 0) {
        pb_set_bytes(&ca->succession, chain.bytes, chain.len);
        pb_set_bytes(&ca->next_record, k.next.root.record, k.next.root.record_len);
        pb_set_bytes(&ca->next_key, k.next.key.secret, sizeof(k.next.key.secret));
    }
    sw_wipe(&k, sizeof(k));
    return r;
}

static void move(ProtobufCBinaryData *to, ProtobufCBinaryData *from)
{
    sw_wipe(to->data, to->len);
    sw_free(to->data);
    *to = *from;
    *from = (ProtobufCBinaryData){ 0 };
}

/* Also replaces the join tokens, because anybody who had the old root's key had them too. */
static void finish(Swarm__V1__RootCa *ca, const struct txn_random *rnd)
{
    move(&ca->root_record, &ca->next_record);
    move(&ca->root_key, &ca->next_key);
    rnd->fill(rnd->arg, ca->worker_token_secret.data, ca->worker_token_secret.len);
    rnd->fill(rnd->arg, ca->manager_token_secret.data, ca->manager_token_secret.len);
}

struct batch {
    unsigned nodes; /* nodes that are up and have been asked to renew */
    bool manager;   /* one of them is a manager */
};

static void batch_add(struct batch *b, const Swarm__V1__Node *n)
{
    b->nodes++;
    b->manager |= n->manager != NULL;
}

/* Asks the next batch of nodes to renew. Return: true if the rotation must still wait for a
 * node. */
static bool request_renewals(const struct view *v, const Swarm__V1__RootCa *ca, struct txn *x)
{
    struct batch b = { 0 };
    bool waits = false;

    view_each_node(node, v)
    {
        const Swarm__V1__Node *n = node->n;

        if (!rotation_is_behind(ca, n->certificate))
            continue;
        waits |= node_is_ready(n) || n->manager != NULL;
        if (node_is_ready(n) && n->certificate->rotate)
            batch_add(&b, n);
    }
    view_each_node(n, v)
    {
        Swarm__V1__Node *copy;

        if (b.nodes >= ROTATION_BATCH || !node_is_ready(n->n) ||
            (b.manager && n->n->manager != NULL) || !rotation_is_behind(ca, n->n->certificate) ||
            n->n->certificate->rotate)
            continue;
        copy = txn_edit_node(x, n);
        copy->certificate->rotate = true;
        txn_mark(x);
        batch_add(&b, n->n);
    }
    return waits;
}

int rotation_step(const struct view *v, int64_t now_ns, const struct txn_random *rnd, struct txn *x,
                  struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RootCa *ca = NULL;
    const Swarm__V1__Cluster *c = view_cluster(v);
    Swarm__V1__Cluster *copy;

    if (c == NULL || !rotation_is_on(c) ||
        (c->root_ca->next_record.len > 0 && request_renewals(v, c->root_ca, x)))
        return 0;
    ca = pb_clone(c->root_ca);
    if (ca->next_record.len > 0)
        finish(ca, rnd);
    else if (begin(ca, now_ns, rnd, err) == 0)
        ca->force_rotate = c->spec->force_rotate;
    else
        return err->code;
    copy = txn_edit(x, view_object(v, c->meta->key));
    pb_free(copy->root_ca);
    copy->root_ca = sw_steal(ca);
    return 0;
}

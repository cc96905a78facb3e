/* SPDX-License-Identifier: Apache-2.0 */
#include "common/crypto/succession.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/crypto/certpb.h"
#include "proto/pb.h"
#include "swarm/v1/identity.pb-c.h"

#define NEXT_ROOT_DOMAIN "swarm/v1 next root"

struct links {
    size_t n;
    struct link {
        struct sw_root root;
        /* made by the previous root; unused in the first link */
        uint8_t signature[SW_SIGNATURE_BYTES];
    } at[SW_SUCCESSION_ROOTS];
};

static bool decode(struct links *out, ProtobufCBinaryData chain)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Succession *s = NULL;
    struct sw_err err;

    out->n = 0;
    if (chain.len == 0)
        return true;
    if (chain.len > SW_SUCCESSION_MAX ||
        pb_unpack(&swarm__v1__succession__descriptor, chain.data, chain.len, &s, &err) < 0 ||
        s->n_roots > SW_SUCCESSION_ROOTS)
        return false;
    for (; out->n < s->n_roots; out->n++) {
        const Swarm__V1__SignedRoot *r = s->roots[out->n];
        struct link *l = &out->at[out->n];

        if (sw_root_decode(&l->root, r->record.data, r->record.len, &err) < 0 ||
            (out->n > 0 && !sw_certpb_take(l->signature, SW_SIGNATURE_BYTES, &r->signature)))
            return false;
    }
    return true;
}

static int encode(struct sw_succession *out, const struct links *l, struct sw_err *err)
{
    Swarm__V1__Succession s = SWARM__V1__SUCCESSION__INIT;
    Swarm__V1__SignedRoot roots[SW_SUCCESSION_ROOTS];
    Swarm__V1__SignedRoot *list[SW_SUCCESSION_ROOTS];

    for (size_t i = 0; i < l->n; i++) {
        swarm__v1__signed_root__init(&roots[i]);
        roots[i].record = sw_certpb_field(l->at[i].root.record, l->at[i].root.record_len);
        if (i > 0)
            roots[i].signature = sw_certpb_field(l->at[i].signature, SW_SIGNATURE_BYTES);
        list[i] = &roots[i];
    }
    s.n_roots = l->n;
    s.roots = list;
    if (protobuf_c_message_get_packed_size(&s.base) > sizeof(out->bytes))
        return sw_err_set(err, SW_E_CRYPTO, "the succession of roots is too long");
    out->len = sw_certpb_pack(&s, out->bytes, sizeof(out->bytes));
    return 0;
}

int sw_succession_set(struct sw_succession *out, ProtobufCBinaryData chain, struct sw_err *err)
{
    struct links l;

    if (!decode(&l, chain))
        return sw_err_set(err, SW_E_CRYPTO, "malformed succession of roots");
    return encode(out, &l, err);
}

ProtobufCBinaryData sw_succession_chain(const struct sw_succession *s)
{
    return sw_certpb_field(s->bytes, s->len);
}

int sw_succession_extend(struct sw_succession *s, const struct sw_root_key *last,
                         const struct sw_root *next, struct sw_err *err)
{
    struct link link = { .root = *next };
    struct links l;
    int r = sw_sign(&last->key, NEXT_ROOT_DOMAIN, next->record, next->record_len, link.signature);

    if (r < 0)
        return sw_err_set(err, r, "sign the next root");
    if (!decode(&l, sw_succession_chain(s)))
        return sw_err_set(err, SW_E_CRYPTO, "malformed succession of roots");
    if (l.n == 0)
        l.at[l.n++].root = last->root;
    if (l.n == SW_SUCCESSION_ROOTS)
        memmove(l.at, l.at + 1, --l.n * sizeof(l.at[0]));
    l.at[l.n++] = link;
    return encode(s, &l, err);
}

static bool has_digest(const struct sw_root *root, const uint8_t *digest)
{
    return memcmp(root->digest, digest, SW_SHA256_BYTES) == 0;
}

static const struct sw_root *find_root(const struct sw_root *roots, size_t n, const uint8_t *digest)
{
    for (size_t i = 0; i < n; i++) {
        if (has_digest(&roots[i], digest))
            return &roots[i];
    }
    return NULL;
}

static bool is_signed_by(const struct link *l, const struct sw_root *before)
{
    return sw_id_equal(&l->root.cluster_id, &before->cluster_id) &&
           sw_sign_verify(before->public_key, NEXT_ROOT_DOMAIN, l->root.record, l->root.record_len,
                          l->signature) == 0;
}

bool sw_succession_reach(ProtobufCBinaryData chain, const struct sw_root *trusted, size_t n,
                         const uint8_t digest[SW_SHA256_BYTES], struct sw_root *out)
{
    const struct sw_root *good = find_root(trusted, n, digest);
    struct links l;

    if (good != NULL) {
        *out = *good;
        return true;
    }
    if (!decode(&l, chain))
        return false;
    for (size_t i = 0; i < l.n; i++) {
        if (good != NULL && !is_signed_by(&l.at[i], good))
            return false;
        good = good != NULL ? &l.at[i].root : find_root(trusted, n, l.at[i].root.digest);
        if (good != NULL && has_digest(good, digest)) {
            *out = *good;
            return true;
        }
    }
    return false;
}

bool sw_succession_retired(ProtobufCBinaryData chain, const uint8_t current[SW_SHA256_BYTES],
                           const uint8_t digest[SW_SHA256_BYTES], struct sw_root *out)
{
    struct links l;

    if (memcmp(current, digest, SW_SHA256_BYTES) == 0 || !decode(&l, chain))
        return false;
    for (size_t i = 0; i < l.n && !has_digest(&l.at[i].root, current); i++) {
        if (has_digest(&l.at[i].root, digest)) {
            *out = l.at[i].root;
            return true;
        }
    }
    return false;
}

int sw_trust_follow(struct sw_trust *out, const struct sw_root *trusted, size_t n,
                    const struct sw_trust_offer *offer, struct sw_err *err)
{
    struct sw_trust t = { 0 };
    uint8_t digest[SW_SHA256_BYTES];

    if (sw_succession_set(&t.succession, offer->chain, err) < 0)
        return err->code;
    for (size_t i = 0; i < offer->n_roots && i < SW_ROOTS_MAX; i++) {
        if (offer->roots[i].len == 0)
            continue;
        sw_sha256(offer->roots[i].data, offer->roots[i].len, digest);
        if (sw_succession_reach(offer->chain, trusted, n, digest, &t.roots[t.n_roots]))
            t.n_roots++;
    }
    if (t.n_roots == 0)
        return sw_err_set(err, SW_E_CRYPTO,
                          "the manager offered no root CA that this node can trust");
    *out = t;
    return 0;
}

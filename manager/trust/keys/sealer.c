/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/trust/keys/sealer.h"

#include <errno.h>
#include <stdatomic.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/crypto/seal.h"
#include "common/crypto/secret.h"

#define PLACE_BYTES 8 /* of the place's digest, in front of the plaintext */

struct key {
    struct key *next;
    struct sw_seal_ring alone;
};

struct sealer {
    struct sw_id cluster;
    _Atomic(struct key *) keys; /* most recently added first */
    _Atomic(struct key *) sealing;
};

static void place_digest(const uint8_t *ad, size_t len, uint8_t out[PLACE_BYTES])
{
    uint8_t full[SW_SHA256_BYTES];

    sw_sha256(ad, len, full);
    memcpy(out, full, PLACE_BYTES);
}

/* Like open_sealed(), this only reads the sealer and may run on any thread. */
static int seal(void *arg, const uint8_t *ad, size_t ad_len, const uint8_t *in, size_t len,
                uint8_t *out, size_t *out_len, struct sw_err *err)
{
    const struct sealer *s = arg;
    uint8_t *plain = sw_try_malloc(len + PLACE_BYTES);

    if (plain == NULL)
        return sw_err_set(err, -ENOMEM, "seal %zu bytes", len);
    place_digest(ad, ad_len, plain);
    memcpy(plain + PLACE_BYTES, in, len);
    sw_seal(&atomic_load(&s->sealing)->alone, plain, len + PLACE_BYTES, out);
    *out_len = sw_seal_size(len + PLACE_BYTES);
    sw_wipe(plain, len + PLACE_BYTES);
    sw_free(plain);
    return 0;
}

/* Tries every key, because key ids are random and two keys may share one. */
static int unseal(const struct sealer *s, const uint8_t *in, size_t len, uint8_t *out,
                  size_t *out_len, struct sw_err *err)
{
    const struct key *k = atomic_load(&s->keys);
    int r = sw_unseal(&k->alone, in, len, out, out_len, err);
    struct sw_err other;

    while (r < 0 && (k = k->next) != NULL) {
        r = sw_unseal(&k->alone, in, len, out, out_len, &other);
        if (r == SW_E_CORRUPT)
            *err = other;
    }
    return r;
}

static int open_sealed(void *arg, const uint8_t *ad, size_t ad_len, const uint8_t *in, size_t len,
                       uint8_t *out, size_t *out_len, struct sw_err *err)
{
    const struct sealer *s = arg;
    uint8_t place[PLACE_BYTES];
    uint8_t *plain = sw_try_malloc(len);
    size_t n = 0;
    int r;

    if (plain == NULL)
        return sw_err_set(err, -ENOMEM, "open %zu sealed bytes", len);
    r = unseal(s, in, len, plain, &n, err);
    if (r == 0) {
        place_digest(ad, ad_len, place);
        if (n < PLACE_BYTES || !sw_secret_equal(place, plain, PLACE_BYTES)) {
            r = sw_err_set(err, SW_E_CRYPTO, "sealed bytes belong elsewhere in the log");
        } else {
            memcpy(out, plain + PLACE_BYTES, n - PLACE_BYTES);
            *out_len = n - PLACE_BYTES;
        }
    }
    sw_wipe(plain, len);
    sw_free(plain);
    return r < 0 ? sw_err_set(err, SW_E_CRYPTO, "%.200s", err->msg) : 0;
}

struct sealer *sealer_new(const struct sw_id *cluster)
{
    struct sealer *s = sw_calloc(1, sizeof(*s));

    s->cluster = *cluster;
    return s;
}

void sealer_free(struct sealer *s)
{
    if (s == NULL)
        return;
    for (struct key *k = atomic_load(&s->keys), *next; k != NULL; k = next) {
        next = k->next;
        sw_secret_free(k);
    }
    sw_free(s);
}

static struct key *find_or_add(struct sealer *s, const Swarm__V1__SealKey *from)
{
    struct sw_seal_key key = { .id = from->id };
    struct key *k;

    for (k = atomic_load(&s->keys); k != NULL; k = k->next) {
        if (k->alone.keys[0].id == from->id &&
            sw_secret_equal(k->alone.keys[0].key, from->key.data, SW_KEY_BYTES))
            return k;
    }
    k = sw_secret_alloc(sizeof(*k));
    if (k == NULL)
        return NULL;
    memcpy(key.key, from->key.data, SW_KEY_BYTES);
    sw_seal_ring_init(&k->alone, &s->cluster);
    sw_seal_ring_add(&k->alone, &key);
    sw_wipe(&key, sizeof(key));
    k->next = atomic_load(&s->keys);
    atomic_store(&s->keys, k);
    return k;
}

int sealer_learn(struct sealer *s, const Swarm__V1__Keyring *ring, struct sw_err *err)
{
    struct key *k = NULL;

    for (size_t i = 0; i < ring->n_keys; i++) {
        k = find_or_add(s, ring->keys[i]);
        if (k == NULL)
            return sw_err_set(err, -ENOMEM, "load the data keys");
    }
    atomic_store(&s->sealing, k);
    return 0;
}

struct consensus_seal sealer_hooks(struct sealer *s)
{
    return (struct consensus_seal){ s, SW_SEAL_OVERHEAD + PLACE_BYTES + 8, seal, open_sealed };
}

/* SPDX-License-Identifier: Apache-2.0
 * crypto.c - caches the results of public-key operations.
 *
 * All nodes are in one process, so each certificate is verified many times, and both ends of a
 * handshake compute the same shared secrets. Every result is the one that libsodium returns. */
#include <stdbool.h>
#include <string.h>

#include "common/base/map.h"
#include "tests/sim/system/wrap.h"

#define CACHE_ENTRIES 1024
#define KEY_BYTES     crypto_scalarmult_BYTES

struct cache_entry {
    bool used;
    unsigned char key[2 * KEY_BYTES];
    unsigned char value[KEY_BYTES];
};

static struct cache_entry public_keys[CACHE_ENTRIES];      /* by secret key */
static struct cache_entry shared_secrets[CACHE_ENTRIES];   /* by own and other public key */
static struct cache_entry valid_signatures[CACHE_ENTRIES]; /* the signer, by digest */

static const unsigned char *cache_get(const struct cache_entry *cache, const void *key, size_t len)
{
    const struct cache_entry *e = &cache[sw_hash_bytes(key, len) % CACHE_ENTRIES];

    return e->used && memcmp(e->key, key, len) == 0 ? e->value : NULL;
}

static void cache_put(struct cache_entry *cache, const void *key, size_t len, const void *value)
{
    struct cache_entry *e = &cache[sw_hash_bytes(key, len) % CACHE_ENTRIES];

    e->used = true;
    memcpy(e->key, key, len);
    memcpy(e->value, value, KEY_BYTES);
}

int __wrap_crypto_scalarmult_base(unsigned char *out, const unsigned char *secret)
{
    int r = __real_crypto_scalarmult_base(out, secret);

    if (r == 0)
        cache_put(public_keys, secret, KEY_BYTES, out);
    return r;
}

int __wrap_crypto_scalarmult(unsigned char *out, const unsigned char *secret,
                             const unsigned char *other)
{
    const unsigned char *own = cache_get(public_keys, secret, KEY_BYTES);
    const unsigned char *cached;
    unsigned char pair[2][KEY_BYTES];
    bool swapped;
    int r;

    if (own == NULL)
        return __real_crypto_scalarmult(out, secret, other);
    swapped = memcmp(own, other, KEY_BYTES) > 0; /* so that both ends use the same entry */
    memcpy(pair[swapped], own, KEY_BYTES);
    memcpy(pair[!swapped], other, KEY_BYTES);
    cached = cache_get(shared_secrets, pair, sizeof(pair));
    if (cached != NULL) {
        memcpy(out, cached, KEY_BYTES);
        return 0;
    }
    r = __real_crypto_scalarmult(out, secret, other);
    if (r == 0)
        cache_put(shared_secrets, pair, sizeof(pair), out);
    return r;
}

int __wrap_crypto_sign_verify_detached(const unsigned char *signature, const unsigned char *message,
                                       unsigned long long len, const unsigned char *signer)
{
    unsigned char digest[crypto_generichash_BYTES];
    const unsigned char *cached;
    int r;

    (void)crypto_generichash(digest, sizeof(digest), message, len, signature, crypto_sign_BYTES);
    cached = cache_get(valid_signatures, digest, sizeof(digest));
    if (cached != NULL && memcmp(cached, signer, crypto_sign_PUBLICKEYBYTES) == 0)
        return 0;
    r = __real_crypto_sign_verify_detached(signature, message, len, signer);
    if (r == 0)
        cache_put(valid_signatures, digest, sizeof(digest), signer);
    return r;
}

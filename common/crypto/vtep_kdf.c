/* SPDX-License-Identifier: Apache-2.0 */
#include "common/crypto/vtep_kdf.h"

#include <assert.h>
#include <string.h>

#include <sodium.h>

#include "common/crypto/secret.h"

static void hash_init(crypto_generichash_state *h, const uint8_t key[SW_KEY_BYTES], size_t out_len)
{
    int r = crypto_generichash_init(h, key, SW_KEY_BYTES, out_len);

    assert(r == 0);
}

static void hash_add_le(crypto_generichash_state *h, uint64_t v, size_t n)
{
    uint8_t b[8];

    for (size_t i = 0; i < n; i++)
        b[i] = (uint8_t)(v >> (8 * i));
    crypto_generichash_update(h, b, n);
}

static void hash_final(crypto_generichash_state *h, uint8_t *out, size_t n)
{
    (void)crypto_generichash_final(h, out, n);
    sw_wipe(h, sizeof(*h));
}

int sw_vtep_root(const struct sw_dh_key *own, const uint8_t peer_key[SW_KEY_BYTES],
                 const uint8_t epoch_secret[SW_KEY_BYTES], uint8_t root[SW_KEY_BYTES],
                 struct sw_err *err)
{
    static const uint8_t label[] = "swarm-vtep-root";
    uint8_t shared[SW_KEY_BYTES];
    crypto_generichash_state h;

    if (sw_dh(own, peer_key, shared) < 0)
        return sw_err_set(err, SW_E_CRYPTO, "start key of small order");
    hash_init(&h, epoch_secret, SW_KEY_BYTES);
    crypto_generichash_update(&h, label, sizeof(label));
    crypto_generichash_update(&h, shared, sizeof(shared));
    hash_final(&h, root, SW_KEY_BYTES);
    sw_wipe(shared, sizeof(shared));
    return 0;
}

void sw_vtep_derive(const uint8_t root[SW_KEY_BYTES], const struct sw_vtep_path *path,
                    struct sw_vtep_secret *out)
{
    static const uint8_t label[] = "swarm-vtep-1";
    uint8_t okm[64];
    crypto_generichash_state h;

    hash_init(&h, root, sizeof(okm));
    crypto_generichash_update(&h, label, sizeof(label));
    crypto_generichash_update(&h, path->src.b, SW_ID_BYTES);
    crypto_generichash_update(&h, path->dst.b, SW_ID_BYTES);
    crypto_generichash_update(&h, path->src_key, SW_KEY_BYTES);
    crypto_generichash_update(&h, path->dst_key, SW_KEY_BYTES);
    hash_add_le(&h, path->epoch, 8);
    hash_add_le(&h, path->worker, 4);
    hash_add_le(&h, path->suite, 4);
    hash_final(&h, okm, sizeof(okm));

    memcpy(out->key, okm, 32);
    memcpy(out->salt, okm + 32, 4);
    out->index = (uint32_t)okm[36] | (uint32_t)okm[37] << 8 | (uint32_t)okm[38] << 16 |
                 (uint32_t)okm[39] << 24;
    sw_wipe(okm, sizeof(okm));
}

void sw_vtep_subkey(const uint8_t key[SW_KEY_BYTES], uint64_t period, uint8_t out[SW_KEY_BYTES])
{
    static const uint8_t label[] = "swarm-vtep-sub";
    crypto_generichash_state h;

    hash_init(&h, key, SW_KEY_BYTES);
    crypto_generichash_update(&h, label, sizeof(label));
    hash_add_le(&h, period, 8);
    hash_final(&h, out, SW_KEY_BYTES);
}

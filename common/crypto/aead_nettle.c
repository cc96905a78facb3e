/* SPDX-License-Identifier: Apache-2.0 */
#include "common/crypto/aead_nettle.h"

#ifdef __aarch64__

#include <assert.h>
#include <sys/auxv.h>

#include <nettle/aes.h>
#include <nettle/gcm.h>
#include <nettle/memops.h>

struct expanded_key {
    struct gcm_key hash;
    struct aes256_ctx cipher;
};
static_assert(sizeof(struct expanded_key) <= SW_AEAD_STATE_BYTES, "Nettle's expanded key");

static void encrypt_blocks(const void *cipher, size_t n, uint8_t *out, const uint8_t *in)
{
    aes256_encrypt(cipher, n, out, in);
}

static void expand_key(struct sw_aead_state *st, const uint8_t key[SW_AEAD_KEY_BYTES])
{
    struct expanded_key *k = (void *)st->bytes;

    aes256_set_encrypt_key(&k->cipher, key);
    gcm_set_key(&k->hash, &k->cipher, encrypt_blocks);
}

static void seal_packet(const struct sw_aead_state *st, const uint8_t *nonce, const uint8_t *aad,
                        size_t aad_len, const uint8_t *in, size_t n, uint8_t *out)
{
    const struct expanded_key *k = (const void *)st->bytes;
    struct gcm_ctx ctx;

    gcm_set_iv(&ctx, &k->hash, SW_AEAD_NONCE_BYTES, nonce);
    gcm_update(&ctx, &k->hash, aad_len, aad);
    gcm_encrypt(&ctx, &k->hash, &k->cipher, encrypt_blocks, n, out, in);
    gcm_digest(&ctx, &k->hash, &k->cipher, encrypt_blocks, SW_AEAD_TAG_BYTES, out + n);
}

static bool open_packet(const struct sw_aead_state *st, const uint8_t *nonce, const uint8_t *aad,
                        size_t aad_len, const uint8_t *in, size_t n, uint8_t *out)
{
    const struct expanded_key *k = (const void *)st->bytes;
    uint8_t tag[SW_AEAD_TAG_BYTES];
    struct gcm_ctx ctx;

    n -= SW_AEAD_TAG_BYTES;
    gcm_set_iv(&ctx, &k->hash, SW_AEAD_NONCE_BYTES, nonce);
    gcm_update(&ctx, &k->hash, aad_len, aad);
    gcm_decrypt(&ctx, &k->hash, &k->cipher, encrypt_blocks, n, out, in);
    gcm_digest(&ctx, &k->hash, &k->cipher, encrypt_blocks, sizeof(tag), tag);
    return memeql_sec(tag, in + n, sizeof(tag)) != 0;
}

static const struct sw_aead provider = {
    .name = "aes-256-gcm nettle armv8",
    .suite = SW_AEAD_AES256_GCM,
    .expand = expand_key,
    .seal = seal_packet,
    .open = open_packet,
};

/* Without these instructions, as on a Raspberry Pi 4, Nettle uses table look-ups. They are slower
 * than ChaCha20 and open to timing attacks. */
const struct sw_aead *aead_nettle_gcm(void)
{
    const unsigned long needed = HWCAP_AES | HWCAP_PMULL;

    return (getauxval(AT_HWCAP) & needed) == needed ? &provider : NULL;
}

#else

const struct sw_aead *aead_nettle_gcm(void)
{
    return NULL;
}

#endif

/* SPDX-License-Identifier: Apache-2.0 */
#include "common/crypto/aead_ipsecmb.h"

#ifdef SWARM_HAVE_IPSEC_MB

#include <assert.h>

#include <intel-ipsec-mb.h>

static_assert(sizeof(struct gcm_key_data) <= SW_AEAD_STATE_BYTES, "ipsec-mb's expanded key");
static_assert(_Alignof(struct gcm_key_data) <= SW_AEAD_STATE_ALIGN, "ipsec-mb's alignment");

/* The library exports these, but its header declares only their siblings. */
typeof(aes_gcm_precomp_256_sse) aes_gcm_precomp_256_vaes_avx512;
typeof(aes_gcm_enc_256_sse) aes_gcm_enc_256_vaes_avx512, aes_gcm_dec_256_vaes_avx512;
#if IMB_VERSION_NUM >= IMB_VERSION(1, 5, 0)
#define HAVE_VAES_AVX2
typeof(aes_gcm_precomp_256_sse) aes_gcm_precomp_256_vaes_avx2;
typeof(aes_gcm_enc_256_sse) aes_gcm_enc_256_vaes_avx2, aes_gcm_dec_256_vaes_avx2;
#endif

/* The functions are named here, because the library's own choice among them (IMB_MGR) would link all of its
 * algorithms, which are 12 MB of code, into each daemon. */
static struct variant {
    const char *name;
    void (*expand_key)(const void *key, void *round_keys);
    aes_gcm_precomp_t expand_hash_key;
    aes_gcm_enc_dec_t enc, dec;
} mb;

static const struct gcm_key_data *key_of(const struct sw_aead_state *st)
{
    return (const struct gcm_key_data *)(const void *)st->bytes;
}

static void mb_expand(struct sw_aead_state *st, const uint8_t key[SW_AEAD_KEY_BYTES])
{
    struct gcm_key_data *data = (struct gcm_key_data *)(void *)st->bytes;

    mb.expand_key(key, data->expanded_keys);
    mb.expand_hash_key(data);
}

static void mb_seal(const struct sw_aead_state *st, const uint8_t *nonce, const uint8_t *aad,
                    size_t aad_len, const uint8_t *in, size_t n, uint8_t *out)
{
    struct gcm_context_data ctx;

    mb.enc(key_of(st), &ctx, out, in, n, nonce, aad, aad_len, out + n, SW_AEAD_TAG_BYTES);
}

/* As sw_secret_equal() does, without a branch on the bytes, but a word at a time. */
static bool same_tag(const uint8_t a[SW_AEAD_TAG_BYTES], const uint8_t b[SW_AEAD_TAG_BYTES])
{
    uint64_t x[2], y[2];

    __builtin_memcpy(x, a, sizeof(x));
    __builtin_memcpy(y, b, sizeof(y));
    return ((x[0] ^ y[0]) | (x[1] ^ y[1])) == 0;
}

static bool mb_open(const struct sw_aead_state *st, const uint8_t *nonce, const uint8_t *aad,
                    size_t aad_len, const uint8_t *in, size_t n, uint8_t *out)
{
    struct gcm_context_data ctx;
    uint8_t want[SW_AEAD_TAG_BYTES];
    uint8_t got[SW_AEAD_TAG_BYTES];

    n -= SW_AEAD_TAG_BYTES;
    __builtin_memcpy(got, in + n, sizeof(got)); /* before @out may overwrite it */
    mb.dec(key_of(st), &ctx, out, in, n, nonce, aad, aad_len, want, SW_AEAD_TAG_BYTES);
    return same_tag(want, got);
}

static struct sw_aead provider = {
    .suite = SW_AEAD_AES256_GCM,
    .expand = mb_expand,
    .seal = mb_seal,
    .open = mb_open,
};

#define HAS(feature) (__builtin_cpu_supports(feature) != 0)

/* The conditions are those of the library's IMB_CPUFLAGS_ macros. */
static struct variant best_variant(void)
{
    const bool sse = HAS("sse4.2") && HAS("aes") && HAS("pclmul");
    const bool avx2 = sse && HAS("avx2") && HAS("bmi2");
    const bool avx512 = avx2 && HAS("avx512f") && HAS("avx512dq") && HAS("avx512cd") &&
                        HAS("avx512bw") && HAS("avx512vl");
    const bool vaes = avx2 && HAS("vaes") && HAS("vpclmulqdq") && HAS("gfni");

    if (avx512 && vaes && HAS("avx512ifma"))
        return (struct variant){ "aes-256-gcm ipsec-mb avx512 vaes", aes_keyexp_256_enc_avx2,
                                 aes_gcm_precomp_256_vaes_avx512, aes_gcm_enc_256_vaes_avx512,
                                 aes_gcm_dec_256_vaes_avx512 };
#ifdef HAVE_VAES_AVX2
    if (vaes)
        return (struct variant){ "aes-256-gcm ipsec-mb avx2 vaes", aes_keyexp_256_enc_avx2,
                                 aes_gcm_precomp_256_vaes_avx2, aes_gcm_enc_256_vaes_avx2,
                                 aes_gcm_dec_256_vaes_avx2 };
#endif
    if (avx2)
        return (struct variant){ "aes-256-gcm ipsec-mb avx2", aes_keyexp_256_enc_avx2,
                                 aes_gcm_precomp_256_avx_gen4, aes_gcm_enc_256_avx_gen4,
                                 aes_gcm_dec_256_avx_gen4 };
    if (sse)
        return (struct variant){ "aes-256-gcm ipsec-mb sse", aes_keyexp_256_enc_sse,
                                 aes_gcm_precomp_256_sse, aes_gcm_enc_256_sse,
                                 aes_gcm_dec_256_sse };
    return (struct variant){};
}

const struct sw_aead *aead_ipsecmb_gcm(void)
{
    if (provider.name == NULL) {
        mb = best_variant();
        provider.name = mb.name;
    }
    return provider.name != NULL ? &provider : NULL;
}

#else

const struct sw_aead *aead_ipsecmb_gcm(void)
{
    return NULL;
}

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works: the pattern is a row of strings, one per message, one character per token:
 *   e s      send a key
 *   E A B    mix in the shared secret ee, es, se (the first letter is the initiator's key)
 * Writing and reading walk the same row; only what a token does to the bytes differs. */
#include "common/crypto/noise.h"

#include <assert.h>
#include <string.h>

#include <sodium.h>

#include "common/base/macro.h"
#include "common/crypto/aead.h"
#include "common/crypto/secret.h"

static const char *const pattern[] = { "e", "eEsA", "sB" };

struct noise_bytes {
    const void *p;
    size_t n;
};

/* ChaChaPoly has a little-endian counter, and AESGCM a big-endian one (sections 12.3 and 12.4). */
static void nonce_bytes(const struct sw_noise_cipher *c, uint64_t n, uint8_t out[12])
{
    memset(out, 0, 4);
    for (unsigned i = 0; i < 8; i++)
        out[c->gcm != NULL ? 11 - i : 4 + i] = (uint8_t)(n >> (8 * i));
}

/* The AES key is expanded for each message. That takes less than 0.2 microseconds, and saves a manager with thousands
 * of connections 2.5 KB for each. */
static void encrypt_with(const struct sw_noise_cipher *c, uint64_t counter,
                         const struct noise_bytes *ad, const void *plain, size_t n, uint8_t *out)
{
    struct sw_aead_state expanded;
    uint8_t nonce[12];

    nonce_bytes(c, counter, nonce);
    if (c->gcm == NULL) {
        (void)crypto_aead_chacha20poly1305_ietf_encrypt(out, NULL, plain, n, ad->p, ad->n, NULL,
                                                        nonce, c->key);
        return;
    }
    c->gcm->expand(&expanded, c->key);
    c->gcm->seal(&expanded, nonce, ad->p, ad->n, plain, n, out);
    sw_wipe(&expanded, sizeof(expanded));
}

static bool decrypt(const struct sw_noise_cipher *c, const struct noise_bytes *ad,
                    const void *sealed, size_t n, uint8_t *out)
{
    struct sw_aead_state expanded;
    uint8_t nonce[12];
    bool is_authentic;

    nonce_bytes(c, c->nonce, nonce);
    if (c->gcm == NULL)
        return crypto_aead_chacha20poly1305_ietf_decrypt(out, NULL, NULL, sealed, n, ad->p, ad->n,
                                                         nonce, c->key) == 0;
    c->gcm->expand(&expanded, c->key);
    is_authentic = c->gcm->open(&expanded, nonce, ad->p, ad->n, sealed, n, out);
    sw_wipe(&expanded, sizeof(expanded));
    if (!is_authentic) /* it may have been decrypted nevertheless */
        sw_wipe(out, n - SW_NOISE_TAG);
    return is_authentic;
}

static int seal_ad(struct sw_noise_cipher *c, const struct noise_bytes *ad, const void *plain,
                   size_t n, uint8_t *out)
{
    if (c->nonce == UINT64_MAX) /* reserved for rekeying */
        return SW_E_CRYPTO;
    encrypt_with(c, c->nonce++, ad, plain, n, out);
    return 0;
}

static int open_ad(struct sw_noise_cipher *c, const struct noise_bytes *ad, const void *sealed,
                   size_t n, uint8_t *out)
{
    if (n < SW_NOISE_TAG || c->nonce == UINT64_MAX || !decrypt(c, ad, sealed, n, out))
        return SW_E_CRYPTO;
    c->nonce++;
    return 0;
}

int sw_noise_seal(struct sw_noise_cipher *c, const void *plain, size_t n, uint8_t *out)
{
    static const struct noise_bytes none;

    return seal_ad(c, &none, plain, n, out);
}

int sw_noise_open(struct sw_noise_cipher *c, const void *sealed, size_t n, uint8_t *out)
{
    static const struct noise_bytes none;

    return open_ad(c, &none, sealed, n, out);
}

void sw_noise_rekey(struct sw_noise_cipher *c)
{
    static const uint8_t zeros[SW_KEY_BYTES];
    uint8_t out[SW_KEY_BYTES + SW_NOISE_TAG];

    encrypt_with(c, UINT64_MAX, &(struct noise_bytes){}, zeros, sizeof(zeros), out);
    memcpy(c->key, out, SW_KEY_BYTES);
    sw_wipe(out, sizeof(out));
}

void sw_noise_use_gcm(struct sw_noise_cipher *c, const struct sw_aead *gcm)
{
    assert(c->gcm == NULL && gcm->suite == SW_AEAD_AES256_GCM);
    sw_noise_rekey(c);
    c->gcm = gcm;
}

/* ---------------------------------------------------------------- symmetric state, section 5.2 */

/* BLAKE2b of @n pieces; @out may be one of them. */
static void digest(const struct noise_bytes *parts, size_t n, uint8_t *out)
{
    crypto_generichash_blake2b_state st;

    (void)crypto_generichash_blake2b_init(&st, NULL, 0, SW_NOISE_HASH);
    for (size_t i = 0; i < n; i++)
        if (parts[i].n > 0)
            (void)crypto_generichash_blake2b_update(&st, parts[i].p, parts[i].n);
    (void)crypto_generichash_blake2b_final(&st, out, SW_NOISE_HASH);
    sw_wipe(&st, sizeof(st));
}

/* RFC 2104, of @a followed by @b; the key is always one hash long, hence shorter than a block. */
static void hmac(const uint8_t *key, struct noise_bytes a, struct noise_bytes b, uint8_t *out)
{
    uint8_t pad[128];
    uint8_t inner[SW_NOISE_HASH];

    memset(pad, 0x36, sizeof(pad));
    for (size_t i = 0; i < SW_NOISE_HASH; i++)
        pad[i] ^= key[i];
    digest((const struct noise_bytes[]){ { pad, sizeof(pad) }, a, b }, 3, inner);
    for (size_t i = 0; i < sizeof(pad); i++)
        pad[i] ^= 0x36 ^ 0x5c;
    digest((const struct noise_bytes[]){ { pad, sizeof(pad) }, { inner, sizeof(inner) } }, 2, out);
    sw_wipe(pad, sizeof(pad));
    sw_wipe(inner, sizeof(inner));
}

/* HKDF with two outputs (section 4.3). */
static void hkdf(const uint8_t *ck, struct noise_bytes ikm, uint8_t out[2][SW_NOISE_HASH])
{
    const struct noise_bytes none = {};
    uint8_t temp[SW_NOISE_HASH];

    hmac(ck, ikm, none, temp);
    hmac(temp, none, (struct noise_bytes){ "\x01", 1 }, out[0]);
    hmac(temp, (struct noise_bytes){ out[0], SW_NOISE_HASH }, (struct noise_bytes){ "\x02", 1 },
         out[1]);
    sw_wipe(temp, sizeof(temp));
}

static void mix_hash(struct sw_noise *n, const void *p, size_t len)
{
    digest((const struct noise_bytes[]){ { n->h, SW_NOISE_HASH }, { p, len } }, 2, n->h);
}

static void mix_key(struct sw_noise *n, const uint8_t *ikm)
{
    uint8_t out[2][SW_NOISE_HASH];

    hkdf(n->ck, (struct noise_bytes){ ikm, SW_KEY_BYTES }, out);
    memcpy(n->ck, out[0], SW_NOISE_HASH);
    memcpy(n->cipher.key, out[1], SW_KEY_BYTES);
    n->cipher.nonce = 0;
    n->cipher.has_key = true;
    sw_wipe(out, sizeof(out));
}

/* Return: bytes written or < 0. */
static ssize_t encrypt_and_hash(struct sw_noise *n, const void *plain, size_t len, uint8_t *out)
{
    const struct noise_bytes ad = { n->h, SW_NOISE_HASH };
    size_t total = len;

    if (n->cipher.has_key) {
        if (seal_ad(&n->cipher, &ad, plain, len, out) < 0)
            return SW_E_CRYPTO;
        total += SW_NOISE_TAG;
    } else if (len > 0) {
        memmove(out, plain, len);
    }
    mix_hash(n, out, total);
    return (ssize_t)total;
}

/* Return: bytes of plain text or < 0. */
static ssize_t decrypt_and_hash(struct sw_noise *n, const uint8_t *sealed, size_t len, uint8_t *out)
{
    uint8_t h[SW_NOISE_HASH];
    const struct noise_bytes ad = { h, SW_NOISE_HASH };

    memcpy(h, n->h, SW_NOISE_HASH);
    mix_hash(n, sealed, len);
    if (!n->cipher.has_key) {
        if (len > 0)
            memmove(out, sealed, len);
        return (ssize_t)len;
    }
    if (open_ad(&n->cipher, &ad, sealed, len, out) < 0)
        return SW_E_CRYPTO;
    return (ssize_t)(len - SW_NOISE_TAG);
}

/* ---------------------------------------------------------------- handshake state, section 5.3 */

static int mix_dh(struct sw_noise *n, char token)
{
    bool ours_is_s = token == (n->initiator ? 'B' : 'A');
    bool theirs_is_s = token == (n->initiator ? 'A' : 'B');
    uint8_t shared[SW_KEY_BYTES];
    int r;

    r = sw_dh(ours_is_s ? &n->s : &n->e, theirs_is_s ? n->rs : n->re, shared);
    if (r == 0)
        mix_key(n, shared);
    sw_wipe(shared, sizeof(shared));
    return r;
}

static ssize_t write_token(struct sw_noise *n, char token, uint8_t *out)
{
    switch (token) {
    case 'e':
        if (!n->fixed_e)
            sw_dh_key_make(&n->e);
        memcpy(out, n->e.public_key, SW_KEY_BYTES);
        mix_hash(n, out, SW_KEY_BYTES);
        return SW_KEY_BYTES;
    case 's':
        return encrypt_and_hash(n, n->s.public_key, SW_KEY_BYTES, out);
    default:
        return mix_dh(n, token);
    }
}

static ssize_t read_token(struct sw_noise *n, char token, const uint8_t *in, size_t left)
{
    size_t want = SW_KEY_BYTES;

    switch (token) {
    case 'e':
        if (left < want)
            return SW_E_CRYPTO;
        memcpy(n->re, in, want);
        mix_hash(n, n->re, want);
        return (ssize_t)want;
    case 's':
        want += SW_NOISE_TAG;
        if (left < want || decrypt_and_hash(n, in, want, n->rs) < 0)
            return SW_E_CRYPTO;
        n->has_rs = true;
        return (ssize_t)want;
    default:
        return mix_dh(n, token);
    }
}

static int fail(struct sw_noise *n, int code, struct sw_err *err)
{
    n->failed = true;
    return sw_err_set(err, code, "handshake message %u %s", n->message + 1,
                      code == SW_E_INVALID ? "is too long" : "does not authenticate");
}

static bool may(const struct sw_noise *n, bool write)
{
    return !n->failed && !sw_noise_is_done(n) && sw_noise_is_our_turn(n) == write;
}

int sw_noise_write(struct sw_noise *n, const void *payload, size_t len, uint8_t *out,
                   size_t *out_len, struct sw_err *err)
{
    size_t at = 0;
    ssize_t r;

    assert(may(n, true));
    if (len > SW_NOISE_MAX - SW_NOISE_OVERHEAD)
        return fail(n, SW_E_INVALID, err);
    for (const char *t = pattern[n->message]; *t != '\0'; t++) {
        r = write_token(n, *t, out + at);
        if (r < 0)
            return fail(n, SW_E_CRYPTO, err);
        at += (size_t)r;
    }
    r = encrypt_and_hash(n, payload, len, out + at);
    if (r < 0)
        return fail(n, SW_E_CRYPTO, err);
    *out_len = at + (size_t)r;
    n->message++;
    return 0;
}

int sw_noise_read(struct sw_noise *n, const void *msg, size_t len, uint8_t *out, size_t *out_len,
                  struct sw_err *err)
{
    const uint8_t *in = msg;
    ssize_t r;

    assert(may(n, false));
    if (len > SW_NOISE_MAX)
        return fail(n, SW_E_INVALID, err);
    for (const char *t = pattern[n->message]; *t != '\0'; t++) {
        r = read_token(n, *t, in, len);
        if (r < 0)
            return fail(n, SW_E_CRYPTO, err);
        in += r;
        len -= (size_t)r;
    }
    r = decrypt_and_hash(n, in, len, out);
    if (r < 0)
        return fail(n, SW_E_CRYPTO, err);
    *out_len = (size_t)r;
    n->message++;
    return 0;
}

/* ------------------------------------------------------------------ setting up */

int sw_noise_init(struct sw_noise *n, const struct sw_noise_options *opt, struct sw_err *err)
{
    static_assert(sizeof(SW_NOISE_XX) <= SW_NOISE_HASH, "a longer name would be hashed");

    memset(n, 0, sizeof(*n));
    if (strcmp(opt->protocol, SW_NOISE_XX) != 0)
        return sw_err_set(err, SW_E_INVALID, "unknown handshake protocol '%s'", opt->protocol);
    if (opt->s == NULL)
        return sw_err_set(err, SW_E_INVALID, "keys missing for '%s'", opt->protocol);
    n->initiator = opt->initiator;
    n->s = *opt->s;
    if (opt->e != NULL) {
        n->e = *opt->e;
        n->fixed_e = true;
    }
    memcpy(n->h, SW_NOISE_XX, sizeof(SW_NOISE_XX));
    memcpy(n->ck, n->h, SW_NOISE_HASH);
    mix_hash(n, opt->prologue, opt->prologue_len);
    return 0;
}

bool sw_noise_is_our_turn(const struct sw_noise *n)
{
    return (n->message % 2 == 0) == n->initiator;
}

bool sw_noise_is_done(const struct sw_noise *n)
{
    return !n->failed && n->message == SW_ARRAY_LEN(pattern);
}

const uint8_t *sw_noise_peer(const struct sw_noise *n)
{
    return n->has_rs ? n->rs : NULL;
}

void sw_noise_split(const struct sw_noise *n, struct sw_noise_cipher *send,
                    struct sw_noise_cipher *recv)
{
    uint8_t out[2][SW_NOISE_HASH];
    struct sw_noise_cipher *first = n->initiator ? send : recv;
    struct sw_noise_cipher *second = n->initiator ? recv : send;

    assert(sw_noise_is_done(n));
    hkdf(n->ck, (struct noise_bytes){}, out);
    *first = (struct sw_noise_cipher){ .has_key = true };
    *second = (struct sw_noise_cipher){ .has_key = true };
    memcpy(first->key, out[0], SW_KEY_BYTES);
    memcpy(second->key, out[1], SW_KEY_BYTES);
    sw_wipe(out, sizeof(out));
}

/* SPDX-License-Identifier: Apache-2.0
 * keys.h - the two kinds of key pairs a node has. Ed25519 signs, X25519 agrees on handshake keys;
 * neither is ever derived from the other. Embed them; wipe with sw_wipe(). */
#ifndef SWARM_COMMON_CRYPTO_KEYS_H
#define SWARM_COMMON_CRYPTO_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"

#define SW_KEY_BYTES       32 /* public keys, seeds, X25519 secrets, symmetric keys */
#define SW_SIGNATURE_BYTES 64

struct sw_sign_key { /* Ed25519 */
    uint8_t public_key[SW_KEY_BYTES];
    uint8_t secret[64]; /* seed and public key, as libsodium has it */
};

struct sw_dh_key { /* X25519 */
    uint8_t public_key[SW_KEY_BYTES];
    uint8_t secret[SW_KEY_BYTES];
};

/** sw_sign_key_make() - random Ed25519 key (RFC 8032). The caller wipes what it keeps: sw_wipe().
 */
void sw_sign_key_make(struct sw_sign_key *out);
/** sw_sign_key_from_seed(), sw_sign_key_seed() - the 32 bytes that all else follows from; @seed is
 * copied. */
void sw_sign_key_from_seed(struct sw_sign_key *out, const uint8_t seed[SW_KEY_BYTES]);
void sw_sign_key_seed(const struct sw_sign_key *k, uint8_t seed[SW_KEY_BYTES]);

/** sw_sign() - signature over @domain, its zero byte, and @n bytes of @msg.
 * @domain: names what is signed, so that no signature can be taken for one of another kind
 * Return: 0, -ENOMEM. */
[[nodiscard]] int sw_sign(const struct sw_sign_key *k, const char *domain, const void *msg,
                          size_t n, uint8_t out[SW_SIGNATURE_BYTES]);
/** sw_sign_verify() - is @sig that of @public_key over the same @domain and bytes?
 * Return: 0; SW_E_CRYPTO when it is not; -ENOMEM. */
[[nodiscard]] int sw_sign_verify(const uint8_t public_key[SW_KEY_BYTES], const char *domain,
                                 const void *msg, size_t n, const uint8_t sig[SW_SIGNATURE_BYTES]);

/** sw_dh_key_make(), sw_dh_key_from_secret() - X25519 (RFC 7748), random or from the secret half,
 * which is copied. */
void sw_dh_key_make(struct sw_dh_key *out);
void sw_dh_key_from_secret(struct sw_dh_key *out, const uint8_t secret[SW_KEY_BYTES]);
/** sw_dh() - shared secret. Return: 0; SW_E_CRYPTO for a public key of small order. */
[[nodiscard]] int sw_dh(const struct sw_dh_key *k, const uint8_t public_key[SW_KEY_BYTES],
                        uint8_t out[SW_KEY_BYTES]);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * jws.h - JSON Web Signatures (RFC 7515) as ACME uses them. No I/O.
 *
 * Keys are P-256. Strings are returned for sw_free(), and JSON for json_decref(). Arguments are
 * borrowed. */
#ifndef SWARM_AGENT_HTTPS_ACME_HELPER_JWS_H
#define SWARM_AGENT_HTTPS_ACME_HELPER_JWS_H

#include <jansson.h>
#include <openssl/evp.h>
#include <stdbool.h>
#include <stdint.h>

/** jws_base64() - base64url without padding. */
char *jws_base64(const void *data, size_t len);
/** jws_is_base64() - true if @s consists of 1 to @max characters of base64url. */
bool jws_is_base64(const char *s, size_t max);
/** jws_digest() - base64url of the SHA-256 of @text. */
char *jws_digest(const char *text);

/** jws_public_key() - the public part of @key as a JWK (RFC 7518, 6.2.1). */
json_t *jws_public_key(EVP_PKEY *key);
/** jws_thumbprint() - the thumbprint of that JWK (RFC 7638). */
char *jws_thumbprint(EVP_PKEY *key);

/** jws_sign() - sign with ES256. "alg" is added to @header. A NULL @payload is the empty string. */
json_t *jws_sign(EVP_PKEY *key, json_t *header, const json_t *payload);
/** jws_mac() - the same with HS256 and the secret @key of @len bytes. */
json_t *jws_mac(const uint8_t *key, size_t len, json_t *header, const json_t *payload);

#endif

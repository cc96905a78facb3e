/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/acme/helper/jws.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/hmac.h>
#include <string.h>

#include "agent/https/acme/helper/json.h"
#include "agent/https/acme/helper/x509.h"
#include "common/base/base64.h"
#include "common/json/member.h"

#define P256_BYTES 32

char *jws_base64(const void *data, size_t len)
{
    char *s = sw_base64_encode(data, len);

    s[strcspn(s, "=")] = '\0';
    for (char *c = s; (c = strpbrk(c, "+/")) != NULL; c++)
        *c = *c == '+' ? '-' : '_';
    return s;
}

bool jws_is_base64(const char *s, size_t max)
{
    size_t n = strspn(s, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_");

    return n > 0 && n <= max && s[n] == '\0';
}

char *jws_digest(const char *text)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];

    x509_require(EVP_Digest(text, strlen(text), digest, NULL, EVP_sha256(), NULL) == 1);
    return jws_base64(digest, sizeof(digest));
}

static void set_base64(json_t *object, const char *member, const void *data, size_t len)
{
    SW_CLEANUP(sw_free_ptr) char *text = jws_base64(data, len);

    (void)json_object_set_new(object, member, json_string(text));
}

static void set_coordinate(json_t *jwk, const char *member, EVP_PKEY *key, const char *parameter)
{
    uint8_t bytes[P256_BYTES];
    BIGNUM *n = NULL;

    x509_require(EVP_PKEY_get_bn_param(key, parameter, &n) == 1 &&
                 BN_bn2binpad(n, bytes, sizeof(bytes)) > 0);
    BN_free(n);
    set_base64(jwk, member, bytes, sizeof(bytes));
}

json_t *jws_public_key(EVP_PKEY *key)
{
    json_t *jwk = json_pack("{s:s,s:s}", "crv", "P-256", "kty", "EC");

    set_coordinate(jwk, "x", key, OSSL_PKEY_PARAM_EC_PUB_X);
    set_coordinate(jwk, "y", key, OSSL_PKEY_PARAM_EC_PUB_Y);
    return jwk;
}

char *jws_thumbprint(EVP_PKEY *key)
{
    json_auto_t *jwk = jws_public_key(key);
    SW_CLEANUP(sw_free_ptr) char *text = acme_json_text(jwk);

    return jws_digest(text);
}

/* Adds the header and the payload to @jws. Return: the text to sign. */
static char *signing_input(json_t *jws, const char *alg, json_t *header, const json_t *payload)
{
    SW_CLEANUP(sw_free_ptr) char *body = acme_json_text(payload);
    SW_CLEANUP(sw_free_ptr) char *head = NULL;

    (void)json_object_set_new(header, "alg", json_string(alg));
    head = acme_json_text(header);
    set_base64(jws, "protected", head, strlen(head));
    set_base64(jws, "payload", body, strlen(body));
    return sw_asprintf("%s.%s", sw_json_text(jws, "protected"), sw_json_text(jws, "payload"));
}

json_t *jws_sign(EVP_PKEY *key, json_t *header, const json_t *payload)
{
    json_t *jws = json_object();
    SW_CLEANUP(sw_free_ptr) char *input = signing_input(jws, "ES256", header, payload);
    EVP_MD_CTX *ctx = sw_allocated(EVP_MD_CTX_new());
    uint8_t der[80], raw[2 * P256_BYTES];
    const uint8_t *at = der;
    size_t len = sizeof(der);
    ECDSA_SIG *sig;

    x509_require(EVP_DigestSignInit(ctx, NULL, EVP_sha256(), NULL, key) == 1 &&
                 EVP_DigestSign(ctx, der, &len, (const uint8_t *)input, strlen(input)) == 1);
    EVP_MD_CTX_free(ctx);
    /* JWS has R and S at a fixed width instead of DER (RFC 7518, 3.4). */
    sig = sw_allocated(d2i_ECDSA_SIG(NULL, &at, (long)len));
    x509_require(BN_bn2binpad(ECDSA_SIG_get0_r(sig), raw, P256_BYTES) > 0 &&
                 BN_bn2binpad(ECDSA_SIG_get0_s(sig), raw + P256_BYTES, P256_BYTES) > 0);
    ECDSA_SIG_free(sig);
    set_base64(jws, "signature", raw, sizeof(raw));
    return jws;
}

json_t *jws_mac(const uint8_t *key, size_t len, json_t *header, const json_t *payload)
{
    json_t *jws = json_object();
    SW_CLEANUP(sw_free_ptr) char *input = signing_input(jws, "HS256", header, payload);
    uint8_t mac[SHA256_DIGEST_LENGTH];

    x509_require(HMAC(EVP_sha256(), key, (int)len, (const uint8_t *)input, strlen(input), mac,
                      NULL) != NULL);
    set_base64(jws, "signature", mac, sizeof(mac));
    return jws;
}

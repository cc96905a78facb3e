/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/htpasswd/verify.h"

#include <string.h>

#include <crypt.h>
#include <nettle/md5.h>
#include <nettle/memops.h>
#include <nettle/sha1.h>

#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/macro.h"
#include "common/rules/https/password_hash.h"

#define APR1_PREFIX       "$apr1$"
#define APR1_ROUNDS       1000
#define APR1_DIGEST_CHARS 22

static enum htpasswd_verdict compare(const void *a, const void *b, size_t len)
{
    return memeql_sec(a, b, len) ? HTPASSWD_VALID : HTPASSWD_INVALID;
}

/* ---- apr1: MD5-crypt with another prefix, which is a part of the input ----------------------- */

static void md5_add(struct md5_ctx *md5, const void *bytes, size_t len)
{
    md5_update(md5, len, bytes);
}

static void apr1_begin(const char *password, const char *salt, size_t salt_len,
                       uint8_t out[MD5_DIGEST_SIZE])
{
    const size_t len = strlen(password);
    struct md5_ctx md5;

    md5_init(&md5);
    md5_add(&md5, password, len);
    md5_add(&md5, salt, salt_len);
    md5_add(&md5, password, len);
    md5_digest(&md5, MD5_DIGEST_SIZE, out);
    md5_add(&md5, password, len);
    md5_add(&md5, APR1_PREFIX, strlen(APR1_PREFIX));
    md5_add(&md5, salt, salt_len);
    for (size_t i = 0; i < len; i++)
        md5_add(&md5, &out[i % MD5_DIGEST_SIZE], 1);
    for (size_t bits = len; bits != 0; bits /= 2)
        md5_add(&md5, bits % 2 != 0 ? "" : password, 1);
    md5_digest(&md5, MD5_DIGEST_SIZE, out);
}

static void apr1_stretch(const char *password, const char *salt, size_t salt_len,
                         uint8_t digest[MD5_DIGEST_SIZE])
{
    const void *const ends[2] = { digest, password };
    const size_t lens[2] = { MD5_DIGEST_SIZE, strlen(password) };
    struct md5_ctx md5;

    md5_init(&md5);
    for (unsigned i = 0; i < APR1_ROUNDS; i++) {
        md5_add(&md5, ends[i % 2], lens[i % 2]);
        md5_add(&md5, salt, i % 3 != 0 ? salt_len : 0);
        md5_add(&md5, password, i % 7 != 0 ? lens[1] : 0);
        md5_add(&md5, ends[1 - i % 2], lens[1 - i % 2]);
        md5_digest(&md5, MD5_DIGEST_SIZE, digest);
    }
}

static void apr1_encode(const uint8_t digest[MD5_DIGEST_SIZE], char out[APR1_DIGEST_CHARS])
{
    static const char digits[] = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
    /* The bytes in this order form a little-endian number, which is written in base 64. */
    static const uint8_t order[] = { 12, 6, 0, 13, 7, 1, 14, 8, 2, 15, 9, 3, 5, 10, 4, 11 };

    for (size_t i = 0; i < APR1_DIGEST_CHARS; i++) {
        const size_t byte = 6 * i / 8;
        const unsigned high = byte + 1 < SW_ARRAY_LEN(order) ? digest[order[byte + 1]] : 0;

        out[i] = digits[((high << 8 | digest[order[byte]]) >> (6 * i % 8)) % 64];
    }
}

static enum htpasswd_verdict verify_apr1(const char *salt, const char *password)
{
    const size_t salt_len = strcspn(salt, "$");
    uint8_t digest[MD5_DIGEST_SIZE];
    char text[APR1_DIGEST_CHARS];

    apr1_begin(password, salt, salt_len, digest);
    apr1_stretch(password, salt, salt_len, digest);
    apr1_encode(digest, text);
    return compare(text, salt + salt_len + 1, sizeof(text));
}

/* ---- the other methods ----------------------------------------------------------------------- */

/* @encoded is the Base64 text of the digest followed by the salt, which {SHA} lacks. */
static enum htpasswd_verdict verify_sha1(const char *encoded, const char *password)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *bytes = NULL;
    uint8_t digest[SHA1_DIGEST_SIZE];
    struct sha1_ctx sha1;
    struct sw_err ignored;
    size_t len;

    if (sw_base64_decode(encoded, &bytes, &len, &ignored) < 0 || len < sizeof(digest))
        return HTPASSWD_FAILED;
    sha1_init(&sha1);
    sha1_update(&sha1, strlen(password), (const uint8_t *)password);
    sha1_update(&sha1, len - sizeof(digest), bytes + sizeof(digest));
    sha1_digest(&sha1, sizeof(digest), digest);
    return compare(digest, bytes, sizeof(digest));
}

static enum htpasswd_verdict verify_crypt(const char *hash, const char *password)
{
    SW_CLEANUP(sw_free_ptr) struct crypt_data *data = sw_calloc(1, sizeof(*data));
    const char *result = crypt_rn(password, hash, data, sizeof(*data));

    if (result == NULL || strlen(result) != strlen(hash))
        return HTPASSWD_FAILED;
    return compare(result, hash, strlen(hash));
}

enum htpasswd_verdict htpasswd_verify(const char *hash, const char *password)
{
    const bool locked = hash[0] == SW_PASSWORD_HASH_LOCK;
    enum htpasswd_verdict verdict;

    hash += locked;
    if (strncmp(hash, APR1_PREFIX, strlen(APR1_PREFIX)) == 0)
        verdict = verify_apr1(hash + strlen(APR1_PREFIX), password);
    else if (hash[0] == '{')
        verdict = verify_sha1(hash + strcspn(hash, "}") + 1, password);
    else
        verdict = verify_crypt(hash, password);
    return locked && verdict == HTPASSWD_VALID ? HTPASSWD_INVALID : verdict;
}

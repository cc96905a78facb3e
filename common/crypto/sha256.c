/* SPDX-License-Identifier: Apache-2.0
 * sha256.c - SHA-256 through nettle. Image layers are large, and nettle uses the processor's SHA
 * instructions; libsodium takes six times as long. */
#include <assert.h>

#include <nettle/sha2.h>
#include <nettle/version.h>

#include "common/crypto/secret.h"

static_assert(sizeof(struct sha256_ctx) <= sizeof(struct sw_sha256), "state must fit");
static_assert(SHA256_DIGEST_SIZE == SW_SHA256_BYTES, "digest sizes must match");

static struct sha256_ctx *ctx(struct sw_sha256 *s)
{
    return (struct sha256_ctx *)(void *)s->state;
}

void sw_sha256_init(struct sw_sha256 *s)
{
    sha256_init(ctx(s));
}

void sw_sha256_add(struct sw_sha256 *s, const void *p, size_t n)
{
    sha256_update(ctx(s), n, p);
}

void sw_sha256_final(struct sw_sha256 *s, uint8_t out[SW_SHA256_BYTES])
{
#if NETTLE_VERSION_MAJOR >= 4
    sha256_digest(ctx(s), out);
#else
    sha256_digest(ctx(s), SW_SHA256_BYTES, out);
#endif
}

void sw_sha256(const void *p, size_t n, uint8_t out[SW_SHA256_BYTES])
{
    struct sw_sha256 s;

    sw_sha256_init(&s);
    sw_sha256_add(&s, p, n);
    sw_sha256_final(&s, out);
}

/* SPDX-License-Identifier: Apache-2.0
 * cache_key.c - the cache key of a step: a SHA-256 chain over the previous key and the step's
 * inputs. */
#include <string.h>

#include "agent/build/priv.h"
#include "common/base/id.h"
#include "common/crypto/secret.h"

void cache_key_begin(char key[BUILD_KEY_CHARS + 1], const char *what)
{
    uint8_t digest[SW_SHA256_BYTES];

    sw_sha256(what, strlen(what), digest);
    sw_hex(digest, sizeof(digest), key);
}

void cache_key_add(char key[BUILD_KEY_CHARS + 1], const char *what)
{
    uint8_t digest[SW_SHA256_BYTES];
    struct sw_sha256 s;

    sw_sha256_init(&s);
    sw_sha256_add(&s, key, BUILD_KEY_CHARS);
    sw_sha256_add(&s, what, strlen(what));
    sw_sha256_final(&s, digest);
    sw_hex(digest, sizeof(digest), key);
}

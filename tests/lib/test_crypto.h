/* SPDX-License-Identifier: Apache-2.0
 * test_crypto.h - steps that tests of certificates and data keys share. */
#ifndef SWARM_TESTS_LIB_TEST_CRYPTO_H
#define SWARM_TESTS_LIB_TEST_CRYPTO_H

#include "common/base/id.h"
#include "common/crypto/cert.h"
#include "common/crypto/seal.h"

/** test_cert_verify() - check the issuer, and then the validity period. */
static inline int test_cert_verify(const struct sw_cert *cert, const struct sw_root *roots,
                                   size_t n, int64_t now_ns, struct sw_err *err)
{
    int r = sw_cert_verify_issuer(cert, roots, n, err);

    return r < 0 ? r : sw_cert_check_time(cert, now_ns, err);
}

/** test_seal_ring_rotate() - add a random key with the next id. */
static inline void test_seal_ring_rotate(struct sw_seal_ring *ring)
{
    struct sw_seal_key key = { .id = ring->n > 0 ? ring->keys[ring->n - 1].id + 1 : 1 };

    sw_random(key.key, sizeof(key.key));
    sw_seal_ring_add(ring, &key);
}

#endif

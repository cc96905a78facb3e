/* SPDX-License-Identifier: Apache-2.0
 * succession.h - the chain of trust across root CA rotations.
 *
 * Each root signs its successor. Nodes present this chain together with their certificate, so a
 * peer that trusts an earlier root can accept a later one that it has not heard of, either during a
 * rotation or after it missed some. Trust only extends forward: a later root never makes an earlier
 * one trusted.
 *
 * A chain is an encoded Succession message, borrowed for the call. It may be empty. */
#ifndef SWARM_COMMON_CRYPTO_SUCCESSION_H
#define SWARM_COMMON_CRYPTO_SUCCESSION_H

#include <protobuf-c/protobuf-c.h>

#include "common/crypto/cert.h"

#define SW_SUCCESSION_ROOTS 8    /* a node can miss seven rotations */
#define SW_SUCCESSION_MAX   1152 /* bytes */

struct sw_succession {
    size_t len;
    uint8_t bytes[SW_SUCCESSION_MAX];
};

/** sw_succession_set() - keep a copy of @chain. Return: 0; SW_E_CRYPTO when it is malformed. */
[[nodiscard]] int sw_succession_set(struct sw_succession *out, ProtobufCBinaryData chain,
                                    struct sw_err *err);
/** sw_succession_chain() - Return: the encoded chain, borrowed from @s. */
ProtobufCBinaryData sw_succession_chain(const struct sw_succession *s);
/** sw_succession_extend() - append @next, signed by @last. Unless @s is empty, it must end with
 * @last. If the chain is full, the oldest root is dropped.
 * Return: 0; SW_E_CRYPTO; -ENOMEM. */
[[nodiscard]] int sw_succession_extend(struct sw_succession *s, const struct sw_root_key *last,
                                       const struct sw_root *next, struct sw_err *err);

/** sw_succession_reach() - check whether the root with @digest is one of the @n @trusted roots, or
 * follows from one by valid signatures. @chain may come from an untrusted peer. @out is set to
 * that root if the result is true. */
bool sw_succession_reach(ProtobufCBinaryData chain, const struct sw_root *trusted, size_t n,
                         const uint8_t digest[SW_SHA256_BYTES], struct sw_root *out);
/** sw_succession_retired() - check whether the root with @digest precedes the root with @current.
 * No signature proves this, so @chain must be the node's own. @out is set to that root if the
 * result is true. */
bool sw_succession_retired(ProtobufCBinaryData chain, const uint8_t current[SW_SHA256_BYTES],
                           const uint8_t digest[SW_SHA256_BYTES], struct sw_root *out);

/* The roots that a manager asks a node to trust. */
struct sw_trust_offer {
    size_t n_roots;
    const ProtobufCBinaryData *roots; /* root records, oldest first */
    ProtobufCBinaryData chain;
};

struct sw_trust {
    size_t n_roots;
    struct sw_root roots[SW_ROOTS_MAX];
    struct sw_succession succession;
};

/** sw_trust_follow() - accept those roots of @offer that can be reached from the @n @trusted roots.
 * Return: 0; SW_E_CRYPTO if there is none or the chain is malformed. */
[[nodiscard]] int sw_trust_follow(struct sw_trust *out, const struct sw_root *trusted, size_t n,
                                  const struct sw_trust_offer *offer, struct sw_err *err);

#endif

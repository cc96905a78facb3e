/* SPDX-License-Identifier: Apache-2.0
 * succession.h - from one root of a cluster to the next.
 *
 * Each root signs its successor. Nodes show that chain beside their certificate, so that a peer
 * which trusts an earlier root takes the later one without having been told: in the middle of a
 * rotation, or after it missed some. Trust moves forward only; no later root speaks for an earlier.
 *
 * A chain is an encoded Succession, borrowed for the call. An empty one leads nowhere. */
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
int sw_succession_set(struct sw_succession *out, ProtobufCBinaryData chain, struct sw_err *err);
/** sw_succession_chain() - Return: its bytes, borrowed. */
ProtobufCBinaryData sw_succession_chain(const struct sw_succession *s);
/** sw_succession_extend() - @last, with which @s ends unless it is empty, signs @next. The oldest
 * root makes room. Return: 0; SW_E_CRYPTO; -ENOMEM. */
int sw_succession_extend(struct sw_succession *s, const struct sw_root_key *last,
                         const struct sw_root *next, struct sw_err *err);

/** sw_succession_reach() - is the root with @digest one of the @n @trusted ones, or does it follow
 * from one by good signatures? @chain may be anybody's. @out: set when true is returned. */
bool sw_succession_reach(ProtobufCBinaryData chain, const struct sw_root *trusted, size_t n,
                         const uint8_t digest[SW_SHA256_BYTES], struct sw_root *out);
/** sw_succession_retired() - did the root with @digest come before the one with @current?
 * @chain must be one's own: no signature proves this. @out: set when true is returned. */
bool sw_succession_retired(ProtobufCBinaryData chain, const uint8_t current[SW_SHA256_BYTES],
                           const uint8_t digest[SW_SHA256_BYTES], struct sw_root *out);

/* What a manager says that a node is to trust. */
struct sw_trust_offer {
    size_t n_roots;
    const ProtobufCBinaryData *roots; /* records, the oldest first */
    ProtobufCBinaryData chain;
};

struct sw_trust {
    size_t n_roots;
    struct sw_root roots[SW_ROOTS_MAX];
    struct sw_succession succession;
};

/** sw_trust_follow() - of @offer, the roots that can be reached from the @n @trusted ones.
 * Return: 0; SW_E_CRYPTO when there is none. */
int sw_trust_follow(struct sw_trust *out, const struct sw_root *trusted, size_t n,
                    const struct sw_trust_offer *offer, struct sw_err *err);

#endif

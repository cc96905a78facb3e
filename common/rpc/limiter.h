/* SPDX-License-Identifier: Apache-2.0
 * limiter.h - per-address rate limits for wrong join tokens and for connections that fail to
 * authenticate. Pure; private to rpc.
 *
 * It is a leaky bucket: each failure adds one, one drains every drain_ms, and a full bucket
 * refuses. IPv6 addresses are grouped by /64, which is what one customer gets. The table is
 * bounded. When it is full the emptiest bucket is evicted, so noise cannot clear the worst
 * offenders. */
#ifndef SWARM_COMMON_RPC_LIMITER_H
#define SWARM_COMMON_RPC_LIMITER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LIMITER_ENTRIES 256

struct limiter_entry {
    uint8_t key[16];   /* address: IPv4 as ::ffff:a.b.c.d, IPv6 the first 8 bytes */
    unsigned failures; /* 0: free */
    uint64_t since_ms; /* when the bucket was last brought up to date */
};

struct limiter {
    unsigned max;
    uint64_t drain_ms; /* at least 1 */
    struct limiter_entry entries[LIMITER_ENTRIES];
};

/** rpc_limiter_fail() - @address: "10.0.0.7:51234" or "[fd00::1]:51234"; anything else is ignored.
 */
void rpc_limiter_fail(struct limiter *l, const char *address, uint64_t now_ms);
/** rpc_limiter_pardon() - undo one rpc_limiter_fail() for @address. */
void rpc_limiter_pardon(struct limiter *l, const char *address, uint64_t now_ms);
/** rpc_limiter_blocked() - Return: milliseconds until the address may try again, 0: now. */
uint64_t rpc_limiter_blocked(struct limiter *l, const char *address, uint64_t now_ms);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * discovery.h - find other managers whose addresses have changed, while there is no leader.
 *
 * Raft dials each member only at its last known address. This module dials every address at which
 * any manager was known, including this manager's own former one, and those that the user has
 * named. It reports who answers, as proven by the certificate. It exchanges no Raft messages.
 * Loop thread only. */
#ifndef SWARM_MANAGER_DAEMON_DISCOVERY_H
#define SWARM_MANAGER_DAEMON_DISCOVERY_H

#include "common/rpc/rpc.h"

struct discovery; /* opaque */

struct discovery_options {
    struct uv_loop_s *loop; /* borrowed */
    /** identity() - the current one, borrowed. */
    struct sw_identity *(*identity)(void *arg);
    /** on_answer() - @peer, whose certificate may be outdated, has answered at @address. Both are
     * borrowed. Return: true if it is another Raft member. */
    bool (*on_answer)(void *arg, const struct sw_rpc_peer *peer, const char *address);
    void *arg;
};

/** discovery_new() - @o is copied. Release the result with discovery_free(). */
struct discovery *discovery_new(const struct discovery_options *o);
void discovery_free(struct discovery *d); /* NULL is legal */
/** discovery_add() - dial @address ("host:port", copied) after @delay_ms, and then repeatedly until
 * discovery_clear(). A known address keeps its schedule. If there are too many, the oldest is
 * dropped. Return: true if another member answered the last attempt at this address. */
bool discovery_add(struct discovery *d, const char *address, uint64_t delay_ms);
/** discovery_clear() - forget all addresses. @d may be NULL. */
void discovery_clear(struct discovery *d);

#endif

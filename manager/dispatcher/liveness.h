/* SPDX-License-Identifier: Apache-2.0
 * liveness.h - check whether the data plane of a silent node answers (private to the folder).
 *
 * The leader has no data plane keys, so it asks two of the node's peers to ping it every second
 * (METHOD_PING_PEERS), like the indirect probes of SWIM. A peer whose ping fails is replaced by
 * another. A check exists only while a lease is about to expire or the node is disconnected. */
#ifndef SWARM_MANAGER_DISPATCHER_LIVENESS_H
#define SWARM_MANAGER_DISPATCHER_LIVENESS_H

#include <stdbool.h>
#include <stdint.h>

struct session;
struct liveness; /* opaque */

struct liveness_result {
    int64_t answered_ns; /* monotonic start of the last ping that was answered; 0: none */
    bool failed;         /* a later ping was not answered, or the node is stopping its tasks */
    bool has_peer;       /* some peer is being asked */
    bool confirmed;      /* a manager has reported an answer */
};

enum liveness_peers {
    LIVENESS_ANY_PEERS,
    LIVENESS_WITH_MANAGER, /* one of the two pings is reserved for a manager */
};

/** liveness_new() - start checking the node of @s, which is borrowed.
 * Return: returned, liveness_free(); NULL if the node is down or its data plane cannot be pinged. */
struct liveness *liveness_new(struct session *s, enum liveness_peers peers);
/** liveness_free() - cancel the calls in progress. @c may be NULL. */
void liveness_free(struct liveness *c);
/** liveness_poll() - what is known so far. If no peer is being asked, it looks for one first. */
struct liveness_result liveness_poll(struct liveness *c);

#endif

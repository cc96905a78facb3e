/* SPDX-License-Identifier: Apache-2.0
 * queue.h - the order in which requests are verified. Pure.
 *
 * The rank of a request is the number of requests that its client had in the queue when it arrived.
 * Lower ranks go first, so a client that sends many wrong passwords delays another by one hash. */
#ifndef SWARM_AGENT_HTTPS_HTPASSWD_QUEUE_H
#define SWARM_AGENT_HTTPS_HTPASSWD_QUEUE_H

#include <stddef.h>

#include "agent/https/htpasswd/request.h"

#define HTPASSWD_QUEUE_MAX 256

struct htpasswd_entry {
    struct htpasswd_request request;
    size_t rank;
};

struct htpasswd_queue {                                     /* {0} is empty */
    struct htpasswd_entry *entries[HTPASSWD_QUEUE_MAX + 1]; /* borrowed; the first is next */
    size_t n;
};

/** htpasswd_queue_add() - insert @e.
 * Return: the entry that a full queue has dropped, which may be @e; or NULL. */
struct htpasswd_entry *htpasswd_queue_add(struct htpasswd_queue *q, struct htpasswd_entry *e);
/** htpasswd_queue_remove() - does nothing if @e is not in @q. */
void htpasswd_queue_remove(struct htpasswd_queue *q, const struct htpasswd_entry *e);

#endif

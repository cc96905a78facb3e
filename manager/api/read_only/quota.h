/* SPDX-License-Identifier: Apache-2.0
 * quota.h - limits what the read-only requests of one node can cost the leader.
 *
 * Each node has a queue of requests and a rate limit on their work (the generic cell rate
 * algorithm). Work is charged after it was done, so a response is never interrupted; it delays the
 * node's next requests instead. Requests wait and are not refused at once, because clients such as
 * Traefik send one for each task and do not retry. One loop thread. */
#ifndef SWARM_MANAGER_API_READ_ONLY_QUOTA_H
#define SWARM_MANAGER_API_READ_ONLY_QUOTA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/base/list.h"

#define QUOTA_RUNNING_MAX     4   /* requests of one node, not counting event streams */
#define QUOTA_ALL_RUNNING_MAX 128 /* of all nodes: half of API_LISTS_MAX */
#define QUOTA_WAITING_MAX     64
#define QUOTA_STREAMS_MAX     16
#define QUOTA_CPU_PERCENT     10   /* of one core */
#define QUOTA_BURST_MS        1000 /* of CPU time */

struct uv_loop_s;
struct quota; /* opaque */

struct quota_request { /* embedded by the caller, who sets the first two members */
    bool is_stream;
    /** start() - the request may run. Called on a later turn of the loop; may call quota_leave(). */
    void (*start)(struct quota_request *r);

    /* private */
    struct quota_node *node;
    struct sw_list link; /* while it waits */
    bool started;
};

/** quota_new() - @loop is borrowed. Release it with quota_free() after every request
 * has left; NULL is legal there. */
struct quota *quota_new(struct uv_loop_s *loop);
void quota_free(struct quota *q);

/** quota_enter() - queue @r, which is borrowed until quota_leave(), for the node with key @node.
 * Return: 0; SW_E_EXHAUSTED if the node has too many. */
[[nodiscard]] int quota_enter(struct quota *q, uint64_t node, struct quota_request *r,
                              struct sw_err *err);
/** quota_charge() - @r has done @work, in the units of manager/api/list.h. */
void quota_charge(struct quota_request *r, size_t work);
/** quota_leave() - @r has ended, or no longer waits. */
void quota_leave(struct quota_request *r);

#endif

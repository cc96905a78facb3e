/* SPDX-License-Identifier: Apache-2.0
 * lease.h - how long a silent node counts as alive (private to the folder).
 *
 * A node has one of two leases, counted from its last message:
 *
 * - The full lease is three heartbeat intervals plus jitter: 6.6 s with the default period.
 * - The short lease ends 2.8 s after the next heartbeat was due, or down to 2 s after it in a large
 *   cluster, where heartbeats are further apart. It applies only to a node that
 *   announces its next heartbeat, and only while nothing suggests that its machine is alive. The
 *   node gets the full one if it closes its session in order, if its kernel still acknowledges
 *   data, if flow control keeps the probe from being sent, or if its manager is reachable.
 *
 * Both grow with the measured lateness of the node's heartbeats. They run on a clock that stops
 * while this process is stalled, and while nodes are reconnecting after an election. No lease
 * expires while its node is waiting for the leader.
 *
 * A node whose lease expires while its data plane answers (liveness.h) is marked disconnected
 * instead of down. It keeps its tasks until the answers stop, for 90 s at most.
 *
 * Leases are kept in a timer wheel, so a check visits only those that are due. */
#ifndef SWARM_MANAGER_DISPATCHER_LEASE_H
#define SWARM_MANAGER_DISPATCHER_LEASE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/base/list.h"
#include "common/io/timer.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define LEASE_SLOTS 256

struct dispatcher;
struct liveness;
struct session;

enum lease_state {
    LEASE_NONE,   /* the node is down */
    LEASE_GRACE,  /* it has not been heard since the election */
    LEASE_SHORT,  /* when due, a probe is sent */
    LEASE_PROBED, /* when due, it expires unless the node's kernel has acknowledged the probe */
    LEASE_FULL,
    LEASE_DISCONNECTED, /* when due, it is extended if the data plane still answers */
};

struct lease {               /* part of a session */
    struct sw_list slot;     /* in leases.wheel or leases.due */
    struct sw_list deferred; /* in leases.deferred */
    enum lease_state state;
    int64_t due_ns;       /* lease clock */
    int64_t heard_ns;     /* lease clock: the last message */
    int64_t heartbeat_ns; /* monotonic: the last heartbeat */
    int64_t probed_ns;    /* monotonic */
    int64_t interval_ns;  /* as announced by the last heartbeat; 0: the full lease applies */
    int64_t late_ns;      /* recent peak of the heartbeats' lateness */
    int64_t extended_ns;  /* since the last message, because the leader was behind */

    struct liveness *liveness; /* owned; NULL unless the data plane is being checked */
    int64_t report_wait_ns;    /* for how long the expiry has waited for a result of that check */
    int64_t limit_ns;          /* lease clock: the end of LEASE_DISCONNECTED */
};

struct leases { /* part of the dispatcher */
    struct sw_timer timer;
    struct sw_list wheel[LEASE_SLOTS];
    struct sw_list due;
    struct sw_list deferred; /* sessions with a write that the rate limit has deferred */
    int64_t next_slot;       /* the first one that has not been moved to @due */
    int64_t looked_ns;       /* monotonic time of the last check */
    int64_t paused_ns;       /* the monotonic clock minus the lease clock */
    int64_t busy_ns;         /* how much longer the lease clock stays stopped */
    int64_t reconnects_ns;   /* grows with each new session; while positive, more are expected */
    int64_t scanned_ns;      /* the value of @looked_ns for which @any_responsive holds */
    bool any_responsive;
    uint64_t visits; /* leases examined by checks, for tests */
};

void leases_init(struct dispatcher *d);
void leases_fini(struct dispatcher *d);
/** leases_start() - give each node that is not down a grace period, and start the checks. */
void leases_start(struct dispatcher *d);
/** leases_stop() - stop the checks. The leases themselves end with lease_fini(). */
void leases_stop(struct dispatcher *d);
/** leases_any_responsive() - true if lease_is_responsive() holds for some node. The result is cached
 * until the next check. */
bool leases_any_responsive(struct dispatcher *d);
/** dispatcher_look() - mark the nodes whose lease has expired as down. @now_ns is monotonic. */
void dispatcher_look(struct dispatcher *d, int64_t now_ns);
/** lease_fill_info() - set the heartbeat intervals, which are the same for all nodes. */
void lease_fill_info(const struct dispatcher *d, Swarm__V1__SessionInfo *info);

void lease_init(struct session *s);
/** lease_fini() - may be called more than once. */
void lease_fini(struct session *s);
/** lease_on_join() - the node was created in place of another one. It is declared down unless it opens a session. */
void lease_on_join(struct session *s);
/** lease_on_open() - the node has opened a session: renew its lease. */
void lease_on_open(struct session *s);
/** session_touch() - renew the lease; call it for each message of the node. */
void session_touch(struct session *s);
/** lease_on_heartbeat() - measure the heartbeat's lateness, renew the lease and answer. */
void lease_on_heartbeat(struct session *s, const Swarm__V1__Heartbeat *heartbeat);
/** lease_on_close() - the stream has ended. @err is NULL if either side ended it on purpose. */
void lease_on_close(struct session *s, const struct sw_err *err);
/** lease_on_refused() - the node is too old for a session. It counts as alive while it keeps asking. */
void lease_on_refused(struct session *s);
/** lease_is_responsive() - true if the node has a session and its heartbeats are not overdue. */
bool lease_is_responsive(const struct session *s);
/** lease_retry() - the down or disconnected state could not be written: try again at the next
 * check, unless the node has come back. */
void lease_retry(struct session *s);
/** lease_on_stopping() - the node's data plane says that it is stopping its tasks. A disconnected node is
 * then down at once, because its HTTPS proxy accepts connections for only three more seconds. */
void lease_on_stopping(struct session *s);
/** lease_defer() - call register_node() at a later check if @s->put_off is still set. */
void lease_defer(struct session *s);

#endif

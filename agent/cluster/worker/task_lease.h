/* SPDX-License-Identifier: Apache-2.0
 * task_lease.h - obtains and renews the leases of this node's exclusive tasks, and passes them to
 * their shims. See manager/service/exclusive/README.md. Private to the folder. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_TASK_LEASE_H
#define SWARM_AGENT_CLUSTER_WORKER_TASK_LEASE_H

#include "common/base/list.h"
#include "common/io/timer.h"

struct unit;
struct worker;

struct task_lease {      /* of one unit */
    struct sw_list link; /* task_leases.units, while the task waits to start or runs */
    int64_t stop_at_ns;  /* as last sent to the shim, by boottime_ns(); 0: never */
    char *refusal;       /* the leader's last reason, or NULL */
};

struct task_leases { /* of the worker */
    struct sw_list units;
    struct sw_timer timer;      /* for the next request */
    struct sw_rpc_stream *call; /* the unanswered request, or NULL */
    int64_t sent_ns;            /* when it was sent, by boottime_ns() */
    uint64_t retry_ms;
};

void task_leases_init(struct worker *w);
void task_leases_fini(struct worker *w);
/** task_leases_on_session() - ask the leader of a new session, without waiting for the previous one. */
void task_leases_on_session(struct worker *w);

/** task_lease_check() - call this before each task_step(). Return: true if it has blocked the start
 * because the task has no lease. */
bool task_lease_check(struct unit *u);
/** task_lease_remove() - stop renewing the lease of @u, if it has one. */
void task_lease_remove(struct unit *u);

#endif

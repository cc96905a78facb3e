/* SPDX-License-Identifier: Apache-2.0
 * verdict.h - whether a service or a drain is as requested: ready, pending or failed, and why. Pure.
 *
 * The input is plain data, so that a manager can take it from its view, and a client from the API of
 * a leader that does not serve verdicts. Tasks are added one by one, so the work can be sliced.
 *
 * A replica is a slot, or a node of a global service. A task with a health check is running only
 * once it is healthy. */
#ifndef SWARM_COMMON_RULES_SERVICE_VERDICT_H
#define SWARM_COMMON_RULES_SERVICE_VERDICT_H

#include <stdbool.h>

#include "common/base/buf.h"
#include "common/base/map.h"
#include "common/base/time.h"

#define SW_LOOP_FAILURES  3 /* of one replica within the window are a crash loop */
#define SW_LOOP_WINDOW_MS 300000
#define SW_LOOP_UPTIME_NS (30 * SW_NS_PER_S) /* shows that an earlier crash loop has ended */
/* The orchestrator acts a moment after a request, so a result must be seen for this long. */
#define SW_SETTLE_NS SW_NS_PER_S
/* A node checks every 10 s whether it can hold a replicated volume, and DRBD may just have been installed. */
#define SW_BLOCKED_SETTLE_NS (12 * SW_NS_PER_S)
/* The leader knows by then that a port refuses connections: a round of agent/https/proxy/probe.c and the
 * grace period of manager/https/policy/failures.h. It is also ample for a route to change its owner. */
#define SW_ROUTE_SETTLE_NS (10 * SW_NS_PER_S)

struct sw_verdict_service {
    uint64_t replicas; /* or the completions of a job; unused if it is global */
    bool is_global, is_job;
    bool is_idle;          /* it is stopped, skipped, or a job with a schedule */
    bool is_skipped;       /* it runs once, and a rollback has restored it without running it */
    bool completes;        /* an exit with 0 is final */
    bool never_restarts;   /* the restart condition is "none" */
    bool limits_attempts;  /* of restarts */
    bool is_updating;      /* or rolling back */
    bool is_paused;        /* its update, by a failure */
    bool awaits_promotion; /* only the canaries are expected to be up to date */
    int64_t monitor_ns;    /* of the update or rollback; 0 for the default */
    bool until_complete;   /* if it completes, running is not enough */
    bool is_partial;       /* examine only the replicas whose tasks are added, and no update */
};

enum sw_task_phase {
    SW_PHASE_STARTING, /* any state before "running" */
    SW_PHASE_RUNNING,
    SW_PHASE_COMPLETE,
    SW_PHASE_FAILED, /* or rejected */
    SW_PHASE_STOPPED,
};

struct sw_verdict_task {
    uint64_t key; /* chosen by the caller; not 0 */
    uint64_t replica;
    enum sw_task_phase phase;
    bool is_wanted;   /* it has not been told to stop, and its node is not down */
    bool is_obsolete; /* it belongs to an earlier run or a removed replica */
    bool is_outdated; /* it has an earlier specification */
    bool is_recent;   /* it reached its phase in the period that the caller asks about */
    bool has_error, is_without_data;
    bool is_blocked; /* no node can hold its replicated volume */
    bool node_is_ready, node_is_active;
    int64_t uptime_ns;
    /* Of its replica: in that period, and in SW_LOOP_WINDOW_MS before it. */
    unsigned failures, earlier_failures;
    /* Unless its replica is available: since when it is not, and when that is a failure. The latest
     * times of a replica's tasks count. 0: unknown. */
    int64_t unavailable_ms, deadline_ms;
};

enum sw_verdict_state {
    SW_VERDICT_READY,
    SW_VERDICT_PENDING,
    /* The others are failures. */
    SW_VERDICT_WITHOUT_DATA,
    SW_VERDICT_CRASH_LOOP,
    SW_VERDICT_NOT_RESTARTED,
    SW_VERDICT_PAUSED,
    SW_VERDICT_UNAVAILABLE, /* a replica is past its deadline */
    SW_VERDICT_BLOCKED,     /* by a volume */
    /* Only of a drain. */
    SW_VERDICT_NOT_DRAINED,
    SW_VERDICT_NODE_DOWN,
};

struct sw_verdict { /* set @service and zero the rest; release with sw_verdict_fini() */
    struct sw_verdict_service service;

    /* The results of sw_verdict_finish(). Replicas are counted whatever their specification, and on a
     * disconnected node by their last known state. Times and keys are 0 if there is none. */
    enum sw_verdict_state state;
    uint64_t desired, running;
    uint64_t available; /* running, or complete and not to be restarted */
    int64_t first_unavailable_ms, last_unavailable_ms, deadline_ms;
    int64_t uptime_ns; /* of the youngest running task; INT64_MAX if there is none */
    uint64_t cause;    /* the task whose error belongs in the description */
    uint64_t failed;   /* the last recent task that failed, even if it is outdated */
    /* Of the current specification, whatever the state. */
    uint64_t up;             /* the number of replicas that run or have completed */
    uint64_t waiting;        /* a task that should run or complete, and does not yet */
    uint64_t not_restarted;  /* a task whose failure is final */
    int64_t monitor_left_ns; /* until all that run have lasted for long enough */

    /* private */
    struct sw_verdict_replica *replicas;
    struct sw_map positions; /* sw_verdict_task.replica -> its index in @replicas, plus 1 */
    size_t capacity;
    uint64_t expected, complete; /* replicas with the current specification */
    uint64_t leaving, outdated, live;
    uint64_t without_data, blocked;
};

/** sw_verdict_add() - add the tasks of the service, oldest first. */
void sw_verdict_add(struct sw_verdict *v, const struct sw_verdict_task *t);
/** sw_verdict_finish() - set the results, once. @now_ms is compared with the deadlines; 0 ignores them. */
void sw_verdict_finish(struct sw_verdict *v, int64_t now_ms);
void sw_verdict_fini(struct sw_verdict *v); /* leaves it all zero */

struct sw_verdict_cause { /* the task sw_verdict.cause, in the words of the API; all borrowed */
    const char *state, *error;
    const char *hostname, *node_state; /* "" if it has no node */
};

/** sw_verdict_describe() - append the reason for the state. @cause is NULL if there is no such task. */
void sw_verdict_describe(const struct sw_verdict *v, const struct sw_verdict_cause *cause,
                         struct sw_buf *out);
/** sw_verdict_name() - static, as in the API. */
const char *sw_verdict_name(enum sw_verdict_state state);

struct sw_drain {                      /* the texts are borrowed, and NULL if there is none */
    bool is_drained, is_down;          /* the node */
    uint64_t tasks;                    /* on it, that have not ended */
    const char *volume, *volume_state; /* one that is being moved, or has its primary there */
    bool is_moving;                    /* any volume */
    const char *error;                 /* why a volume cannot be moved */
    int64_t error_ns;                  /* for how long */
    bool replacement_is_pending,
        replacement_has_failed; /* by the verdicts on the replicas that left */
};

/** sw_drain_verdict() - set @state and append the @reason.
 * Return: false, without output, if the verdict on the replacements is also that on the drain. */
bool sw_drain_verdict(const struct sw_drain *d, enum sw_verdict_state *state,
                      struct sw_buf *reason);

#endif

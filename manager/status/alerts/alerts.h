/* SPDX-License-Identifier: Apache-2.0
 * alerts.h - send the begin and the end of the cluster's problems to webhooks, and ping heartbeats.
 *
 * Every manager has one struct alerts. While the cluster has no webhook, it has no timer and does not
 * observe the view. Loop thread only. */
#ifndef SWARM_MANAGER_STATUS_ALERTS_ALERTS_H
#define SWARM_MANAGER_STATUS_ALERTS_ALERTS_H

#include "manager/leader/node_request.h"
#include "manager/leader/runner.h"
#include "manager/state/consensus/consensus.h"
#include "manager/view/view.h"

struct problem_monitor;
struct alerts; /* opaque */

struct alerts_options { /* all borrowed */
    struct uv_loop_s *loop;
    struct view *view;
    struct problem_monitor *problems;
    const struct node_conns *conns;
    /** read_barrier() - consensus_read_barrier(). */
    int (*read_barrier)(void *arg, consensus_done_cb *done, void *done_arg, struct sw_err *err);
    /** swarm_id() - the cluster's ID, which is known even while the view is empty. */
    struct sw_id (*swarm_id)(void *arg);
    /** self() - this manager's node; NULL while the view is not loaded. */
    const struct view_node *(*self)(void *arg);
    /** reports_quorum() - true if this manager, and not another one that it can reach, is to report
     * that there is no leader. */
    bool (*reports_quorum)(void *arg);
    /** own_state() - what save_own_state() last saved, also before a restart; borrowed, or NULL. */
    const Swarm__V1__Alerts *(*own_state)(void *arg);
    /** save_own_state() - replace that state with @state, which is owned and may be NULL. */
    void (*save_own_state)(void *arg, Swarm__V1__Alerts *state);
    /** own_webhooks(), save_own_webhooks() - likewise for the result of alert_local_webhooks(), which
     * is secret. */
    const Swarm__V1__Alerts *(*own_webhooks)(void *arg);
    void (*save_own_webhooks)(void *arg, Swarm__V1__Alerts *webhooks);
    void *arg;
};

extern const struct leader_loop_ops alerts_loop_ops;

/** alerts_new() - the state for alerts_loop_ops. @o is copied. */
struct alerts *alerts_new(struct leader_loop *loop, const struct alerts_options *o);
/** alerts_stop() - stop reporting this manager's own problems, which does not depend on the runner.
 * Call it before runner_free(). */
void alerts_stop(struct alerts *a);

/** alerts_changed() - the cluster object or a hold has changed. An observer of the view may call it. */
void alerts_changed(struct alerts *a);
/** alerts_set_leader() - whether this manager knows of a leader, which may be itself. The first call
 * begins the wait for one. */
void alerts_set_leader(struct alerts *a, bool has_leader);
/** alerts_set_unwritable() - this manager has been unable to store changes since @since_ms, because of
 * @error, which is copied. With 0 it can store them. Until the first call, that is unknown: no
 * heartbeat is pinged, and an earlier alert does not end. */
void alerts_set_unwritable(struct alerts *a, int64_t since_ms, const char *error);
/** alerts_is_reporting() - true if this manager has yet to announce that it cannot write, or is due to
 * post a message of its own. */
bool alerts_is_reporting(const struct alerts *a);

/** alerts_describe() - add what only the leader knows of its pings to @w, a copy of a stored
 * webhook. */
void alerts_describe(const struct alerts *a, Swarm__V1__AlertWebhook *w);

#endif

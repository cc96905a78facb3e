/* SPDX-License-Identifier: Apache-2.0
 * alerts.h - send the begin and the end of the cluster's problems to webhooks.
 *
 * Every manager has one struct alerts. While the cluster has no webhook, it has no timer and does not
 * observe the view. Loop thread only. */
#ifndef SWARM_MANAGER_ALERTS_ALERTS_H
#define SWARM_MANAGER_ALERTS_ALERTS_H

#include "common/rpc/rpc.h"
#include "manager/leader/proposer.h"
#include "manager/view/view.h"

struct sw_turn_queue;
struct alerts; /* opaque */

struct alerts_options { /* all borrowed */
    struct uv_loop_s *loop;
    struct sw_turn_queue *turns; /* may be NULL */
    struct view *view;
    struct proposer *proposer;
    bool (*is_leader)(void *arg);
    /** self() - this manager's node; NULL while the view has not caught up after the start. */
    const struct view_node *(*self)(void *arg);
    /** agent_conn() - a connection to a swarmd that can post a message; NULL if there is none.
     * @attempts: how often the message has failed so far */
    struct sw_rpc_conn *(*agent_conn)(void *arg, uint32_t attempts);
    /** reports_quorum() - true if this manager, and not another one that it can reach, is to report
     * that there is no leader. */
    bool (*reports_quorum)(void *arg);
    /** own_state() - what save_own_state() last saved, also before a restart; borrowed, or NULL. */
    const Swarm__V1__Alerts *(*own_state)(void *arg);
    /** save_own_state() - replace that state with @state, which is owned and may be NULL. */
    void (*save_own_state)(void *arg, Swarm__V1__Alerts *state);
    void *arg;
};

/** alerts_new() - @o is copied. Release the result with alerts_free(). */
struct alerts *alerts_new(const struct alerts_options *o);
/** alerts_stop() - cancel all work, and start none from now on. */
void alerts_stop(struct alerts *a);
/** alerts_free() - call it after alerts_stop(), when the proposer has nothing pending. */
void alerts_free(struct alerts *a);

/** alerts_changed() - the cluster object has changed, or this manager has gained or lost the
 * leadership. It may be called from an observer of the view. */
void alerts_changed(struct alerts *a);
/** alerts_set_leader() - whether this manager knows of a leader, which may be itself. */
void alerts_set_leader(struct alerts *a, bool has_leader);

#endif

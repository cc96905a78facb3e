/* SPDX-License-Identifier: Apache-2.0
 * session.h - this node's session with the leader.
 *
 *   IDLE --start--> DIALING --up--> OPENING --first message of the leader--> UP
 *                      ^--------------- lost, refused: back-off ---------------/
 *
 * The leader is looked for among the known managers: the last known leader first, then in turn; a
 * manager that does not lead says who does. Losing the session changes nothing on the node.
 * One loop thread. */
#ifndef SWARM_AGENT_CLUSTER_SESSION_SESSION_H
#define SWARM_AGENT_CLUSTER_SESSION_SESSION_H

#include <stdbool.h>

#include "agent/cluster/session/table_receiver.h"
#include "common/crypto/identity.h"
#include "common/rpc/rpc.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct session; /* opaque */

struct session_options {
    struct uv_loop_s *loop; /* borrowed */
    /** identity() - as of now; borrowed. */
    struct sw_identity *(*identity)(void *arg);
    /** describe() - this node as of now; returned, pb_free(). NULL: memory is gone. */
    Swarm__V1__NodeDescription *(*describe)(void *arg);
    /** complete_request() - fill in `restarting`, `machine` and `spare` for a new session. May be NULL. */
    void (*complete_request)(void *arg, Swarm__V1__SessionRequest *request);
    /** on_down() - the leader's message, in order; borrowed. Assignments come in slices of a few
     * tasks, one per turn of the loop (task_receiver.h), and the first of a session is complete.
     * Its tables go to @tables first. */
    void (*on_down)(void *arg, const Swarm__V1__SessionDown *down);
    struct table_sink tables;
    /** on_acknowledge() - the leader waits for session_acknowledge(), which is to be called when all
     * tables received so far are in effect. This replaces an earlier request. */
    void (*on_acknowledge)(void *arg);
    /** on_state() - the session is up or not; with why it is not. */
    void (*on_state)(void *arg, bool up, const struct sw_err *err);
    /** on_refused() - this node is no longer a member (it was removed or its certificate was
     * revoked). SW_E_PRECONDITION means instead that it must renew its certificate first, and
     * SW_E_UNSUPPORTED that its release does not work with the leader's. */
    void (*on_refused)(void *arg, const struct sw_err *err);
    /** on_duplicate() - the session was refused because the machine @first (borrowed) runs as this
     * node. It is retried unless the owner stops it. May be NULL. */
    void (*on_duplicate)(void *arg, const Swarm__V1__Machine *first);
    const char *boot_id; /* the kernel's; borrowed, may be NULL */
    /** verify() - final check of the manager that answered. Return: 0 to accept it, < 0 to refuse
     * it. May be NULL. */
    int (*verify)(void *arg, const struct sw_rpc_peer *peer, struct sw_err *err);
    /** reach() - where to dial for a manager's @address: that of this very node may be one that
     * only others reach. Valid for the call. May be NULL. */
    const char *(*reach)(void *arg, const char *address);
    /** self() - the address that this node advertises now; it replaces this node's entry in the
     * list of managers. After an address change the cluster reports the old address until the
     * node's manager has announced the new one, which may require this session. May be NULL. */
    const char *(*self)(void *arg);
    uint64_t faith_ms;                   /* grace period of session_told(); 0 means 10 seconds */
    const struct sw_rpc_method *methods; /* what the leader may call; borrowed */
    size_t n_methods;
    void *arg;
};

struct session *session_new(const struct session_options *o);
void session_free(struct session *s);

/** session_start() - @managers: "host:2377", copied. The owner is assumed to have no tables. */
void session_start(struct session *s, const char *const *managers, size_t n);
void session_stop(struct session *s);
/** session_again() - close and connect anew, with the identity as of now. */
void session_again(struct session *s);
/** session_renew() - like session_again(), but calls that are in flight or are made during the
 * reconnect still get their replies. */
void session_renew(struct session *s);
bool session_is_up(const struct session *s);
/** session_is_sending() - true if session messages are still queued, so that a call made now could
 * overtake them. */
bool session_is_sending(const struct session *s);
/** session_down_ms() - how long the session has been down; 0 if it is up. */
uint64_t session_down_ms(const struct session *s);
/** session_told() - handle a manager's announcement of the managers' addresses. It is ignored while
 * the session is up and for faith_ms after it went down, which is normally enough to find a new
 * leader. The delay matters because a partitioned manager that was restarted with
 * --force-new-cluster announces itself too. */
void session_told(struct session *s, const Swarm__V1__SessionInfo *info);
/** session_leader_address() - the address of the session's other end, borrowed until the loop's next
 * turn; NULL if the session is down. */
const char *session_leader_address(const struct session *s);
/** session_managers() - as known now; borrowed until the loop's next turn. */
size_t session_managers(const struct session *s, const char *const **out);

/** session_report() - a task's status, sent with others of the same moment. While the session is
 * down nothing is kept: after every new session all statuses are reported anew by the owner. */
void session_report(struct session *s, uint64_t task, const Swarm__V1__TaskStatus *status);
/** session_acknowledge() - answer the last on_acknowledge(). Does nothing if the session has ended
 * since. */
void session_acknowledge(struct session *s);
/** session_announce() - send NodeUp.announcement. @networks is borrowed. Return: false if no answer
 * will come, because the session is down. */
bool session_announce(struct session *s, uint64_t number, const uint64_t *networks, size_t n);
/** session_report_usage() - answer SessionDown.sample with @report, which is borrowed. Does nothing
 * if the session is down. */
void session_report_usage(struct session *s, Swarm__V1__TaskUsageReport *report);
/** session_report_move() - send NodeUp.volume_move with @report, which is borrowed. Does nothing if
 * the session is down. */
void session_report_move(struct session *s, Swarm__V1__VolumeMoveReport *report);
/** session_report_topic() - likewise for NodeUp.topic. */
void session_report_topic(struct session *s, Swarm__V1__TopicMessage *message);
/** session_tell_names() - while this node is a manager, send the image names from @names() with
 * each node description. The session releases the result, which may be NULL, with pb_free(). */
void session_tell_names(struct session *s, Swarm__V1__ImageNames *(*names)(void *arg), void *arg);
/** session_set_file_systems() - send the file systems of @usage, which is copied, with the next
 * heartbeat and with the first one of each later session. */
void session_set_file_systems(struct session *s, const Swarm__V1__NodeUsage *usage);
/** session_describe() - the description changed: send it. */
void session_describe(struct session *s);
/** session_data_keys() - public halves of the overlay's keys, signed. Kept for later sessions. */
void session_data_keys(struct session *s, size_t n, Swarm__V1__NodeDataKey *const *keys);
/** session_sign_keys() - sign the stored data keys again, for the next session. Return: 0, or the
 * first error of @sign. */
[[nodiscard]] int session_sign_keys(struct session *s,
                                    int (*sign)(void *arg, Swarm__V1__NodeDataKey *key), void *arg);
void session_epoch_installed(struct session *s, uint64_t epoch);

/** session_conn() - the connection to the leader, borrowed until control returns to the loop.
 * Return: NULL if the session is down. */
struct sw_rpc_conn *session_conn(const struct session *s);
/** session_open() - open a stream to the leader. Return: as sw_rpc_stream_open(); SW_E_UNAVAILABLE
 * if the session is down. */
[[nodiscard]] int session_open(struct session *s, struct sw_rpc_stream **out,
                               const struct sw_rpc_open *open, struct sw_err *err);
/** session_call() - make an RPC call to the leader. Return: as sw_rpc_call(); SW_E_UNAVAILABLE if
 * the session is down. On a manager, that also cuts the reconnect back-off short. */
[[nodiscard]] int session_call(struct session *s, const struct sw_rpc_call *call,
                               struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * session_priv.h - struct session, shared by session.c and managers.c. */
#ifndef SWARM_AGENT_CLUSTER_SESSION_SESSION_PRIV_H
#define SWARM_AGENT_CLUSTER_SESSION_SESSION_PRIV_H

#include "agent/cluster/session/leader_search.h"
#include "agent/cluster/session/report_queue.h"
#include "agent/cluster/session/session.h"
#include "agent/cluster/session/task_receiver.h"
#include "agent/cluster/session/usage.h"
#include "common/base/strs.h"
#include "common/io/backoff.h"
#include "common/io/timer.h"
#include "common/io/turn.h"

enum state { IDLE, DIALING, OPENING, UP };

struct session {
    struct session_options o;
    enum state state;
    struct sw_rpc_conn *conn;
    /* the connection before session_renew(); it carries calls until the new one is UP */
    struct sw_rpc_conn *last;
    struct sw_timer linger; /* closes @last */
    struct sw_rpc_stream *stream;
    struct sw_timer retry;
    struct sw_timer beat;
    struct sw_timer flush;
    struct sw_backoff backoff;
    struct sw_strs managers; /* their addresses */
    size_t next;             /* index of the next manager to dial */
    int leader;              /* index of the reported leader; -1 if unknown */
    uint64_t heartbeat_ms;
    uint64_t fast_heartbeat_ms; /* 0 if the leader does not answer heartbeats */
    struct leader_search search;
    char tried_leader[SW_RPC_ADDRESS_MAX]; /* the last reported leader that was dialed */
    int64_t down_ns;                       /* monotonic time at which the session went down */
    int64_t hurried_ns; /* monotonic time at which a call last skipped the back-off */
    struct usage usage;
    Swarm__V1__NodeUsage *disks; /* only its file systems are used; may be NULL */
    uint64_t sequence;
    uint64_t to_acknowledge; /* the sequence number of the leader's unanswered request; 0: none */
    bool acknowledging;      /* the request has been passed to the owner */
    bool disks_sent;         /* in this session */
    struct table_receiver tables;
    struct task_receiver tasks;
    struct sw_turn slice;           /* passes on the next slice of @tasks */
    struct report_queue reports;    /* waiting for @flush, or for credit */
    bool full;                      /* the stream has no credit for @reports */
    Swarm__V1__DataKeyUpdate *keys; /* last known */
    bool keys_late;                 /* they changed after the session's request was sent */
    bool description_late;
    Swarm__V1__ImageNames *(*names)(void *arg);
    void *names_arg;
};

/* session.c */
/** session_cluster_is_large() - true if the last leader's heartbeat interval shows that the cluster
 * has thousands of nodes. */
bool session_cluster_is_large(const struct session *s);
/** session_move() - end the session and dial the leader that @info names. */
void session_move(struct session *s, const Swarm__V1__SessionInfo *info);

/* managers.c */
/** session_manager_address() - the address of @m as it appears in the list of managers. */
const char *session_manager_address(const struct session *s, const Swarm__V1__ManagerPeer *m);
/** session_keep_managers() - replace the known managers with a copy of @list; forget the leader. */
void session_keep_managers(struct session *s, const char *const *list, size_t n);
/** session_learn_managers() - replace the known managers and the leader with those in @info. The
 * old list stays if @info has no address. */
void session_learn_managers(struct session *s, const Swarm__V1__SessionInfo *info);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * session_priv.h - a session from the inside. */
#ifndef SWARM_AGENT_SESSION_SESSION_PRIV_H
#define SWARM_AGENT_SESSION_SESSION_PRIV_H

#include "agent/session/session.h"
#include "agent/session/usage.h"
#include "common/base/strs.h"
#include "common/io/backoff.h"
#include "common/io/timer.h"

enum state { IDLE, DIALING, OPENING, UP };

struct session {
    struct session_options o;
    enum state state;
    struct sw_rpc_conn *conn;
    struct sw_rpc_conn *last; /* before session_renew(): it carries calls until the next is UP */
    struct sw_timer linger;   /* then it is closed */
    struct sw_rpc_stream *stream;
    struct sw_timer retry;
    struct sw_timer beat;
    struct sw_timer flush;
    struct sw_backoff backoff;
    struct sw_strs managers; /* their addresses */
    size_t next;             /* whom to try next */
    int leader;              /* index of the one said to lead, -1: unknown */
    uint64_t heartbeat_ms;
    int64_t down_ns;    /* monotonic: since when it is not UP */
    int64_t hurried_ns; /* likewise: when a call last cut a pause short */
    struct usage usage;
    uint64_t sequence;
    Swarm__V1__StatusUpdate *statuses; /* waiting for the flush */
    Swarm__V1__DataKeyUpdate *keys;    /* last known */
    bool keys_late;                    /* they changed after the session's request was sent */
    bool description_late;
    Swarm__V1__ImageNames *(*names)(void *arg);
    void *names_arg;
};

/* managers.c */
/** session_keep_managers() - @list, copied, in place of those known. Return: 0; -ENOMEM. */
int session_keep_managers(struct session *s, const char *const *list, size_t n);
/** session_learn_managers() - the same of what a manager says, with the leader. Without memory, or
 * without any, those known stay. */
void session_learn_managers(struct session *s, const Swarm__V1__SessionInfo *info);

#endif

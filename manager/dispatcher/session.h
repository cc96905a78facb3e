/* SPDX-License-Identifier: Apache-2.0
 * session.h - one node as the dispatcher knows it (private to the folder).
 *
 *   ABSENT --stream opened--> OPENING --registered--> UP --stream gone--> ABSENT
 *      \--------------------- lease ran out, in any state -------------> the node is DOWN
 *
 * Every message of the node renews its lease. The lease outlives the stream, so a node agent that
 * restarts within it keeps its tasks (lease.h). */
#ifndef SWARM_MANAGER_DISPATCHER_SESSION_H
#define SWARM_MANAGER_DISPATCHER_SESSION_H

#include "common/base/list.h"
#include "common/base/map.h"
#include "manager/dispatcher/admission.h"
#include "manager/dispatcher/dispatcher.h"
#include "manager/dispatcher/drain.h"
#include "manager/dispatcher/image/names.h"
#include "manager/dispatcher/image/node_index.h"
#include "manager/dispatcher/image/release.h"
#include "manager/dispatcher/lease.h"
#include "manager/dispatcher/push.h"
#include "manager/dispatcher/status.h"
#include "manager/dispatcher/task_usage.h"
#include "manager/dispatcher/topic.h"
#include "manager/dispatcher/write_limit.h"
#include "manager/leader/node_request.h"

struct session {
    struct sw_list link; /* dispatcher.sessions */
    struct dispatcher *d;
    uint64_t node;
    struct sw_rpc_stream *stream; /* NULL: absent */
    struct sw_rpc_peer peer;      /* the peer of the most recent stream */
    bool up;                      /* registered: pushes go out */
    bool writing;                 /* a transaction about this node is under way */
    bool has_machine_key;         /* the most recent stream has proved @machine_key */
    uint8_t machine_key[SW_KEY_BYTES];
    struct admission admission;
    struct lease lease;
    struct write_limit writes; /* rate limit for writes of its node object */
    struct write_limit renewals;
    struct write_limit reboots; /* see reboot.h */
    /* monotonic time after which @said is written even if nothing waits for it */
    int64_t describe_ns;
    bool describing;            /* the transaction in progress has a new description */
    bool put_off;               /* @request or @said is deferred by the rate limit */
    bool warned;                /* an oversized report has been logged */
    Swarm__V1__NodeUsage *used; /* NULL until the first heartbeat of this stream */
    bool has_clock;
    int64_t clock_ns; /* if @has_clock: the node's wall clock minus our monotonic clock */
    struct outbox out;
    struct drain_session drain;
    struct task_usage usage;
    struct released_images released;
    bool greeted;                       /* the first message of this stream was read */
    Swarm__V1__SessionRequest *request; /* to be written to the store */
    Swarm__V1__SessionRequest *sent;    /* being written */
    Swarm__V1__NodeDescription *said;   /* the latest description, until it is in the store */
};

struct dispatcher {
    struct uv_loop_s *loop;
    struct view *view;
    struct proposer *proposer;
    struct dispatcher_options o;
    struct node_conns conns; /* only the sessions */
    struct view_observer observer;
    struct status_queue *statuses;
    struct names *names;
    struct image_index *images;
    struct image_copies *copies; /* NULL on a follower */
    struct sw_list sessions;
    struct sw_map by_node;
    struct leases leases;
    struct push push;
    struct drains drains;
    struct dispatcher_topic topics[SW_TOPICS];
    bool leading;
};

struct session *session_get(struct dispatcher *d, uint64_t node); /* made when absent */
void session_free(struct session *s);
/* session_detach() - the stream is gone: forget what was to be sent. */
void session_detach(struct session *s);
/* session_close() - end the stream with an error, keep the lease. */
void session_close(struct session *s, const struct sw_err *err);

/* topics_on_change() - topic.c: pass @change to the topics. */
void topics_on_change(struct dispatcher *d, const struct view_change *change);
/* session_fill_topics() - topic.c: add the desired states that have changed for the node @n. */
void session_fill_topics(struct session *s, Swarm__V1__SessionDown *down);
/* session_on_report() - topic.c: pass @report, which is borrowed, to its feature. */
void session_on_report(struct session *s, enum sw_topic topic, const void *report);
/* session_on_topic() - topic.c: likewise for an encoded report. A malformed one closes the session. */
void session_on_topic(struct session *s, const Swarm__V1__TopicMessage *m);

/* session_note_usage() - usage.c: record the usage and the time in @heartbeat, which is borrowed. */
void session_note_usage(struct session *s, const Swarm__V1__Heartbeat *heartbeat);

/* register.c: what a session writes about its node. */
void register_node(struct session *s); /* READY, address, description, keys */
/* register_describe() - queue the description @d (owned, may be NULL) for the next
 * register_node(). */
void register_describe(struct session *s, Swarm__V1__NodeDescription *d);
/* register_drop_updates() - forget the deferred updates, which would mark the node ready again. */
void register_drop_updates(struct session *s);
void register_down(struct session *s); /* the lease ran out: DOWN, or DISCONNECTED (lease.h) */
/* register_refused() - the node runs a release that is too old. Unless it is down, it becomes
 * DISCONNECTED, so that it keeps its tasks and gets no others. */
void register_refused(struct session *s, const char *why);

#endif

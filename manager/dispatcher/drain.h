/* SPDX-License-Identifier: Apache-2.0
 * drain.h - tell a stopping task's node when the other nodes no longer route to the task (private
 * to the folder).
 *
 * When a task stops serving, its node is told to delay the stop signal (SessionDown.draining). Each
 * network of the task then has a round, in which every member acknowledges that it has applied its
 * tables. After the last of these rounds, the node is told to continue (SessionDown.drained).
 *
 * A network has one round at a time. The tasks that stop meanwhile share the next one, so the members
 * are visited once per round and not once per task. A round does not wait for nodes that are down,
 * or that have missed a deadline and have not answered since.
 *
 * A node's HTTPS proxy may still have requests for a task when it acknowledges. It lists such tasks as
 * busy (proxy.proto), and only those wait on, so one long request does not delay the round.
 *
 * The same rounds tell a node when the others know its new container (NodeUp.announcement).
 *
 * Nothing is stored. If the leader changes or memory runs out, the task's node continues after a
 * deadline of its own. */
#ifndef SWARM_MANAGER_DISPATCHER_DRAIN_H
#define SWARM_MANAGER_DISPATCHER_DRAIN_H

#include <stdbool.h>

#include "common/base/buf.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define DRAIN_ROUND_MS 5000 /* the deadline of a round */

struct dispatcher;
struct session;

struct drains {               /* part of the dispatcher */
    struct sw_list networks;  /* those with a round or with tasks that wait for one */
    struct sw_map by_network; /* the same by key */
    struct sw_map by_round;   /* and by the number of their round */
    uint64_t rounds;          /* rounds so far */
    struct sw_map busy;       /* by task: those that a session lists as busy */
};

/* Part of a session. It outlives the stream, because a node routes while its swarmd restarts. The
 * buffers are arrays of uint64_t. */
struct drain_session {
    bool late;              /* it has missed a deadline, so new rounds do not wait for it */
    bool must_ask;          /* SessionDown.acknowledge is to be sent */
    uint64_t asked;         /* the sequence number of the unanswered request; 0: none */
    struct sw_buf rounds;   /* the rounds that wait for the node, oldest first */
    size_t n_covered;       /* how many of them the answer to @asked completes */
    struct sw_buf draining; /* tasks for the next message */
    struct sw_buf drained;
    struct sw_buf busy;      /* the node's last ProxyBusyTasks */
    size_t announcing;       /* announcements that wait for a round */
    struct sw_buf announced; /* their numbers, for the next message */
};

/** drains_clear() - forget all rounds and free all memory. */
void drains_clear(struct drains *all);
/** drains_on_change() - call it for every change of the view while leading. */
void drains_on_change(struct dispatcher *d, const struct view_change *change);
/** drains_run() - begin the rounds that are due and end those past their deadline. The catalog must
 * exist. Return: the monotonic time of the next call; INT64_MAX if there is nothing to wait for. */
int64_t drains_run(struct dispatcher *d, int64_t now_ns);

/** drain_on_open() - a stream begins. */
void drain_on_open(struct session *s);
/** drain_on_applied() - handle NodeUp.applied. A number that was not asked for is ignored. */
void drain_on_applied(struct session *s, uint64_t sequence);
/** drain_on_announcement() - handle NodeUp.announcement, which is borrowed. It is ignored if the
 * node has too many outstanding. */
void drain_on_announcement(struct session *s, const Swarm__V1__Announcement *a);
/** drain_on_busy() - dispatcher_topic.on_report() of SW_TOPIC_BUSY_TASKS. */
void drain_on_busy(void *dispatcher, uint64_t node, const void *report);
/** drain_forget() - stop waiting for the node, and free the session's buffers. */
void drain_forget(struct session *s);
/** drain_fill_tasks() - move the session's lists of tasks into @down. */
void drain_fill_tasks(struct session *s, Swarm__V1__SessionDown *down);
/** drain_take_request() - call it when message @sequence brings the node's tables up to date.
 * Return: the value of its field `acknowledge`. */
bool drain_take_request(struct session *s, uint64_t sequence);

#endif

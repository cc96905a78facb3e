/* SPDX-License-Identifier: Apache-2.0
 * topic.h - a feature's own messages in the session with the leader. The leader's side is
 * manager/dispatcher/topic.h. Loop thread only. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_TOPIC_H
#define SWARM_AGENT_CLUSTER_MEMBER_TOPIC_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

#include "proto/topic.h"

struct member;

struct member_topic {
    /**
     * on_desired() - the leader's complete desired state for this node
     * @desired:     a borrowed message of @desired_type; NULL if the leader has none
     * @new_session: this is the start of a session, and the leader may know no earlier report
     *
     * It is called at the start of every session and for each change, before the tasks of the same
     * message are assigned. For SW_TOPIC_VOLUME_MOVES, it is called after that, and never with
     * NULL.
     */
    void (*on_desired)(void *arg, const void *desired, bool new_session);
    /** on_left() - the node has left its swarm, or starts without one. May be NULL. */
    void (*on_left)(void *arg);
    /** on_refused() - the managers say that the node was removed. May be NULL. */
    void (*on_refused)(void *arg);
    const ProtobufCMessageDescriptor *desired_type;
    void *arg;
};

/** member_set_topic() - register @handler, which is copied, before member_start(). */
void member_set_topic(struct member *m, enum sw_topic topic, const struct member_topic *handler);
/** member_has_topic() - true if the last desired state of the registered @topic was not NULL. */
bool member_has_topic(const struct member *m, enum sw_topic topic);
/** member_report_topic() - send the message @report (borrowed) to the leader. It is dropped if the
 * session is down, and is not acknowledged. */
void member_report_topic(struct member *m, enum sw_topic topic, const void *report);

#endif

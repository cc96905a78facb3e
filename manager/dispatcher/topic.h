/* SPDX-License-Identifier: Apache-2.0
 * topic.h - a feature's own messages in the sessions between the leader and the nodes.
 *
 * For each topic, the leader sends a node its complete desired state: in the first message of a
 * session, and again when the feature marks it and it differs from what was last sent. The state is
 * built when the stream has credit, so a node may skip intermediate states. It can arrive before the
 * node's network tables and tasks.
 *
 * SW_TOPIC_VOLUME_MOVES is sent after every mark, even if it has not changed.
 *
 * The node's side is agent/cluster/member/topic.h. Loop thread only. */
#ifndef SWARM_MANAGER_DISPATCHER_TOPIC_H
#define SWARM_MANAGER_DISPATCHER_TOPIC_H

#include <protobuf-c/protobuf-c.h>
#include <stdint.h>

#include "proto/topic.h"

struct dispatcher;
struct view_change;

struct dispatcher_topic {
    /** desired() - the state for @node, returned (pb_free()); NULL if it has none. May be NULL. */
    void *(*desired)(void *arg, uint64_t node);
    /** on_change() - on the leader, the view has changed: mark the nodes that it affects. May be
     * NULL. */
    void (*on_change)(void *arg, const struct view_change *change);
    /** on_report() - @node has sent @report, a borrowed message of @report_type. Its contents are
     * untrusted. May be NULL. */
    void (*on_report)(void *arg, uint64_t node, const void *report);
    const ProtobufCMessageDescriptor *report_type;
    void *arg;
};

/** dispatcher_set_topic() - register @handler, which is copied, before dispatcher_start(). */
void dispatcher_set_topic(struct dispatcher *d, enum sw_topic topic,
                          const struct dispatcher_topic *handler);
/** dispatcher_mark_topic() - the desired state of @node may have changed. It is built in a later
 * turn, so a view_observer may call this. Does nothing if the node has no session. */
void dispatcher_mark_topic(struct dispatcher *d, enum sw_topic topic, uint64_t node);
/** dispatcher_mark_topic_all() - likewise for every node. */
void dispatcher_mark_topic_all(struct dispatcher *d, enum sw_topic topic);

#endif

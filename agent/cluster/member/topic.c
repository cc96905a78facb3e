/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/topic.h"

#include "agent/cluster/member/member_priv.h"
#include "common/log/log.h"
#include "proto/pb.h"

void member_set_topic(struct member *m, enum sw_topic topic, const struct member_topic *handler)
{
    m->topics[topic] = *handler;
}

bool member_has_topic(const struct member *m, enum sw_topic topic)
{
    return m->has_topic[topic];
}

void member_report_topic(struct member *m, enum sw_topic topic, const void *report)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TopicMessage *message = NULL;

    if (m->session == NULL)
        return;
    if (topic == SW_TOPIC_VOLUME_MOVES) {
        session_report_move(m->session, (void *)(uintptr_t)report);
        return;
    }
    message = pb_new(&swarm__v1__topic_message__descriptor);
    message->topic = topic;
    pb_set_packed(&message->payload, report);
    session_report_topic(m->session, message);
}

static void deliver(struct member *m, enum sw_topic topic, const Swarm__V1__SessionDown *down)
{
    const struct member_topic *handler = &m->topics[topic];
    const Swarm__V1__TopicMessage *message = NULL;
    SW_CLEANUP(pb_free_ptr) void *desired = NULL;
    bool new_session = down->sequence == 1;
    struct sw_err err;

    for (size_t i = 0; i < down->n_topics; i++) {
        if (down->topics[i]->topic == topic)
            message = down->topics[i];
    }
    if (message == NULL && !new_session)
        return;
    m->has_topic[topic] = message != NULL && !message->absent;
    if (m->has_topic[topic] && pb_unpack(handler->desired_type, message->payload.data,
                                         message->payload.len, &desired, &err) < 0)
        log_error("invalid message from the leader topic=%u: %s", message->topic, err.msg);
    else
        handler->on_desired(handler->arg, desired, new_session);
}

void member_deliver_topics(struct member *m, const Swarm__V1__SessionDown *down)
{
    for (enum sw_topic topic = 0; topic < SW_TOPICS; topic++) {
        if (m->topics[topic].on_desired != NULL && topic != SW_TOPIC_VOLUME_MOVES)
            deliver(m, topic, down);
    }
}

void member_deliver_volume_moves(struct member *m, const Swarm__V1__SessionDown *down)
{
    const struct member_topic *handler = &m->topics[SW_TOPIC_VOLUME_MOVES];

    if (handler->on_desired == NULL || down->volume_moves == NULL)
        return;
    m->has_topic[SW_TOPIC_VOLUME_MOVES] = true;
    handler->on_desired(handler->arg, down->volume_moves, down->sequence == 1);
}

void member_end_topics(struct member *m)
{
    for (enum sw_topic topic = 0; topic < SW_TOPICS; topic++) {
        m->has_topic[topic] = false;
        if (m->topics[topic].on_left != NULL)
            m->topics[topic].on_left(m->topics[topic].arg);
    }
}

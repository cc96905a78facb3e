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
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__TopicMessage *message = pb_new(&swarm__v1__topic_message__descriptor);

    message->topic = topic;
    pb_set_packed(&message->payload, report);
    if (m->session != NULL)
        session_report_topic(m->session, message);
}

static void deliver(const struct member_topic *handler, const Swarm__V1__TopicMessage *message,
                    bool new_session)
{
    SW_CLEANUP(pb_free_ptr) void *desired = NULL;
    struct sw_err err;

    if (message != NULL && !message->absent &&
        pb_unpack(handler->desired_type, message->payload.data, message->payload.len, &desired,
                  &err) < 0) {
        log_error("invalid message from the leader topic=%u: %s", message->topic, err.msg);
        return;
    }
    handler->on_desired(handler->arg, desired, new_session);
}

void member_deliver_topics(struct member *m, const Swarm__V1__SessionDown *down)
{
    bool new_session = down->sequence == 1;

    for (enum sw_topic topic = 0; topic < SW_TOPICS; topic++) {
        const Swarm__V1__TopicMessage *message = NULL;

        for (size_t i = 0; i < down->n_topics; i++) {
            if (down->topics[i]->topic == topic)
                message = down->topics[i];
        }
        if (m->topics[topic].on_desired == NULL || (message == NULL && !new_session))
            continue;
        m->has_topic[topic] = message != NULL && !message->absent;
        deliver(&m->topics[topic], message, new_session);
    }
}

void member_end_topics(struct member *m)
{
    for (enum sw_topic topic = 0; topic < SW_TOPICS; topic++) {
        m->has_topic[topic] = false;
        if (m->topics[topic].on_left != NULL)
            m->topics[topic].on_left(m->topics[topic].arg);
    }
}

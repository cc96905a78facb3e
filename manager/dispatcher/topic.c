/* SPDX-License-Identifier: Apache-2.0
 * topic.c - see topic.h.
 *
 * A feature normally reaches a node by a topic or by a request. These are the exceptions:
 *
 * - Tasks, network tables and keys are fields of the session. They are too large to be sent
 *   whole, and must arrive in a certain order.
 * - Draining uses fields of the session, because an acknowledgement refers to a position in the
 *   session's messages.
 * - The usage of tasks uses fields of the session, because released nodes know no method for it.
 *   It is accepted for 64 tasks at a time, and never stored.
 * - Volume moves are a topic that is encoded in fields of its own. Released nodes expect those
 *   fields.
 * - HTTPS routes and certificates (manager/https/nodes.h) have a stream of their own, opened by
 *   SW_TOPIC_PROXY. They are sent as differences, and the node acknowledges each.
 * - Service logs, relayed images and the HTTP tunnel use a stream on node_conn(). The leader
 *   passes the data on, and pauses the sender when the receiver is slow.
 * - The addresses of the managers (manager/leader/announce.h) use a new connection to port 7946,
 *   because the node has no session. */
#include "manager/dispatcher/topic.h"

#include "manager/dispatcher/session.h"
#include "proto/pb.h"

void dispatcher_set_topic(struct dispatcher *d, enum sw_topic topic,
                          const struct dispatcher_topic *handler)
{
    d->topics[topic] = *handler;
}

static void mark(struct session *s, enum sw_topic topic)
{
    s->out.topics[topic].current = false;
    outbox_wake(s);
}

void dispatcher_mark_topic(struct dispatcher *d, enum sw_topic topic, uint64_t node)
{
    struct session *s = sw_map_get(&d->by_node, node);

    if (s != NULL)
        mark(s, topic);
}

void dispatcher_mark_topic_all(struct dispatcher *d, enum sw_topic topic)
{
    sw_list_each(l, &d->sessions) mark(sw_list_entry(l, struct session, link), topic);
}

void topics_on_change(struct dispatcher *d, const struct view_change *change)
{
    for (enum sw_topic topic = 0; topic < SW_TOPICS; topic++) {
        if (d->topics[topic].on_change != NULL)
            d->topics[topic].on_change(d->topics[topic].arg, change);
    }
}

static void fill_topic(struct session *s, enum sw_topic topic, Swarm__V1__SessionDown *down)
{
    const struct dispatcher_topic *handler = &s->d->topics[topic];
    SW_CLEANUP(pb_free_ptr) void *desired = handler->desired(handler->arg, s->node);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__TopicMessage *m = pb_new(&swarm__v1__topic_message__descriptor);
    uint64_t hash = 0;

    m->topic = topic;
    m->absent = desired == NULL;
    if (desired != NULL) {
        pb_set_packed(&m->payload, desired);
        hash = sw_hash_bytes(m->payload.data, m->payload.len) | 1;
    }
    if (hash != s->out.topics[topic].sent_hash)
        pb_add(&down->n_topics, &down->topics, sw_steal(m));
    s->out.topics[topic].sent_hash = hash;
}

void session_fill_topics(struct session *s, Swarm__V1__SessionDown *down)
{
    for (enum sw_topic topic = 0; topic < SW_TOPICS; topic++) {
        const struct dispatcher_topic *handler = &s->d->topics[topic];

        if (s->out.topics[topic].current || handler->desired == NULL)
            continue;
        s->out.topics[topic].current = true;
        if (topic == SW_TOPIC_VOLUME_MOVES)
            down->volume_moves = handler->desired(handler->arg, s->node);
        else
            fill_topic(s, topic, down);
    }
}

void session_on_report(struct session *s, enum sw_topic topic, const void *report)
{
    const struct dispatcher_topic *handler = &s->d->topics[topic];

    if (handler->on_report != NULL)
        handler->on_report(handler->arg, s->node, report);
}

void session_on_topic(struct session *s, const Swarm__V1__TopicMessage *m)
{
    const struct dispatcher_topic *handler = m->topic < SW_TOPICS ? &s->d->topics[m->topic] : NULL;
    SW_CLEANUP(pb_free_ptr) void *report = NULL;
    struct sw_err err;

    if (handler == NULL || handler->on_report == NULL)
        return;
    if (pb_unpack(handler->report_type, m->payload.data, m->payload.len, &report, &err) < 0)
        session_close(s, &err);
    else
        session_on_report(s, m->topic, report);
}

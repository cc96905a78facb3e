/* SPDX-License-Identifier: Apache-2.0
 * topic.h - the values of TopicMessage.topic. See manager/dispatcher/topic.h. */
#ifndef SWARM_PROTO_TOPIC_H
#define SWARM_PROTO_TOPIC_H

enum sw_topic {
    /* 0, 1, 3 and 9 are reserved. */
    SW_TOPIC_PROXY = 2, /* never sent: its desired() opens the METHOD_HTTPS stream */
    SW_TOPIC_FLOATING_ADDRESSES = 4,
    SW_TOPIC_REPLICATED_VOLUMES = 5,
    SW_TOPIC_BUSY_TASKS = 6,
    /* Older than TopicMessage: it is sent as SessionDown.volume_moves and NodeUp.volume_move. */
    SW_TOPIC_VOLUME_MOVES = 7,
    SW_TOPIC_VOLUME_NEEDS = 8,
    SW_TOPIC_HTTPS_HEALTH = 10,
    SW_TOPICS
};

#endif

/* SPDX-License-Identifier: Apache-2.0
 * topic.h - the values of TopicMessage.topic. See manager/dispatcher/topic.h. */
#ifndef SWARM_PROTO_TOPIC_H
#define SWARM_PROTO_TOPIC_H

enum sw_topic {
    SW_TOPIC_BACKUP = 0,
    SW_TOPIC_RESTORE = 1,
    SW_TOPIC_PROXY = 2,
    SW_TOPIC_CERTIFICATES = 3,
    SW_TOPIC_FLOATING_ADDRESSES = 4,
    SW_TOPIC_REPLICATED_VOLUMES = 5,
    SW_TOPIC_BUSY_TASKS = 6,
    SW_TOPICS
};

#endif

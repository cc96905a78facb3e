/* SPDX-License-Identifier: Apache-2.0
 * outbox.h - what one session has yet to send, and its next message (private to the folder).
 *
 * An outbox holds flags, positions in feeds and keys of tasks, but no messages. A message is made
 * from the current state when the stream has credit for it. Tables go first: assignments and epochs
 * wait until the node has the tables and keys that they depend on. */
#ifndef SWARM_MANAGER_DISPATCHER_OUTBOX_H
#define SWARM_MANAGER_DISPATCHER_OUTBOX_H

#include "manager/dispatcher/table/subscription.h"
#include "manager/dispatcher/task_stream.h"
#include "proto/topic.h"

#define OUTBOX_PIECE_BYTES ((size_t)64 * 1024) /* a message ends with the entry that passes this */

struct session;

struct outbox {                /* part of a session */
    struct sw_list link;       /* in push.queue while it is awake */
    struct sw_list paced_link; /* in push.paced */
    uint64_t sequence;
    bool full; /* the stream has no credit */
    bool info;
    bool epochs;
    bool review;        /* the tables that it needs may have changed */
    bool has_images;    /* at some time during this session */
    bool synced;        /* SessionDown.synced has been sent */
    unsigned overtaken; /* messages in a row that had only tables */
    struct {
        bool current;       /* not marked since it was last built */
        uint64_t sent_hash; /* of the desired state that the node has; 0: none */
    } topics[SW_TOPICS];
    struct subscriptions tables;
    struct task_stream tasks;
    Swarm__V1__SessionRequest *resume; /* its `tables`, until the catalog is ready */
};

void outbox_init(struct session *s);
/** outbox_open() - a session begins with @request, whose `tables` are taken. */
void outbox_open(struct session *s, Swarm__V1__SessionRequest *request);
/** outbox_clear() - the session has ended. */
void outbox_clear(struct session *s);

/** outbox_wake() - queue the session for outbox_send(), if it is up and has credit. */
void outbox_wake(struct session *s);
/** outbox_wake_paced() - likewise, within the rate limit for changed tasks (push.h). */
void outbox_wake_paced(struct session *s);
/** outbox_on_writable() - the stream has credit again. */
void outbox_on_writable(struct session *s);
/* These remember something to send and wake the session. */
void outbox_mark_task(struct session *s, uint64_t task);
void outbox_mark_info(struct session *s);
void outbox_mark_epochs(struct session *s);
/** outbox_review() - the set of tables that the node needs may have changed. */
void outbox_review(struct session *s);
/** outbox_resend() - start a complete copy of @table: the key of a network, or
 * SUBSCRIPTION_NODE_LIST. */
void outbox_resend(struct session *s, uint64_t table);

/** outbox_send() - send one message if there is anything to send, and wake the session again if more
 * remains. A failure closes the session. Return: units of work, as in catalog_work(). */
size_t outbox_send(struct session *s);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * pull_slot.h - wait in the leader's pull queue for an image that other nodes need too.
 *
 * A slot is an RPC stream to the leader. The leader grants it with one message, and the node
 * releases it by ending the stream. */
#ifndef SWARM_AGENT_CLUSTER_SESSION_PULL_SLOT_H
#define SWARM_AGENT_CLUSTER_SESSION_PULL_SLOT_H

#include "agent/cluster/session/session.h"

struct pull_slot; /* opaque */

/**
 * pull_slot_wait() - ask the leader for a slot
 * @out:       valid until pull_slot_end(), or until @ready is called with an error
 * @reference: a full image name or a digest; copied
 * @ready:     called once, never from within this call. @err->code is 0 if the slot was granted. On
 *             an error the slot is freed.
 *
 * Return: 0; < 0 if the request could not be sent, in which case @ready is not called.
 */
[[nodiscard]] int pull_slot_wait(struct pull_slot **out, struct session *s, const char *reference,
                                 void (*ready)(void *arg, const struct sw_err *err), void *arg,
                                 struct sw_err *err);

/** pull_slot_progress() - after @ready, report that the pull is making progress. It may be called
 * at any rate; at most one message is sent every 5 seconds. @t may be NULL. */
void pull_slot_progress(struct pull_slot *t);
/** pull_slot_end() - after @ready, release and free the slot. If @why->code is 0, other nodes may
 * now fetch the image from this node; otherwise another node gets to pull. @t may be NULL. */
void pull_slot_end(struct pull_slot *t, const struct sw_err *why);

#endif

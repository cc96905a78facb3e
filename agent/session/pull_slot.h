/* SPDX-License-Identifier: Apache-2.0
 * pull_slot.h - waiting until it is this node's turn to get an image that others want as well.
 *
 *   WAIT --the leader's answer--> ready() --session_turn_end()--> gone */
#ifndef SWARM_AGENT_SESSION_PULL_SLOT_H
#define SWARM_AGENT_SESSION_PULL_SLOT_H

#include "agent/session/session.h"

struct pull_slot; /* opaque */

/**
 * pull_slot_wait() - ask the leader for a turn
 * @out:       until pull_slot_end(), or ready() with an error
 * @reference: full name, or a digest; copied
 * @ready:     once, never inside the call; @err has a code of 0 when it is our turn. Otherwise
 *             nobody can say, and the turn is gone: SW_E_UNSUPPORTED from leaders that know of none
 *
 * Return: 0; < 0: the leader can't be asked now, and @ready is not called.
 */
int pull_slot_wait(struct pull_slot **out, struct session *s, const char *reference,
                   void (*ready)(void *arg, const struct sw_err *err), void *arg,
                   struct sw_err *err);

/** pull_slot_progress() - after ready(): some of the image has come. As often as one likes. NULL is legal. */
void pull_slot_progress(struct pull_slot *t);
/** pull_slot_end() - after ready(). @why: its code is 0 when the image is here: others may have
 * it from this node; else somebody else tries. NULL is legal for @t. */
void pull_slot_end(struct pull_slot *t, const struct sw_err *why);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * swarm.h - feed cluster events (scope "swarm") from this node's manager process into the event
 * log.
 *
 * Every manager derives the same events from the replicated state and numbers them by Raft index.
 * It therefore does not matter which manager is the leader, and the stream resumes at the same
 * place after a disconnect or a restart of the manager process.
 *
 * GET /events?after=N on the manager's socket returns one JSON object per line:
 *   {"index":7,"events":[{"type","action","id","time","attributes":{}}]}   one transaction's events
 *   {"index":9,"lost":true}    events up to this index that were not sent are no longer available
 *   {"live":true}              the backlog is complete and new events follow; they may still be old
 *                              if the manager has just started and is replaying its log
 * "index" is the Raft log index, greater than N. "time" is in nanoseconds since 1970. */
#ifndef SWARM_AGENT_BASE_EVENT_SWARM_H
#define SWARM_AGENT_BASE_EVENT_SWARM_H

#include "agent/base/event/event.h"

struct uv_loop_s;
struct event_swarm; /* opaque */

/** event_swarm_new() - @socket_path is the manager's socket and is copied; @loop and @log are
 * borrowed. */
struct event_swarm *event_swarm_new(struct uv_loop_s *loop, struct event_log *log,
                                    const char *socket_path);
void event_swarm_free(struct event_swarm *s); /* accepts NULL */
/** event_swarm_begin() - start reading, because this node has or is about to have a manager.
 * Idempotent; accepts NULL. */
void event_swarm_begin(struct event_swarm *s);
/** event_swarm_end() - stop reading and forget the index, since the next manager may belong to
 * another swarm. Accepts NULL. */
void event_swarm_end(struct event_swarm *s);

#endif

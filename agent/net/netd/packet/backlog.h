/* SPDX-License-Identifier: Apache-2.0
 * backlog.h - keep the queue in front of a worker short. Pure.
 *
 * How it works. The kernel takes a frame off its socket's account as soon as it enters a TAP, so
 * TCP fills the queue there with all that its window allows: tens of milliseconds that everybody
 * else waits as well. A queue that has not been empty for a whole interval is a standing one. From
 * then on a segment is given up now and then, ever more often, until the queue runs empty again;
 * TCP sends less and repeats what is missing. That is CoDel (RFC 8289), except that a TAP does not
 * tell how long a frame has waited: "was empty" stands for "waited less than the target". */
#ifndef SWARM_AGENT_NET_NETD_PACKET_BACKLOG_H
#define SWARM_AGENT_NET_NETD_PACKET_BACKLOG_H

#include <stdbool.h>
#include <stdint.h>

#define VTEP_BACKLOG_NS 100000000 /* the interval: longer than most round trips */

struct vtep_backlog { /* zeroed at first */
    int64_t since_ns; /* when something was first left waiting; 0: the queue was empty */
    int64_t next_ns;  /* when to give up the next segment */
    uint32_t given_up;
    bool standing;
};

/** vtep_backlog_empty() - nothing waits. */
void vtep_backlog_empty(struct vtep_backlog *b);
/** vtep_backlog_shed() - something waits at @now_ns of the monotonic clock. Return: is it time to
 * give up a segment? */
bool vtep_backlog_shed(struct vtep_backlog *b, int64_t now_ns);

#endif

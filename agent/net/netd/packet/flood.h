/* SPDX-License-Identifier: Apache-2.0
 * flood.h - the rate limit of multicast and broadcast frames. Does no I/O.
 *
 * The sending node makes one copy of such a frame for each other node of the network. Both the
 * frames and the copies are limited, for each network, with a burst of one second. */
#ifndef SWARM_AGENT_NET_NETD_PACKET_FLOOD_H
#define SWARM_AGENT_NET_NETD_PACKET_FLOOD_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define VTEP_FLOOD_FRAMES_PER_S 1000
#define VTEP_FLOOD_COPIES_PER_S 20000

/**
 * vtep_flood_admit() - account for one frame that is to be sent to @copies nodes
 * @paid_until_ns: the state of the network's limit, initially 0; any thread may use it
 * @now_ns:        monotonic time
 *
 * Return: false if the frame exceeds the limit and must be dropped.
 * This is the generic cell rate algorithm (GCRA).
 */
bool vtep_flood_admit(_Atomic int64_t *paid_until_ns, size_t copies, int64_t now_ns);

#endif

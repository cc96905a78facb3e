/* SPDX-License-Identifier: Apache-2.0
 * beat.h - when heartbeats are due, and what they contain. Does no I/O.
 *
 * A node with many peers wants long intervals, and its peers may have few. The longer of the two
 * intervals is used in both directions. The plaintext of a heartbeat begins with two big-endian
 * 16-bit numbers of seconds: the time within which the next one follows, and the interval that the
 * sender wants. The cookies of echo.h follow. */
#ifndef SWARM_AGENT_NET_NETD_PACKET_BEAT_H
#define SWARM_AGENT_NET_NETD_PACKET_BEAT_H

#include <stdbool.h>

#include "agent/net/netd/packet/table.h"

#define VTEP_BEAT_BYTES        (VTEP_VXLAN + VTEP_ETH) /* of the plaintext */
#define VTEP_BEAT_ECHO_AT      4u
#define VTEP_BEAT_INTERVAL_MAX 256u /* seconds */

/**
 * vtep_beat_is_due() - whether @peer gets a heartbeat in this round; for worker 0 only
 * @round:  counts the seconds, from 1
 * @wanted: this node's interval
 * @plain:  returned if one is due
 */
bool vtep_beat_is_due(const struct vtep_peer *peer, uint64_t round, unsigned wanted,
                      uint8_t plain[VTEP_BEAT_BYTES]);
/** vtep_beat_received() - record a verified heartbeat in its sender's array @count. */
void vtep_beat_received(struct vtep_peer_count *count, unsigned worker,
                        const uint8_t plain[VTEP_BEAT_BYTES]);

#endif

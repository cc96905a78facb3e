/* SPDX-License-Identifier: Apache-2.0
 * relay.h - passes image requests on to a node that others cannot dial, such as one behind NAT.
 *
 * The requester opens METHOD_IMAGE_GET or METHOD_BLOB_GET on the leader and names the holder. The
 * leader opens the same method over the holder's session and copies messages, with flow control. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_RELAY_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_RELAY_H

#include "manager/dispatcher/dispatcher.h"

#define IMAGE_RELAYS_MAX      128u  /* streams at a time; each buffers about half a megabyte */
#define IMAGE_RELAYS_PER_NODE 8u    /* of those, for one requester */
#define IMAGE_RELAY_IDLE_MS   30000 /* a requester itself gives up after 10 s without a byte */

/** image_relay_open() - take over @s, a new stream of one of the two methods. The stream fails with
 * SW_E_UNAVAILABLE if the holder has no session or too many streams are being relayed. It ends
 * when the holder has delivered nothing for IMAGE_RELAY_IDLE_MS, whichever side has stalled.
 * @loop, @d: borrowed; they must outlive the connection of @s. */
void image_relay_open(struct uv_loop_s *loop, struct dispatcher *d, struct sw_rpc_stream *s,
                      uint32_t method);

#endif

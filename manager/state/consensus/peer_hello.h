/* SPDX-License-Identifier: Apache-2.0
 * peer_hello.h - the control messages of a Raft stream (private to peer.c).
 *
 * The hello is the first message in each direction. It holds the kind of the stream and the member
 * ids of the sender and the intended receiver. A preface (see peer.h) is PREFACE_MARK followed by
 * an encoded message. */
#ifndef SWARM_MANAGER_STATE_CONSENSUS_PEER_HELLO_H
#define SWARM_MANAGER_STATE_CONSENSUS_PEER_HELLO_H

#include "manager/state/consensus/peer.h"

#define HELLO_MAIN 'M'
#define HELLO_BULK 'B'

/** peer_hello_send() - Return: as sw_rpc_stream_send(). */
[[nodiscard]] int peer_hello_send(struct sw_rpc_stream *s, char kind, uint64_t from, uint64_t to);
/** peer_hello_read() - Return: HELLO_MAIN or HELLO_BULK; 0 if @bytes are not a hello. */
char peer_hello_read(const uint8_t *bytes, size_t len, uint64_t *from, uint64_t *to);

#define PREFACE_MARK 0 /* no protobuf message starts with this byte */

/** peer_preface_send() - send the preface to @member, unless it already has the current edition.
 * *@told is the edition last sent on @s, and is updated.
 * Return: a negative error if it could not be sent; nothing else may then be sent on @s. */
[[nodiscard]] int peer_preface_send(struct sw_rpc_stream *s, const struct raft_peers_options *o,
                                    uint64_t member, uint64_t *told);

#endif

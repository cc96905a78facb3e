/* SPDX-License-Identifier: Apache-2.0
 * peer_hello.h - private to peer.c: the first message of each stream, and its answer. It has the
 * stream's kind, and the ids of the sender and of the member it is meant for.
 * And the preface (peer.h), which is a mark and an encoded message. */
#ifndef SWARM_MANAGER_CONSENSUS_PEER_HELLO_H
#define SWARM_MANAGER_CONSENSUS_PEER_HELLO_H

#include "manager/consensus/peer.h"

#define HELLO_MAIN 'M'
#define HELLO_BULK 'B'

/** peer_hello_send() - Return: as sw_rpc_stream_send(). */
int peer_hello_send(struct sw_rpc_stream *s, char kind, uint64_t from, uint64_t to);
/** peer_hello_read() - Return: the kind; 0 when it is none. */
char peer_hello_read(const uint8_t *bytes, size_t len, uint64_t *from, uint64_t *to);

#define PREFACE_MARK 0 /* no protobuf message begins with it */

/** peer_preface_send() - to @member, unless it has this edition.
 * @told: the edition that went over @s last; updated. Return: < 0: nothing else may be sent. */
int peer_preface_send(struct sw_rpc_stream *s, const struct raft_peers_options *o, uint64_t member,
                      uint64_t *told);

#endif

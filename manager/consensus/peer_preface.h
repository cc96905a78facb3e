/* SPDX-License-Identifier: Apache-2.0
 * peer_preface.h - raft_peers_options.preface on a stream: a mark, then the encoded message. */
#ifndef SWARM_MANAGER_CONSENSUS_PEER_PREFACE_H
#define SWARM_MANAGER_CONSENSUS_PEER_PREFACE_H

#include "manager/consensus/peer.h"

#define PREFACE_MARK 0 /* no protobuf message begins with it */

/** peer_preface_send() - to @member, unless it has this edition.
 * @told: the edition that went over @s last; updated. Return: < 0: nothing else may be sent. */
int peer_preface_send(struct sw_rpc_stream *s, const struct raft_peers_options *o, uint64_t member,
                      uint64_t *told);

#endif

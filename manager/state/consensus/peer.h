/* SPDX-License-Identifier: Apache-2.0
 * peer.h - consensus' transport between managers: connections of common/rpc with purpose raft.
 *
 * How it works: two managers share one connection with one stream for both directions, and a second
 * stream for snapshots, which gives way. Who has the lower member id dials; the other one only when
 * it had no connection for a while, so that a one-sided firewall does no harm, or never had one: a
 * member that joins knows nobody yet, one that was restarted is not looked for. A new connection
 * from a peer replaces the old one, unless that goes to another host which still answers. A dialer
 * counts a connection only when the other side has taken it:
 *
 *   DOWN --prepare--> DIALING --on_up--> GREETING --answered--> UP --closed--> DOWN
 *     \------------------- accepted from the other side -------^
 *
 * Who a message is from follows from the certificate of its connection, never from its bytes. The
 * greeting names the sender's member id for one case: a manager that joined while this one was away
 * has a certificate that this one's store knows nothing of yet. It also names the member it is
 * meant for: who was away may look for one that has left, at a node that is another member now. */
#ifndef SWARM_MANAGER_STATE_CONSENSUS_PEER_H
#define SWARM_MANAGER_STATE_CONSENSUS_PEER_H

#include <protobuf-c/protobuf-c.h>

#include "common/rpc/rpc.h"
#include "manager/state/consensus/consensus.h"

struct raft_peers; /* opaque */

struct raft_peers_options {
    struct uv_loop_s *loop; /* borrowed */
    uint64_t member;        /* own member id */
    /** identity() - the current one, for each dial; borrowed. */
    struct sw_identity *(*identity)(void *arg);
    /** member_of_peer() - the member id of an authenticated manager; 0: none, refuse it.
     * @claimed: which one it says it is, or is expected to be; for who can't know better */
    uint64_t (*member_of_peer)(void *arg, const struct sw_rpc_peer *peer, uint64_t claimed);
    void *arg;
    /** preface() - get the message that @member must receive before the next Raft message: the keys
     * to decrypt it. *@edition is the edition last sent on this stream (initially 0); set it to
     * the edition that is returned. This callback and on_preface() may be NULL.
     * Return: the message, borrowed; NULL if there is nothing new. */
    const ProtobufCMessage *(*preface)(void *arg, uint64_t member, uint64_t *edition);
    /** on_preface() - handle a preface from another member. Return: 0; on failure, no later message
     * of that stream is delivered. */
    int (*on_preface)(void *arg, const uint8_t *bytes, size_t len, struct sw_err *err);
    /** on_revoked() - the authenticated member at @address has refused a connection with
     * SW_E_FORBIDDEN. May be NULL. */
    void (*on_revoked)(void *arg, const char *address);
};

/** raft_peers_new() - @out: returned, raft_peers_free(). Return: 0, -ENOMEM. */
[[nodiscard]] int raft_peers_new(struct raft_peers **out, const struct raft_peers_options *o,
                                 struct sw_err *err);
/** raft_peers_free() - close all connections; after consensus was closed. NULL is legal. */
void raft_peers_free(struct raft_peers *p);
/** raft_peers_transport() - for consensus_options. */
struct consensus_transport raft_peers_transport(struct raft_peers *p);
/** raft_peers_attach() - where messages go from now on; borrowed until stop() or free. */
void raft_peers_attach(struct raft_peers *p, struct consensus *c);
/** raft_peers_on_open() - for the server's method METHOD_RAFT: purpose raft, managers only. */
void raft_peers_on_open(struct sw_rpc_stream *s, struct raft_peers *p);
/** raft_peers_redial() - reconnect to all members at once, using the current identity. */
void raft_peers_redial(struct raft_peers *p);
/** raft_peers_is_up() - is there a connection with @member? */
bool raft_peers_is_up(const struct raft_peers *p, uint64_t member);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * node_list.h - the managers' word on who is a member, for those without the store: workers, and
 * managers whose store is yet to come. A certificate says who a node was when it was issued. Pure. */
#ifndef SWARM_COMMON_RPC_NODE_LIST_H
#define SWARM_COMMON_RPC_NODE_LIST_H

#include "common/rpc/rpc.h"
#include "swarm/v1/identity.pb-c.h"

#define SW_ROSTER_UNLISTED 1

/**
 * sw_roster_verify() - judge a peer whose certificate is good
 * @roster: NULL lists nobody
 * @peer:   lowered to a worker when it was demoted
 *
 * Return: 0; SW_ROSTER_UNLISTED; SW_E_PERMISSION when it was removed or its key replaced.
 */
int sw_roster_verify(const Swarm__V1__Roster *roster, struct sw_rpc_peer *peer, struct sw_err *err);
/** sw_roster_verify_entry() - the same when its entry is at hand. Return: 0; SW_E_PERMISSION. */
int sw_roster_verify_entry(const Swarm__V1__RosterEntry *e, struct sw_rpc_peer *peer,
                           struct sw_err *err);
/** sw_roster_find() - the entry of @peer's node, borrowed; NULL: none. */
const Swarm__V1__RosterEntry *sw_roster_find(const Swarm__V1__Roster *roster,
                                             const struct sw_rpc_peer *peer);
/** sw_roster_holds() - has @peer proved to hold the X25519 @key? */
bool sw_roster_holds(const struct sw_rpc_peer *peer, const ProtobufCBinaryData *key);
/** sw_roster_not_member() - the refusal of @peer. Return: SW_E_PERMISSION. */
int sw_roster_not_member(const struct sw_rpc_peer *peer, struct sw_err *err);

#endif

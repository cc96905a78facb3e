/* SPDX-License-Identifier: Apache-2.0
 * node_list.h - the managers' word on who is a member, for those without the store: workers, and
 * managers whose store is yet to come. A certificate says who a node was when it was issued. Pure. */
#ifndef SWARM_COMMON_RPC_NODE_LIST_H
#define SWARM_COMMON_RPC_NODE_LIST_H

#include "common/rpc/rpc.h"
#include "swarm/v1/identity.pb-c.h"

#define SW_NODE_LIST_UNLISTED 1

/**
 * sw_node_list_verify() - judge a peer whose certificate is good
 * @node_list: NULL lists nobody
 * @peer:   lowered to a worker when it was demoted
 *
 * Return: 0; SW_NODE_LIST_UNLISTED; SW_E_PERMISSION when it was removed or its key replaced.
 */
int sw_node_list_verify(const Swarm__V1__NodeList *node_list, struct sw_rpc_peer *peer,
                        struct sw_err *err);
/** sw_node_list_verify_entry() - the same when its entry is at hand. Return: 0; SW_E_PERMISSION. */
int sw_node_list_verify_entry(const Swarm__V1__NodeListEntry *e, struct sw_rpc_peer *peer,
                              struct sw_err *err);
/** sw_node_list_find() - the entry of @peer's node, borrowed; NULL: none. */
const Swarm__V1__NodeListEntry *sw_node_list_find(const Swarm__V1__NodeList *node_list,
                                                  const struct sw_rpc_peer *peer);
/** sw_node_list_holds() - has @peer proved to hold the X25519 @key? */
bool sw_node_list_holds(const struct sw_rpc_peer *peer, const ProtobufCBinaryData *key);
/** sw_node_list_not_member() - the refusal of @peer. Return: SW_E_PERMISSION. */
int sw_node_list_not_member(const struct sw_rpc_peer *peer, struct sw_err *err);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * node_list.h - check a peer against the managers' list of admitted and removed nodes. Pure.
 *
 * A certificate only shows what a node was when it was issued. The list carries revocations and
 * demotions to nodes that have no store: workers, and managers that have not received it yet. */
#ifndef SWARM_COMMON_RPC_NODE_LIST_H
#define SWARM_COMMON_RPC_NODE_LIST_H

#include "common/rpc/rpc.h"
#include "swarm/v1/identity.pb-c.h"

#define SW_NODE_LIST_UNLISTED 1

/**
 * sw_node_list_verify() - check a peer whose certificate is valid
 * @node_list: NULL is an empty list
 * @peer:      its role is lowered to worker if it was demoted
 *
 * Return: 0; SW_NODE_LIST_UNLISTED; SW_E_PERMISSION if the node was removed or its key was
 * replaced.
 */
[[nodiscard]] int sw_node_list_verify(const Swarm__V1__NodeList *node_list,
                                      struct sw_rpc_peer *peer, struct sw_err *err);
/** sw_node_list_verify_entry() - check @peer against its entry @e. Return: 0; SW_E_PERMISSION. */
[[nodiscard]] int sw_node_list_verify_entry(const Swarm__V1__NodeListEntry *e,
                                            struct sw_rpc_peer *peer, struct sw_err *err);
/** sw_node_list_find() - the entry of @peer's node, borrowed, or NULL. */
const Swarm__V1__NodeListEntry *sw_node_list_find(const Swarm__V1__NodeList *node_list,
                                                  const struct sw_rpc_peer *peer);
/** sw_node_list_holds() - true if @peer proved in the handshake that it holds the X25519 @key. */
bool sw_node_list_holds(const struct sw_rpc_peer *peer, const ProtobufCBinaryData *key);
/** sw_node_list_not_member() - set the error that refuses @peer. Return: SW_E_PERMISSION. */
[[nodiscard]] int sw_node_list_not_member(const struct sw_rpc_peer *peer, struct sw_err *err);

#endif

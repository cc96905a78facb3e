/* SPDX-License-Identifier: Apache-2.0
 * cert_status.h - what the store says about a node's certificates, and about the roots. Pure.
 *
 * A renewal gives a node a certificate for new keys. The old keys stay good until the node is seen
 * to use the new ones, as the answer may have been lost. That first use ends every certificate
 * issued so far for any other key: of a node and a copy of it, only one goes on.
 *
 * A serial above all that the store knows is taken: the store may lag, or come from a backup.
 * Under a retired root, whose key may be in the wrong hands, only a key in the store counts. */
#ifndef SWARM_MANAGER_CA_CERT_STATUS_H
#define SWARM_MANAGER_CA_CERT_STATUS_H

#include "common/rpc/rpc.h"
#include "manager/view/txn.h"
#include "swarm/v1/identity.pb-c.h"

/** cert_status_verify() - judge @peer, whose node @n is; it may be lowered or marked as retired.
 * Return: 0; SW_E_PERMISSION with the reason. */
int cert_status_verify(const struct view *v, const Swarm__V1__Node *n, struct sw_rpc_peer *peer,
                       struct sw_err *err);
/** cert_status_note_use() - @peer, which passed cert_status_verify(), has used its certificate.
 * @c->public_key is left to the writer of the overlay's keys, which it signs. Return: 0, -ENOMEM. */
int cert_status_note_use(const struct view *v, Swarm__V1__NodeCertificate *c,
                         const struct sw_rpc_peer *peer);
/** cert_status_must_renew() - is it time for @n to get a certificate of the root that issues? */
bool cert_status_must_renew(const struct view *v, const Swarm__V1__Node *n);
/** cert_status_revoke() - @n is removed in @x. If it ever had a manager's certificate it is listed
 * until that expires: managers are heard even by nodes that don't know them. Return: 0, -ENOMEM. */
int cert_status_revoke(const struct view *v, const Swarm__V1__Node *n, int64_t now_ns,
                       struct txn *x);

/** cert_status_node_list() - all nodes, or only the @managers.
 * Return: returned, pb_free(); NULL when memory is gone. */
Swarm__V1__NodeList *cert_status_node_list(const struct view *v, bool managers);
/** cert_status_roots() - fill a message's fields with what nodes are to trust. Return: 0, -ENOMEM. */
int cert_status_roots(const struct view *v, size_t *n, ProtobufCBinaryData **roots,
                      ProtobufCBinaryData *succession);

#endif

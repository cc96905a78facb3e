/* SPDX-License-Identifier: Apache-2.0
 * cert_status.h - certificate revocation: whether a node's certificate and its root are still
 * accepted, according to the store. Pure.
 *
 * A renewal gives a node a certificate for new keys. The old keys remain valid until the node is
 * seen to use the new ones, because the reply may have been lost. That first use revokes every
 * certificate issued so far for any other key. If a node's state was copied, only one of the two
 * copies can continue.
 *
 * A serial higher than any that the store knows is accepted, because the store may lag or come from
 * a backup. The key of a retired root may have been stolen, so a certificate from such a root is
 * accepted only for a node key that is recorded in the store. */
#ifndef SWARM_MANAGER_TRUST_CA_CERT_STATUS_H
#define SWARM_MANAGER_TRUST_CA_CERT_STATUS_H

#include "common/crypto/cert.h"
#include "common/rpc/rpc.h"
#include "manager/view/txn.h"
#include "swarm/v1/identity.pb-c.h"

/** cert_status_verify() - check @peer against its node object @n. It may lower the peer's role or
 * mark it as retired.
 * Return: 0; SW_E_PERMISSION with the reason. */
[[nodiscard]] int cert_status_verify(const struct view *v, const Swarm__V1__Node *n,
                                     struct sw_rpc_peer *peer, struct sw_err *err);
/** cert_status_note_use() - record in @c that @peer, which passed cert_status_verify(), has used
 * its certificate. @c->public_key is not changed here; it is written together with the overlay
 * keys that it signs. */
void cert_status_note_use(const struct view *v, Swarm__V1__NodeCertificate *c,
                          const struct sw_rpc_peer *peer);
/** cert_status_must_renew() - true if @n must now get a certificate from the issuing root. */
bool cert_status_must_renew(const struct view *v, const Swarm__V1__Node *n);

/** cert_status_entry() - the entry of @n in the node list. It points into @n. */
Swarm__V1__NodeListEntry cert_status_entry(const Swarm__V1__Node *n);
/** cert_status_node_list() - build the list of all nodes, or of the @managers only.
 * Return: a message to release with pb_free(). */
Swarm__V1__NodeList *cert_status_node_list(const struct view *v, bool managers);
/** cert_status_roots() - fill a message's fields with the roots and the succession chain that nodes
 * should trust. */
void cert_status_roots(const struct view *v, size_t *n, ProtobufCBinaryData **roots,
                       ProtobufCBinaryData *succession);

/** cert_status_record() - what the store keeps of a new node's certificate. Return: for pb_free(). */
Swarm__V1__NodeCertificate *cert_status_record(const struct sw_cert *cert);

#endif

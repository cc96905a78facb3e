/* SPDX-License-Identifier: Apache-2.0
 * exposure.h - which nodes have had private keys, and what their forced removal means. Pure.
 *
 * A node stays on the list after it has lost its label or role, because a manager is always demoted
 * before it is removed. */
#ifndef SWARM_MANAGER_HTTPS_CERTS_EXPOSURE_H
#define SWARM_MANAGER_HTTPS_CERTS_EXPOSURE_H

#include "manager/https/certs/records.h"

/** cert_update_key_holders() - in @s, add the nodes that get keys now and drop those that no longer
 * exist. Return: true if @s has changed. */
bool cert_update_key_holders(const struct view *v, Swarm__V1__TlsIssuers *s);
/** cert_node_removed_by_force() - if @n may have private keys, add to @x that all keys are to be
 * replaced, and their certificates revoked. */
void cert_node_removed_by_force(const struct view *v, const Swarm__V1__Node *n, int64_t now_ms,
                                struct txn *x);

#endif

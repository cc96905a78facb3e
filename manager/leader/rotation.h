/* SPDX-License-Identifier: Apache-2.0
 * rotation.h - rotate the cluster's root CA without downtime. Pure.
 *
 *   ONE ROOT
 *      | ClusterSpec.force_rotate changes
 *   TWO ROOTS  the old root has signed the new one (common/crypto/succession.h), which now issues
 *      |       certificates; nodes renew ROTATION_BATCH at a time, managers one by one
 *      | every manager, and every worker that is up, uses a certificate from the new root
 *   ONE ROOT   the old key is deleted, the join tokens are new, nodes stop trusting the old root
 *
 * A worker that is down does not delay the rotation; it renews when it returns
 * (manager/trust/ca/cert_status.h). A manager that is down does, because its vote may be needed to elect
 * the leader that could renew its certificate.
 *
 * All progress is in the store, so a new leader continues where the old one stopped. A rotation
 * that is requested during another starts after it. Source: SwarmKit ca/reconciler.go (30 at a
 * time). */
#ifndef SWARM_MANAGER_LEADER_ROTATION_H
#define SWARM_MANAGER_LEADER_ROTATION_H

#include "common/crypto/cert.h"
#include "manager/view/txn.h"

#define ROTATION_BATCH 30u

/** rotation_step() - advance the rotation and add the changes to @x. @rnd generates the root and
 * the tokens.
 * Return: 0; SW_E_CORRUPT or SW_E_CRYPTO for a damaged root. On error the root is
 * unchanged. */
[[nodiscard]] int rotation_step(const struct view *v, int64_t now_ns, const struct txn_random *rnd,
                                struct txn *x, struct sw_err *err);
/** rotation_is_on() - true if a rotation was requested and has not finished. */
bool rotation_is_on(const Swarm__V1__Cluster *c);
/** rotation_issuer() - the digest of the root that currently issues certificates. */
void rotation_issuer(const Swarm__V1__RootCa *ca, uint8_t digest[SW_SHA256_BYTES]);
/** rotation_issuer_key() - the key of that root, which the caller must wipe. Return: as
 * sw_root_key_load(). */
[[nodiscard]] int rotation_issuer_key(const Swarm__V1__RootCa *ca, struct sw_root_key *out,
                                      struct sw_err *err);
/** rotation_is_behind() - true if the node uses a certificate from another root. False if @c is
 * NULL. */
bool rotation_is_behind(const Swarm__V1__RootCa *ca, const Swarm__V1__NodeCertificate *c);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * rotation.h - the cluster gets a new root while it works. Pure.
 *
 *   ONE ROOT
 *      |  ClusterSpec.force_rotate was changed
 *   TWO ROOTS  the old one has signed the new one (common/crypto/succession.h), which issues from
 *      |       now on; nodes are told to renew, ROTATION_BATCH at a time, managers one by one
 *      |  every manager, and every worker that is up, uses a certificate of the new one
 *   ONE ROOT   the old key is gone, the join tokens are new, nodes stop trusting the old root
 *
 * A worker that is down holds nothing up: it renews when it is back (manager/ca/cert_status.h). A
 * manager does, as the others may need its vote before anybody can renew.
 *
 * All of it is in the store: a new leader goes on where the old one was. A rotation asked for
 * during another follows that one. Source: SwarmKit ca/reconciler.go (30 at a time). */
#ifndef SWARM_MANAGER_LEADER_ROTATION_H
#define SWARM_MANAGER_LEADER_ROTATION_H

#include "common/crypto/cert.h"
#include "manager/view/txn.h"

#define ROTATION_BATCH 30u

/** rotation_step() - one look. @x: gets the changes; @rnd: makes the root and the tokens.
 * Return: 0; SW_E_CORRUPT, SW_E_CRYPTO for a damaged root; -ENOMEM. The root is unchanged then. */
int rotation_step(const struct view *v, int64_t now_ns, const struct txn_random *rnd, struct txn *x,
                  struct sw_err *err);
/** rotation_is_on() - one was asked for and has not ended. */
bool rotation_is_on(const Swarm__V1__Cluster *c);
/** rotation_issuer() - the digest of the root that issues. */
void rotation_issuer(const Swarm__V1__RootCa *ca, uint8_t digest[SW_SHA256_BYTES]);
/** rotation_issuer_key() - that root; wipe it. Return: as sw_root_key_load(). */
int rotation_issuer_key(const Swarm__V1__RootCa *ca, struct sw_root_key *out, struct sw_err *err);
/** rotation_is_behind() - does the node use a certificate of another? False when @c is NULL. */
bool rotation_is_behind(const Swarm__V1__RootCa *ca, const Swarm__V1__NodeCertificate *c);

#endif

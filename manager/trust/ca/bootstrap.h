/* SPDX-License-Identifier: Apache-2.0
 * bootstrap.h - the first transaction of a new cluster. */
#ifndef SWARM_MANAGER_TRUST_CA_BOOTSTRAP_H
#define SWARM_MANAGER_TRUST_CA_BOOTSTRAP_H

#include "common/crypto/identity.h"
#include "manager/view/txn.h"
#include "swarm/v1/local.pb-c.h"

/**
 * bootstrap_fill() - add the Cluster, the ingress network and this node
 * @self:    the node's identity, already certified by the root in @b
 * @raft_id: of this manager
 *
 * Return: 0; SW_E_INVALID.
 */
[[nodiscard]] int bootstrap_fill(struct txn *x, const Swarm__V1__Bootstrap *b,
                                 const struct sw_identity *self, uint64_t raft_id,
                                 const char *advertise_addr, int64_t now_ns, struct sw_err *err);

/** bootstrap_successor() - add this node, and a Cluster with the settings of @former (borrowed) but the
 * identity and keys of a new one. */
void bootstrap_successor(struct txn *x, const Swarm__V1__Cluster *former,
                         const Swarm__V1__Bootstrap *b, const struct sw_identity *self,
                         const Swarm__V1__ManagerFile *manager);

/** bootstrap_spec() - the default swarm specification. Return: a message to release with pb_free(). */
Swarm__V1__ClusterSpec *bootstrap_spec(void);

#endif

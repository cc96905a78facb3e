/* SPDX-License-Identifier: Apache-2.0
 * rules.h - the node's part of the rules in manager/volume/replicated/README.md, as assertions on a decision
 * that has just been made. They hold for any order and any facts. Private to this folder. Pure. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_DECISION_RULES_H
#define SWARM_AGENT_STORAGE_REPLICATION_DECISION_RULES_H

#include "agent/storage/replication/decision/decision.h"

/** replica_assert_decision() - @d is the result of replica_decide() for @order, which may be NULL, and @f. */
void replica_assert_decision(const Swarm__V1__ReplicaOrder *order, const struct replica_facts *f,
                             const struct replica_decision *d);

#endif

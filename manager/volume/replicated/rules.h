/* SPDX-License-Identifier: Apache-2.0
 * rules.h - the rules of README.md, as assertions on a change that protocol.c has just made. Private to
 * this folder. Pure.
 *
 * They compare the new configuration with the old one and with the reports. They require nothing of
 * those, so neither a stored record nor a node can make them fail. */
#ifndef SWARM_MANAGER_VOLUME_REPLICATED_RULES_H
#define SWARM_MANAGER_VOLUME_REPLICATED_RULES_H

#include "manager/volume/replicated/protocol.h"

/** replica_assert_transition() - replica_advance() has derived @is from @was, the configuration in effect. */
void replica_assert_transition(const Swarm__V1__ReplicaConfig *was,
                               const Swarm__V1__ReplicaConfig *is, const struct replica_input *in);
/** replica_assert_epochs_skipped() - a confirmation or a promotion has derived @is from @was_epoch. */
void replica_assert_epochs_skipped(uint64_t was_epoch, const Swarm__V1__ReplicaConfig *is);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * diagnose.h - starts a diagnosis of this node (agent/cluster/diagnose) with the facts of its membership. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_DIAGNOSE_H
#define SWARM_AGENT_CLUSTER_MEMBER_DIAGNOSE_H

#include <stdbool.h>

#include "agent/cluster/diagnose/diagnose.h"

struct member;

/** member_diagnose() - diagnose this node without the help of a leader. It connects to the managers
 * that it knows. @details adds the log and the system state.
 * @out, @done and the result are those of diagnosis_start(). */
[[nodiscard]] int member_diagnose(struct member *m, bool details, struct diagnosis **out,
                                  diagnosis_done *done, void *arg, struct sw_err *err);

#endif

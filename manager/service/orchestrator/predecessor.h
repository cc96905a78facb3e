/* SPDX-License-Identifier: Apache-2.0
 * predecessor.h - what a new task must do before it is RUNNING: Task.awaited_ports and Task.expectation.
 *
 * The *predecessor* is the newest task of the slot that has run, or for a new slot any task that serves. If it still
 * serves in the same slot, its node is asked for fresh answers while the new task is prepared. Those are copied only if
 * the new task waits for them, or if it waits for a port or its health check and they have changed. A good release therefore
 * usually causes no further write. agent/cluster/worker/README.md has the rest. */
#ifndef SWARM_MANAGER_SERVICE_ORCHESTRATOR_PREDECESSOR_H
#define SWARM_MANAGER_SERVICE_ORCHESTRATOR_PREDECESSOR_H

#include "manager/service/orchestrator/step.h"

/** predecessor_pass_on() - set these fields of the new task @t in the slot with the id @slot_id. */
void predecessor_pass_on(struct orch_step *x, struct svc *s, uint64_t slot_id, Swarm__V1__Task *t);
/** predecessor_update() - give the waiting tasks of the slot the answers that have arrived. */
void predecessor_update(struct slot_eval *v);

#endif

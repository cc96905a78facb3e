/* SPDX-License-Identifier: Apache-2.0
 * proposal.h - run the filters for specifications that are not stored yet. Pure.
 *
 * Affinities count only towards services that exist, and node groups are left to the caller. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_PROPOSAL_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_PROPOSAL_H

#include "manager/service/scheduler/scheduler.h"

struct proposal; /* opaque */

/** proposal_new() - one task for each of the @n @specs, which need not be valid. All arguments are borrowed, and must not
 * change meanwhile. @s must be loaded (inspect_load()). Release with proposal_free(). */
struct proposal *proposal_new(struct scheduler *s, const struct view *v,
                              const Swarm__V1__ServiceSpec *const *specs, size_t n);
void proposal_free(struct proposal *p);

/** proposal_fits() - true if the node with the key @node can take all the tasks together. */
bool proposal_fits(const struct proposal *p, uint64_t node);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * policy.h - the oracle's own version of the rules for leaving a volume behind.
 *
 * The states of the nodes and the labels are recorded after each committed entry, so that a placement
 * is judged by what the leader could know. Nothing here reads the records of manager/volume. */
#ifndef SWARM_TESTS_SIM_SYSTEM_VOLUME_POLICY_H
#define SWARM_TESTS_SIM_SYSTEM_VOLUME_POLICY_H

#include "tests/sim/system/volume/workload.h"

typedef unsigned host_set; /* SW_BIT() of each host.index */

struct permission { /* the hosts whose data a task may do without */
    host_set always;
    host_set to_return;  /* only if it gets a copy that its slot has used before */
    host_set excluded;   /* by its constraint, whatever the policy */
    bool if_missing;     /* also a host that no longer has the copy */
    bool if_separated;   /* also a host that lacks its other volume */
    host_set if_unknown; /* if a restore has lost all runs of the slot */
    host_set if_left;    /* if the slot has left it for a node that was then removed */
};

/** policy_record() - record the committed state. Return: SW_BIT() of each enum data_service_id that
 * has just got a constraint which it never had. */
unsigned policy_record(void);
/** policy_rewind() - forget the entries after @index. */
void policy_rewind(uint64_t index);
/** policy_permission() - for the task of @d with @spec whose assignment is being committed. */
struct permission policy_permission(const struct data_service *d, const Swarm__V1__TaskSpec *spec);
/** policy_excluded() - the hosts that the constraint of @spec (may be NULL) excludes. */
host_set policy_excluded(const Swarm__V1__TaskSpec *spec);
/** policy_host_of() - the machine that is or was the node @n. */
const struct node *policy_host_of(const struct view_node *n);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * policy.h - the placement labels of services, parsed, and the links between the services that they
 * name.
 *
 * Only a service that has such labels, or is named by one, has a policy. All versions of its
 * specification are placed by its current labels.
 *
 * A change that can affect the links drops all of them, and policies_link() makes them again. That
 * takes time in proportion to the number of policies, at most once in a step. Pure. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_POLICY_POLICY_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_POLICY_POLICY_H

#include "common/rules/service/placement.h"
#include "manager/service/scheduler/policy/mover.h"
#include "manager/service/scheduler/policy/node_group.h"
#include "manager/service/scheduler/specs.h"
#include "manager/view/view.h"

struct policy_list {
    size_t n;
    struct policy **v;
};

struct policy {
    struct sw_list link; /* policies.all */
    struct service_specs *svc;
    struct sw_placement labels;
    /* For each name in @labels the policy of that service, or NULL if there is no such service. */
    struct policy *affinity[SW_AFFINITY_MAX];
    struct policy *anti_affinity[SW_AFFINITY_MAX];
    struct policy_list followers; /* those with an affinity to this service */
    struct policy_list avoiders;  /* the others with an anti-affinity to it */
    struct policy *next_member;   /* the ring of its node group; NULL without one */
    struct node_group_choice choice;
    struct mover_service mover;
};

struct policies {
    struct sw_list all;  /* policy.link */
    struct sw_map names; /* the hashes of all names that a label can refer to */
    bool unlinked;       /* policies_link() is due */
};

/** policies_init() - no policies; allocates nothing. */
void policies_init(struct policies *all);
/** policies_clear() - free what is left after policy_free() of each one. @all can be used again. */
void policies_clear(struct policies *all);
/** policy_free() - for a service that is being freed together with all others. @p may be NULL. */
void policy_free(struct policy *p);

/** policies_put() - @svc has been created (@is_new) or has another specification. Invalid labels
 * count as absent. */
void policies_put(struct policies *all, struct service_specs *svc, bool is_new);
/** policies_del() - @svc, which may be NULL, has been removed. */
void policies_del(struct policies *all, struct service_specs *svc);
/** policies_link() - resolve the names in all labels. @specs must have all services of @v. */
void policies_link(struct policies *all, const struct specs *specs, const struct view *v);

/** policy_packs() - true if @svc has the strategy "pack". */
static inline bool policy_packs(const struct service_specs *svc)
{
    return svc->policy != NULL && svc->policy->labels.pack;
}

#endif

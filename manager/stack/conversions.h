/* SPDX-License-Identifier: Apache-2.0
 * conversions.h - what the replication setting of a stack asks of its volumes now. Pure.
 *
 * The dry run, the commit, the loop and the progress all read this one plan. Nothing of it is stored. */
#ifndef SWARM_MANAGER_STACK_CONVERSIONS_H
#define SWARM_MANAGER_STACK_CONVERSIONS_H

#include <jansson.h>

#include "manager/storage/replication/replicator.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/replicated/record.h"

enum conversion_action {
    CONVERSION_NONE,
    CONVERSION_CREATE,  /* its first task will have a new replicated volume */
    CONVERSION_ADOPT,   /* it has files, and is converted before its first task */
    CONVERSION_CONVERT, /* its tasks stop for that */
    CONVERSION_REVERT,  /* likewise, to a local volume */
};

/* One volume or folder. Pointers without a remark are borrowed from the view or from the specifications. */
struct conversion {
    enum conversion_action action;
    char *obstacle; /* why the action is not possible, with remedies in indented lines; or NULL */
    char *wait;     /* why its tasks must not stop yet; or NULL */
    size_t group;   /* equal for volumes that services use together */
    const Swarm__V1__Mount *mount; /* NULL for a folder, and for a slot volume that is local */
    const Swarm__V1__ReplicatedVolume *record;
    const struct view_node *holder; /* of the local volume */
    struct keys users;              /* indexes of the specifications */

    /* Private to conversions.c. */
    bool is_data;        /* a mount does not declare it disposable */
    bool is_ordinary;    /* it is data from its first task */
    bool may_stay_empty; /* it has a project's files, or its service has several replicas */
    bool has_local_mount, has_replicated_mount, names_driver;
    char name[];
};

struct conversions { /* set the members up to @sizes, and zero the rest */
    const struct view *view;
    struct replicator *replicator;
    int64_t now_ns;
    const char *stack;
    Swarm__V1__Stack__Replication setting;
    bool has_failed;
    const json_t *sizes; /* name -> the bytes of a local volume or an import; may be NULL */

    const Swarm__V1__ServiceSpec **specs;
    size_t n_specs;
    struct conversion **v;
    size_t n;
    struct sw_map by_name;
};

/** conversions_add_service() - add a specification of the stack, which is borrowed. */
void conversions_add_service(struct conversions *p, const Swarm__V1__ServiceSpec *spec);
/** conversions_plan() - fill p->v for those. It reads all services of the cluster, and all nodes for each volume. */
void conversions_plan(struct conversions *p);
/** conversions_plan_stored() - both, for the services that the stack @name has now. @p is overwritten. */
void conversions_plan_stored(struct conversions *p, const struct view *v,
                             struct replicator *replicator, const char *name, int64_t now_ns);
void conversions_fini(struct conversions *p);

/** conversion_stops_tasks() - true for CONVERT and REVERT. */
static inline bool conversion_stops_tasks(const struct conversion *c)
{
    return c->action >= CONVERSION_CONVERT;
}

/** conversions_delay() - the obstacle or wait that keeps the group of @c from being converted, or NULL. */
const char *conversions_delay(const struct conversions *p, const struct conversion *c);

#endif

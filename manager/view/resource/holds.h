/* SPDX-License-Identifier: Apache-2.0
 * holds.h - what a cluster must not do after "snapshot restore", until a user releases it. Pure.
 *
 * A restore may be a drill beside the cluster that made the backup. Whatever acts on the outside
 * must therefore ask here first, and look again after holds_changed(). */
#ifndef SWARM_MANAGER_VIEW_RESOURCE_HOLDS_H
#define SWARM_MANAGER_VIEW_RESOURCE_HOLDS_H

#include "manager/view/view.h"
#include "swarm/v1/restore.pb-c.h"

/* The numbers are stored. */
enum hold {
    HOLD_TASKS = 0, /* all tasks, until the restore has finished */
    HOLD_ALERTS = 1,
    HOLD_JOBS = 2,
    HOLD_BACKUPS = 3, /* every write to the repository */
    HOLD_STORAGE = 4, /* services with volumes on outside storage */
    HOLD_ADDRESSES = 5,
    HOLD_CERTIFICATES = 6, /* every request to an ACME server or DNS provider */
    HOLD_MISSING_DATA = 7, /* the tasks of Holds.missing */
    HOLD_EGRESS = 8,       /* connections and DNS queries from tasks to the outside */
    HOLDS
};

/** holds_get() - the record, borrowed; NULL if nothing is held. */
const Swarm__V1__Holds *holds_get(const struct view *v);
/** holds_is_held() - true if @what is held. */
bool holds_is_held(const struct view *v, enum hold what);
/** holds_covers() - true if @what is held and the object with @key comes from the backup. */
bool holds_covers(const struct view *v, enum hold what, uint64_t key);
/** holds_changed() - for a view_observer: true if @c may have released something. */
bool holds_changed(const struct view_change *c);
/** holds_name() - the argument of "snapshot release" for @what. Static. */
const char *holds_name(enum hold what);

#endif

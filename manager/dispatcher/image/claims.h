/* SPDX-License-Identifier: Apache-2.0
 * claims.h - resolve an image name that several managers have assigned, possibly to different
 * images. Pure.
 *
 * Each manager that has the name holds a claim. Claims are ordered newest first, and the first one
 * wins. A claim is removed when its manager no longer has the name. The claim of a node that is no
 * longer a manager is orphaned ("left"): it stays until the name is assigned again or removed on a
 * manager.
 *
 * A name that a connected manager assigns is always the newest, whatever its clock says. Timestamps
 * are compared only for names that were assigned while the manager had no leader. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_CLAIMS_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_CLAIMS_H

#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct claimant { /* a manager that reports its names */
    uint64_t node;
    const char *engine;
    bool live; /* changes in its report have just happened */
};

/** claims_new() - a row without claims. Return: a message to release with pb_free(). */
Swarm__V1__ImageName *claims_new(const char *name);

/** claims_is_orphaned() - true if @c is orphaned, because its node is not a manager. */
bool claims_is_orphaned(const struct view *v, const Swarm__V1__ImageClaim *c);

/** claims_differ() - true if claims_take() would change @row. */
bool claims_differ(const Swarm__V1__ImageName *row, const struct claimant *who,
                   const Swarm__V1__GivenName *has);
/**
 * claims_take() - update @row with what @who reports. It is idempotent.
 * @has: NULL if @who does not have the name
 *
 * Afterwards @row may have no claims.
 */
void claims_take(const struct view *v, Swarm__V1__ImageName *row, const struct claimant *who,
                 const Swarm__V1__GivenName *has);
/** claims_leave() - append an orphaned claim for @digest, unless a claim has that digest already. */
void claims_leave(Swarm__V1__ImageName *row, const char *digest);

#endif

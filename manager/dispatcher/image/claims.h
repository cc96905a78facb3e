/* SPDX-License-Identifier: Apache-2.0
 * claims.h - what one name of an image means, when several managers have given it.
 *
 * Each manager that has the name has a claim, the latest first, and the first one counts. A claim
 * goes when its manager has the name no more. That of a node which is no manager any more is *left*:
 * it stays until the name is given anew or taken away on a manager.
 *
 * Which is the latest: what a connected manager gives is, whatever its clock says. Clocks decide
 * only about what was given while it had no leader. Pure. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_CLAIMS_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_CLAIMS_H

#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct claimant { /* a manager that tells its names */
    uint64_t node;
    const char *engine;
    bool live; /* what is new in them has happened just now */
};

/** claims_new() - a row without any. Return: pb_free(); NULL: memory is gone. */
Swarm__V1__ImageName *claims_new(const char *name);

/** claims_is_left() - no manager answers for @c. */
bool claims_is_left(const struct view *v, const Swarm__V1__ImageClaim *c);

/** claims_differ() - claims_take() would change @row. */
bool claims_differ(const Swarm__V1__ImageName *row, const struct claimant *who,
                   const Swarm__V1__GivenName *has);
/**
 * claims_take() - bring @row in line with what @who has; a second call changes nothing
 * @has: NULL: it does not have the name
 *
 * Return: 0, and @row may have no claim now; -ENOMEM, and @row is to be thrown away.
 */
int claims_take(const struct view *v, Swarm__V1__ImageName *row, const struct claimant *who,
                const Swarm__V1__GivenName *has);
/** claims_leave() - a left claim behind the others, unless one has @digest. Return: 0; -ENOMEM. */
int claims_leave(Swarm__V1__ImageName *row, const char *digest);

#endif

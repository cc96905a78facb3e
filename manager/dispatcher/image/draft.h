/* SPDX-License-Identifier: Apache-2.0
 * draft.h - a working copy of the image name table, from which a transaction is built. Pure. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_DRAFT_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_DRAFT_H

#include "manager/dispatcher/image/claims.h"
#include "manager/view/txn.h"

struct draft {
    const struct view *view;
    struct sw_map stored;  /* name -> row */
    struct sw_map changed; /* name -> row, owned; a new row has no meta */
};

/** draft_init() - start from the table in @v, which must not change until draft_fini(). */
void draft_init(struct draft *d, const struct view *v);
void draft_fini(struct draft *d);

/** draft_apply_report() - apply a report that @who has exactly the names in @list. See claims_take(). */
void draft_apply_report(struct draft *d, const struct claimant *who,
                        const Swarm__V1__ImageNames *list);
/** draft_leave() - apply claims_leave() to the row of @name, unless that is stored already. */
void draft_leave(struct draft *d, const char *name, const char *digest);

/** draft_put() - move the changes into @x.
 * Return: the number of new names that were dropped because the table would exceed @max rows. */
size_t draft_put(struct draft *d, size_t max, struct txn *x);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * draft.h - the table of image names as it is to be, and the changes that make it so. Pure. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_DRAFT_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_DRAFT_H

#include "manager/dispatcher/image/claims.h"
#include "manager/view/txn.h"

struct draft {
    const struct view *view;
    struct sw_map stored;  /* name -> row */
    struct sw_map changed; /* name -> row, owned; a new one has no meta */
    bool failed;           /* memory was gone: it is to be thrown away */
};

/** draft_init() - as @v has it, which must not change until draft_fini(). */
void draft_init(struct draft *d, const struct view *v);
void draft_fini(struct draft *d);

/** draft_told() - @who has the names of @list and no others: claims_take(). */
void draft_told(struct draft *d, const struct claimant *who, const Swarm__V1__ImageNames *list);
/** draft_leave() - claims_leave(). */
void draft_leave(struct draft *d, const char *name, const char *digest);

/** draft_put() - move the changes into @x. Return: how many new names are left out, as the table
 * would have more than @max. */
size_t draft_put(struct draft *d, size_t max, struct txn *x);

#endif

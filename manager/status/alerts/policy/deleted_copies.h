/* SPDX-License-Identifier: Apache-2.0
 * deleted_copies.h - the diverged copies that users have deleted lately, so that the end of such a problem is
 * not announced as if the data had been recovered. Pure.
 *
 * They are kept in memory, so a leader that is elected after the deletion does not know them. */
#ifndef SWARM_MANAGER_STATUS_ALERTS_POLICY_DELETED_COPIES_H
#define SWARM_MANAGER_STATUS_ALERTS_POLICY_DELETED_COPIES_H

#include "manager/view/view.h"

#define DELETED_COPIES_MAX 64

struct deleted_copies { /* {0} is empty; the members are private */
    struct deleted_copy {
        uint64_t service;
        int64_t at_ms;
        char *text;
    } v[DELETED_COPIES_MAX];
    size_t next; /* the oldest entry is overwritten */
};

/** deleted_copies_note() - an applied change of a volume's record. */
void deleted_copies_note(struct deleted_copies *d, const struct view *v,
                         const struct view_change *c);
/** deleted_copies_describe() - the last copy of @service that was deleted since @since_ms, for a user.
 * Borrowed until the next change; NULL if there is none. */
const char *deleted_copies_describe(const struct deleted_copies *d, uint64_t service,
                                    int64_t since_ms);
void deleted_copies_fini(struct deleted_copies *d);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * batch.h - working copies of the records that one step or request changes. Later decisions see
 * earlier ones, and only records that end up different are written. Private to this folder and manager/migrate. Pure. */
#ifndef SWARM_MANAGER_VOLUME_BATCH_H
#define SWARM_MANAGER_VOLUME_BATCH_H

#include "manager/view/txn.h"

struct volume_batch { /* initialize @view and @now_ns, and the rest with 0 */
    const struct view *view;
    int64_t now_ns;
    Swarm__V1__Volume **records; /* in the order of their first edit */
    size_t n_records;
    struct sw_map by_name;
};

/** volume_batch_get() - the record of @name with the changes so far, borrowed; NULL if there is none. */
const Swarm__V1__Volume *volume_batch_get(const struct volume_batch *b, const char *name);
/** volume_batch_edit() - the working copy for @name, borrowed. A record that is new has no copies. */
Swarm__V1__Volume *volume_batch_edit(struct volume_batch *b, const char *name);
/** volume_batch_write() - add the changes to @x and empty @b. A record without copies is deleted.
 * @separately: put a txn_mark() after each record */
void volume_batch_write(struct volume_batch *b, struct txn *x, bool separately);
/** volume_batch_fini() - discard the changes. */
void volume_batch_fini(struct volume_batch *b);
/** volume_batch_consume_key() - make the store use the next key of @x, by creating a record without
 * copies, which the tracker soon deletes. Does nothing while an earlier one exists. */
void volume_batch_consume_key(const struct view *v, struct txn *x);

#endif

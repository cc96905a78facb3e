/* SPDX-License-Identifier: Apache-2.0
 * batch.h - working copies of the records that one step or request changes. Later decisions see
 * earlier ones, and only records that end up different are written. Pure. */
#ifndef SWARM_MANAGER_VOLUME_BATCH_H
#define SWARM_MANAGER_VOLUME_BATCH_H

#include "manager/view/txn.h"

struct volume_batch { /* initialize the first three, and the rest with 0 */
    const struct view *view;
    int64_t now_ns;
    struct txn *txn;             /* NULL if the changes are only tried */
    Swarm__V1__Volume **records; /* in the order of their first edit */
    size_t n_records;
    struct sw_map by_name;
    struct sw_map pinned; /* the records that @txn owns, by name */
};

/** volume_batch_get() - the record of @name with the changes so far, borrowed; NULL if there is none. */
const Swarm__V1__Volume *volume_batch_get(const struct volume_batch *b, const char *name);
/** volume_batch_edit() - the working copy for @name, borrowed. A record that is new has no copies. */
Swarm__V1__Volume *volume_batch_edit(struct volume_batch *b, const char *name);
/** volume_batch_random() - a new ID or token; never 0. */
uint64_t volume_batch_random(const struct volume_batch *b);
/** volume_batch_pin() - if the record of @name has changed, add it to the transaction that is being built, so that it
 * is committed with a task. It can still be edited, but must keep a copy. */
void volume_batch_pin(struct volume_batch *b, const char *name);
/** volume_batch_write() - add the changes to b->txn and empty @b. A record that lists nothing is deleted.
 * @separately: put a txn_mark() after each record */
void volume_batch_write(struct volume_batch *b, bool separately);
/** volume_batch_fini() - discard the changes. */
void volume_batch_fini(struct volume_batch *b);
/** volume_batch_consume_key() - make the store use the next key of @x, by creating a record without
 * copies, which the tracker soon deletes. Does nothing while an earlier one exists. */
void volume_batch_consume_key(const struct view *v, struct txn *x);

#endif

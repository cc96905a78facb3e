/* SPDX-License-Identifier: Apache-2.0
 * cache.h - the entries of the log in memory. The core of libraft 0.22 keeps only their terms.
 *
 * Entries are reference-counted, because a write or a message may still use one after the log has
 * been truncated or compacted.
 *
 * The core aborts if a term is lower than the one before it. libraft 0.15 writes such an entry: the
 * configuration that it appends to recover from lost quorum has term 1. Each entry therefore has a
 * second term for the core, which never decreases. The disk and the messages have the original. */
#ifndef SWARM_MANAGER_STATE_CONSENSUS_LIBRAFT_0_22_CACHE_H
#define SWARM_MANAGER_STATE_CONSENSUS_LIBRAFT_0_22_CACHE_H

#include "manager/state/consensus/compat.h"

struct cons_cached {
    struct raft_entry entry; /* its field batch points to this struct */
    raft_term core_term;
    unsigned refs;
};

struct cons_cache {
    struct cons_cached **items;
    uint64_t first; /* the index of items[0] */
    size_t n;
    size_t cap;
};

/** cons_cache_reset() - release everything; the next entry gets the index @first. */
void cons_cache_reset(struct cons_cache *cache, uint64_t first);
/** cons_cache_get() - Return: the entry at @index, borrowed; NULL if it is not in the cache. */
const struct cons_cached *cons_cache_get(const struct cons_cache *cache, uint64_t index);
/** cons_cache_push() - append @e. Its buffer is from raft_malloc() and owned. */
void cons_cache_push(struct cons_cache *cache, const struct raft_entry *e, raft_term core_term);
/** cons_cache_truncate() - remove the entries from @index on. Return: true if there were any. */
bool cons_cache_truncate(struct cons_cache *cache, uint64_t index);
/** cons_cache_compact() - remove the entries up to and including @index. */
void cons_cache_compact(struct cons_cache *cache, uint64_t index);
/** cons_cache_acquire() - copy @n entries from @index on to @out. They must be in the cache, and
 * stay valid until cons_cache_release(). */
void cons_cache_acquire(struct cons_cache *cache, uint64_t index, struct raft_entry out[],
                        unsigned n);
void cons_cache_release(const struct raft_entry entries[], unsigned n);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * snapshot.h - take a snapshot of the store while entries continue to be applied.
 *
 * The caller alternates between the loop and a worker thread:
 *
 *   store_snapshot_begin();
 *   while (store_snapshot_step() > 0)   on the loop, bounded
 *       store_snapshot_work();          on any thread, while the loop does other things
 *   store_snapshot_data();
 *
 * The result is a SQLite database with the state at the time of store_snapshot_begin(). */
#ifndef SWARM_MANAGER_STATE_STORE_SNAPSHOT_H
#define SWARM_MANAGER_STATE_STORE_SNAPSHOT_H

#include "manager/state/store/store.h"

#define STORE_SNAPSHOT_MAX_MIB    2000 /* libraft cannot write a file of 2 GiB */
#define STORE_SNAPSHOT_STEP_TASKS 1024 /* the most tasks that one step reads */

struct store_snapshot; /* opaque */

/**
 * store_snapshot_begin() - fix the state that the snapshot will hold
 * @out: returned, release with store_snapshot_free() before @s
 *
 * Return: 0; SW_E_UNAVAILABLE while an entry is partly applied; -ENOMEM.
 */
[[nodiscard]] int store_snapshot_begin(struct store_snapshot **out, struct store *s,
                                       struct sw_err *err);
/** store_snapshot_step() - on the loop. Return: 1 if store_snapshot_work() must be called next; 0
 * when the snapshot is complete; SW_E_UNAVAILABLE if the store was restored meanwhile; -ENOMEM. */
[[nodiscard]] int store_snapshot_step(struct store_snapshot *snap, struct sw_err *err);
/** store_snapshot_work() - on any thread; no other function may be called on @snap meanwhile.
 * Return: 0; -EFBIG above STORE_SNAPSHOT_MAX_MIB; -ENOMEM; SW_E_INTERNAL. */
[[nodiscard]] int store_snapshot_work(struct store_snapshot *snap, struct sw_err *err);
/** store_snapshot_data() - the bytes of a complete snapshot, borrowed until store_snapshot_free().
 * The caller may overwrite them. Any thread. */
uint8_t *store_snapshot_data(const struct store_snapshot *snap, size_t *len);
/** store_snapshot_free() - on the loop, at any stage. NULL is legal. */
void store_snapshot_free(struct store_snapshot *snap);

#endif

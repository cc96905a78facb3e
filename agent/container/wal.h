/* SPDX-License-Identifier: Apache-2.0
 * wal.h - the write-ahead log of the node's database: syncs, checkpoints and reserved disk space.
 *
 * A commit on the loop only appends to the log in the page cache (synchronous=NORMAL). Syncing the
 * log makes all earlier commits durable. Checkpoints, which copy the log into the database and sync
 * both, run on a worker thread with a second connection. The loop itself syncs only the header of
 * the log, when SQLite reuses the log after a checkpoint.
 *
 * Both files have preallocated blocks, so that stopping and removing containers can be recorded on
 * a full disk. Private to the folder. Source: sqlite.org/wal.html. */
#ifndef SWARM_AGENT_CONTAINER_WAL_H
#define SWARM_AGENT_CONTAINER_WAL_H

#include <sqlite3.h>

#include "common/base/err.h"

struct sw_syncer;
struct uv_loop_s;
struct wal; /* opaque */

/**
 * wal_new() - take over the checkpoints of a database from node_db_open()
 * @sql, @loop, @syncer: borrowed
 *
 * Return: release with wal_free() before the database is closed. syscalls: fallocate
 */
struct wal *wal_new(sqlite3 *sql, struct uv_loop_s *loop, struct sw_syncer *syncer);
/** wal_free() - @w may be NULL. A checkpoint in progress runs to its end. */
void wal_free(struct wal *w);
/** wal_sync() - begin to sync the commits so far; sw_syncer_wait() waits for it. NULL does
 * nothing. */
void wal_sync(const struct wal *w);

#endif

/* SPDX-License-Identifier: Apache-2.0
 * db.h - the node's SQLite database (worker.db, in WAL mode). Each module that stores something
 * there has its own table and uses these helpers. */
#ifndef SWARM_AGENT_CONTAINER_DB_H
#define SWARM_AGENT_CONTAINER_DB_H

#include <sqlite3.h>
#include <stddef.h>

#include "common/base/err.h"

/* This VFS locks out other processes and keeps the index of the log on the heap, instead of in a
 * shared-memory file that a full disk would refuse. Unlike locking_mode=EXCLUSIVE, it allows a
 * second connection in this process (wal.h). */
#define NODE_DB_VFS "unix-excl"

/** node_db_open() - open it with an exclusive lock. @out: returned; release with node_db_close().
 * Return: 0; SW_E_CORRUPT; -errno. */
[[nodiscard]] int node_db_open(sqlite3 **out, const char *path, struct sw_err *err);
/** node_db_close() - all statements must have been finalized. @sql may be NULL. */
void node_db_close(sqlite3 *sql);

struct node_db_statement {
    sqlite3_stmt **out; /* returned; release with sqlite3_finalize() */
    const char *text;
};
/** node_db_prepare() - execute the SQL in @table, then prepare the statements. Return: 0;
 * SW_E_CORRUPT. */
[[nodiscard]] int node_db_prepare(sqlite3 *sql, const char *table,
                                  const struct node_db_statement *s, size_t n, struct sw_err *err);

/** node_db_bind() - bind a packed protobuf message to the parameter @at. Return: 0; < 0 if there is
 * no memory. */
[[nodiscard]] int node_db_bind(sqlite3_stmt *s, int at, const void *msg);
/** node_db_run() - execute a statement that returns no rows, and clear its parameters. Return: 0; <
 * 0, after logging the error. */
[[nodiscard]] int node_db_run(sqlite3_stmt *s);
/** node_db_recheck() - if node_db_run() has set the node's problem "database", try a write, and
 * clear the problem if it succeeds. */
void node_db_recheck(sqlite3 *sql);
/** node_db_failed() - fill @err with SQLite's last error. Return: SW_E_CORRUPT. */
[[nodiscard]] int node_db_failed(sqlite3 *sql, struct sw_err *err, const char *what);

#endif

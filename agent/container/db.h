/* SPDX-License-Identifier: Apache-2.0
 * db.h - the local file of a node (SQLite, WAL): whoever keeps something there has a table of his
 * own in it, and writes with these. */
#ifndef SWARM_AGENT_CONTAINER_DB_H
#define SWARM_AGENT_CONTAINER_DB_H

#include <sqlite3.h>
#include <stddef.h>

#include "common/base/err.h"

/** node_db_open() - @out: returned, node_db_close(). Nobody else can open it meanwhile. Return: 0;
 * SW_E_CORRUPT; -errno. */
int node_db_open(sqlite3 **out, const char *path, struct sw_err *err);
/** node_db_close() - its statements must have been finalized; NULL is fine. */
void node_db_close(sqlite3 *sql);

struct node_db_statement {
    sqlite3_stmt **out; /* sqlite3_finalize() */
    const char *text;
};
/** node_db_prepare() - make the @table, then the statements. Return: 0; SW_E_CORRUPT. */
int node_db_prepare(sqlite3 *sql, const char *table, const struct node_db_statement *s, size_t n,
                    struct sw_err *err);

/** node_db_bind() - a message as the parameter @at. Return: 0; < 0: memory is gone. */
int node_db_bind(sqlite3_stmt *s, int at, const void *msg);
/** node_db_run() - a statement that changes something; its parameters are forgotten. Return: 0; < 0,
 * which is logged. */
int node_db_run(sqlite3_stmt *s);
/** node_db_failed() - Return: SW_E_CORRUPT, with SQLite's reason. */
int node_db_failed(sqlite3 *sql, struct sw_err *err, const char *what);

#endif

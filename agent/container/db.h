/* SPDX-License-Identifier: Apache-2.0
 * db.h - the local file of a node (SQLite, WAL): whoever keeps something there has a table of his
 * own in it, and writes with these. */
#ifndef SWARM_AGENT_CONTAINER_DB_H
#define SWARM_AGENT_CONTAINER_DB_H

#include <sqlite3.h>
#include <stddef.h>

#include "common/base/err.h"

/** file_open() - @out: returned, file_close(). Nobody else can open it meanwhile. Return: 0;
 * SW_E_CORRUPT; -errno. */
int file_open(sqlite3 **out, const char *path, struct sw_err *err);
/** file_close() - its statements must have been finalized; NULL is fine. */
void file_close(sqlite3 *sql);

struct file_statement {
    sqlite3_stmt **out; /* sqlite3_finalize() */
    const char *text;
};
/** file_prepare() - make the @table, then the statements. Return: 0; SW_E_CORRUPT. */
int file_prepare(sqlite3 *sql, const char *table, const struct file_statement *s, size_t n,
                 struct sw_err *err);

/** file_bind() - a message as the parameter @at. Return: 0; < 0: memory is gone. */
int file_bind(sqlite3_stmt *s, int at, const void *msg);
/** file_run() - a statement that changes something; its parameters are forgotten. Return: 0; < 0,
 * which is logged. */
int file_run(sqlite3_stmt *s);
/** file_failed() - Return: SW_E_CORRUPT, with SQLite's reason. */
int file_failed(sqlite3 *sql, struct sw_err *err, const char *what);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/db.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "agent/base/problem/problem.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "proto/pb.h"

static const char settings[] =
    /* A commit does not sync, because it runs on the loop. wal.h makes commits durable. */
    "PRAGMA journal_mode=WAL; PRAGMA synchronous=NORMAL; PRAGMA busy_timeout=2000;";

int node_db_failed(sqlite3 *sql, struct sw_err *err, const char *what)
{
    return sw_err_set(err, SW_E_CORRUPT, "worker database: %s: %s", what,
                      sql != NULL ? sqlite3_errmsg(sql) : "no memory");
}

int node_db_open(sqlite3 **out, const char *path, struct sw_err *err)
{
    /* Records contain environment variables, and therefore passwords. SQLite gives its other files
     * the mode of this one. */
    const int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    sqlite3 *sql = NULL;

    if (fd < 0)
        return sw_err_errno(err, errno, "open %s", path);
    (void)close(fd);
    if (sqlite3_open_v2(path, &sql,
                        SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX,
                        NODE_DB_VFS) != SQLITE_OK ||
        sqlite3_exec(sql, settings, NULL, NULL, NULL) != SQLITE_OK) {
        (void)node_db_failed(sql, err, path);
        node_db_close(sql);
        return err->code;
    }
    *out = sql;
    return 0;
}

void node_db_close(sqlite3 *sql)
{
    (void)sqlite3_close(sql);
}

int node_db_prepare(sqlite3 *sql, const char *table, const struct node_db_statement *s, size_t n,
                    struct sw_err *err)
{
    if (sqlite3_exec(sql, table, NULL, NULL, NULL) != SQLITE_OK)
        return node_db_failed(sql, err, table);
    for (size_t i = 0; i < n; i++) {
        if (sqlite3_prepare_v3(sql, s[i].text, -1, SQLITE_PREPARE_PERSISTENT, s[i].out, NULL) !=
            SQLITE_OK)
            return node_db_failed(sql, err, s[i].text);
    }
    return 0;
}

int node_db_bind(sqlite3_stmt *s, int at, const void *msg)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    if (pb_pack(msg, &b) < 0)
        return -1;
    return sqlite3_bind_blob64(s, at, b.data != NULL ? b.data : (const uint8_t *)"", b.len,
                               SQLITE_TRANSIENT) == SQLITE_OK
               ? 0
               : -1;
}

/* Other errors concern one statement, not the database. */
static bool is_storage_error(int rc)
{
    rc &= 0xff; /* the primary result code */
    return rc == SQLITE_IOERR || rc == SQLITE_FULL || rc == SQLITE_READONLY ||
           rc == SQLITE_CORRUPT || rc == SQLITE_NOTADB || rc == SQLITE_CANTOPEN;
}

void node_db_recheck(sqlite3 *sql)
{
    /* This writes the first page even if the value stays the same. Nothing else uses the value. */
    if (problem_is_set("database", 0) && sqlite3_get_autocommit(sql) &&
        sqlite3_exec(sql, "PRAGMA user_version=0", NULL, NULL, NULL) == SQLITE_OK)
        problem_clear("database", 0);
}

int node_db_run(sqlite3_stmt *s)
{
    int rc = sqlite3_step(s);

    (void)sqlite3_reset(s);
    (void)sqlite3_clear_bindings(s);
    if (rc == SQLITE_DONE)
        return 0;
    log_error("worker database: %s", sqlite3_errmsg(sqlite3_db_handle(s)));
    if (is_storage_error(rc))
        problem_set("database", 0, PROBLEM_TASKS,
                    "cannot write worker.db in the state directory: %s", sqlite3_errstr(rc));
    return -1;
}

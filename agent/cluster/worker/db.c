/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/db.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/log/log.h"
#include "proto/pb.h"

int db_open(struct db *db, sqlite3 *sql, struct sw_err *err)
{
    static const char table[] =
        "CREATE TABLE IF NOT EXISTS tasks(key INTEGER PRIMARY KEY, assigned BLOB NOT NULL, status"
        " BLOB, container TEXT NOT NULL DEFAULT '', image TEXT NOT NULL DEFAULT '');";
    const struct node_db_statement rows[] = {
        { &db->put, "INSERT INTO tasks(key, assigned) VALUES(?1, ?2)"
                    " ON CONFLICT(key) DO UPDATE SET assigned = ?2" },
        { &db->status, "UPDATE tasks SET status = ?2 WHERE key = ?1" },
        { &db->container, "UPDATE tasks SET container = ?2, image = ?3 WHERE key = ?1" },
        { &db->erase, "DELETE FROM tasks WHERE key = ?1" },
        { &db->all, "SELECT assigned, status, container, image FROM tasks ORDER BY key" },
    };

    *db = (struct db){ .sql = sql };
    return node_db_prepare(sql, table, rows, SW_ARRAY_LEN(rows), err);
}

void db_close(struct db *db)
{
    (void)sqlite3_finalize(db->put);
    (void)sqlite3_finalize(db->status);
    (void)sqlite3_finalize(db->container);
    (void)sqlite3_finalize(db->erase);
    (void)sqlite3_finalize(db->all);
    memset(db, 0, sizeof(*db));
}

int db_put(struct db *db, const Swarm__V1__AssignedTask *t)
{
    (void)sqlite3_bind_int64(db->put, 1, (sqlite3_int64)t->key);
    if (node_db_bind(db->put, 2, t) < 0)
        return -1;
    return node_db_run(db->put);
}

int db_status(struct db *db, uint64_t key, const Swarm__V1__TaskStatus *s)
{
    (void)sqlite3_bind_int64(db->status, 1, (sqlite3_int64)key);
    if (node_db_bind(db->status, 2, s) < 0)
        return -1;
    return node_db_run(db->status);
}

int db_container(struct db *db, uint64_t key, const char *container_id, const char *image_id)
{
    (void)sqlite3_bind_int64(db->container, 1, (sqlite3_int64)key);
    (void)sqlite3_bind_text(db->container, 2, container_id, -1, SQLITE_TRANSIENT);
    (void)sqlite3_bind_text(db->container, 3, image_id, -1, SQLITE_TRANSIENT);
    if (node_db_run(db->container) < 0)
        return -1;
    return sqlite3_changes(db->sql) == 1 ? 0 : -1;
}

int db_erase(struct db *db, uint64_t key)
{
    (void)sqlite3_bind_int64(db->erase, 1, (sqlite3_int64)key);
    return node_db_run(db->erase);
}

int db_each(struct db *db,
            void (*visit)(void *arg, Swarm__V1__AssignedTask *t, Swarm__V1__TaskStatus *s,
                          const char *container_id, const char *image_id),
            void *arg, struct sw_err *err)
{
    int bad = 0;
    int rc;

    while ((rc = sqlite3_step(db->all)) == SQLITE_ROW) {
        Swarm__V1__AssignedTask *t = NULL;
        Swarm__V1__TaskStatus *s = NULL;

        if (pb_unpack_exact(&swarm__v1__assigned_task__descriptor, sqlite3_column_blob(db->all, 0),
                            (size_t)sqlite3_column_bytes(db->all, 0), &t, err) < 0 ||
            (sqlite3_column_type(db->all, 1) != SQLITE_NULL &&
             pb_unpack_exact(&swarm__v1__task_status__descriptor, sqlite3_column_blob(db->all, 1),
                             (size_t)sqlite3_column_bytes(db->all, 1), &s, err) < 0)) {
            log_error("worker database: container=%.12s: %s", sqlite3_column_text(db->all, 2),
                      err->msg);
            pb_free(t);
            bad++;
            continue;
        }
        visit(arg, t, s, (const char *)sqlite3_column_text(db->all, 2),
              (const char *)sqlite3_column_text(db->all, 3));
    }
    (void)sqlite3_reset(db->all);
    if (rc != SQLITE_DONE)
        return node_db_failed(db->sql, err, "read");
    return bad == 0 ? 0 : sw_err_set(err, SW_E_CORRUPT, "worker database: %d unreadable rows", bad);
}

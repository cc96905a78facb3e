/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/record.h"

#include <errno.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/log/log.h"
#include "proto/pb.h"

int records_open(struct records *r, sqlite3 *sql, struct sw_err *err)
{
    static const char table[] =
        "CREATE TABLE IF NOT EXISTS containers(id TEXT PRIMARY KEY, record BLOB NOT NULL)"
        " WITHOUT ROWID;";
    const struct node_db_statement rows[] = {
        { &r->put, "INSERT OR REPLACE INTO containers(id, record) VALUES(?1, ?2)" },
        { &r->erase, "DELETE FROM containers WHERE id = ?1" },
        { &r->all, "SELECT id, record FROM containers ORDER BY id" },
    };

    *r = (struct records){ .sql = sql };
    return node_db_prepare(sql, table, rows, SW_ARRAY_LEN(rows), err);
}

void records_close(struct records *r)
{
    (void)sqlite3_finalize(r->put);
    (void)sqlite3_finalize(r->erase);
    (void)sqlite3_finalize(r->all);
    memset(r, 0, sizeof(*r));
}

int records_put(struct records *r, const char *id, const Swarm__V1__ContainerRecord *record)
{
    if (sqlite3_bind_text(r->put, 1, id, -1, SQLITE_TRANSIENT) != SQLITE_OK)
        return -ENOMEM;
    return node_db_bind(r->put, 2, record) < 0 ? -1 : node_db_run(r->put);
}

int records_erase(struct records *r, const char *id)
{
    /* Without its parameter, the statement would succeed and delete nothing. */
    if (sqlite3_bind_text(r->erase, 1, id, -1, SQLITE_TRANSIENT) != SQLITE_OK)
        return -ENOMEM;
    return node_db_run(r->erase);
}

int records_each(struct records *r,
                 void (*visit)(void *arg, const char *id, Swarm__V1__ContainerRecord *record),
                 void *arg, struct sw_err *err)
{
    int bad = 0;
    int rc;

    while ((rc = sqlite3_step(r->all)) == SQLITE_ROW) {
        const char *id = (const char *)sqlite3_column_text(r->all, 0);
        Swarm__V1__ContainerRecord *record = NULL;

        if (pb_unpack_exact(&swarm__v1__container_record__descriptor,
                            sqlite3_column_blob(r->all, 1), (size_t)sqlite3_column_bytes(r->all, 1),
                            &record, err) == 0 &&
            record->spec != NULL && record->spec->container != NULL) {
            visit(arg, id, record);
            continue;
        }
        log_error("worker database: container=%.12s can't be read", id);
        pb_free(record);
        bad++;
    }
    (void)sqlite3_reset(r->all);
    if (rc != SQLITE_DONE)
        return node_db_failed(r->sql, err, "read");
    return bad == 0 ? 0 : sw_err_set(err, SW_E_CORRUPT, "%d containers can't be read", bad);
}

/* SPDX-License-Identifier: Apache-2.0
 * restore.c - build a store from a snapshot, and exchange it with the current one.
 *
 * The snapshot is read in place. Its objects are decoded into a new view, and its rows, except
 * those of tasks and the data of resources, are copied into a new database. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/state/store/memfile.h"
#include "manager/state/store/rows.h"
#include "manager/state/store/store_private.h"
#include "manager/view/resource/resource.h"
#include "proto/pb.h"

static void finalize_ptr(sqlite3_stmt **stmt)
{
    (void)sqlite3_finalize(*stmt);
}

static int failed(int rc, const char *table, struct sw_err *err)
{
    bool no_memory = rc == SQLITE_NOMEM || rc == SQLITE_IOERR_NOMEM || rc == SQLITE_IOERR;

    return sw_err_set(err, no_memory ? -ENOMEM : SW_E_CORRUPT, "table %s: %s", table,
                      sqlite3_errstr(rc));
}

static int copy_table(sqlite3 *to, sqlite3 *from, const char *table, struct sw_err *err)
{
    static const char parameters[] = "?,?,?,?,?,?"; /* for the widest table */
    SW_CLEANUP(finalize_ptr) sqlite3_stmt *select = NULL;
    SW_CLEANUP(finalize_ptr) sqlite3_stmt *insert = NULL;
    char sql[128];
    int columns;
    int rc;

    (void)snprintf(sql, sizeof(sql), "SELECT %s FROM %s",
                   strcmp(table, schema_table(VIEW_RESOURCE)) == 0
                       ? "key, id, version, updated, name, zeroblob(0)"
                       : "*",
                   table);
    rc = sqlite3_prepare_v2(from, sql, -1, &select, NULL);
    if (rc != SQLITE_OK)
        return failed(rc, table, err);
    columns = sqlite3_column_count(select);
    (void)snprintf(sql, sizeof(sql), "INSERT INTO %s VALUES(%.*s)", table, 2 * columns - 1,
                   parameters);
    rc = sqlite3_prepare_v2(to, sql, -1, &insert, NULL);
    while (rc == SQLITE_OK && (rc = sqlite3_step(select)) == SQLITE_ROW) {
        rc = SQLITE_OK;
        for (int i = 0; rc == SQLITE_OK && i < columns; i++)
            rc = sqlite3_bind_value(insert, i + 1, sqlite3_column_value(select, i));
        if (rc == SQLITE_OK && (rc = rows_step(insert)) == SQLITE_DONE)
            rc = SQLITE_OK;
    }
    return rc == SQLITE_DONE ? 0 : failed(rc, table, err);
}

/* Tasks and chunks can be most of the state, and no other object depends on them. */
static bool is_needed_for_check(enum view_kind kind, const void *msg)
{
    return kind == VIEW_RESOURCE ? ((const Swarm__V1__Resource *)msg)->type != RESOURCE_STACK_CHUNK
                                 : kind != VIEW_TASK;
}

static int load_objects(struct store *s, sqlite3 *from, enum view_kind kind, struct sw_err *err)
{
    SW_CLEANUP(finalize_ptr) sqlite3_stmt *stmt = NULL;
    int rc;

    if (schema_select_objects(from, kind, &stmt, err) < 0)
        return err->code;
    while ((rc = sqlite3_step(stmt)) == SQLITE_ROW) {
        void *msg;

        if (rows_decode(kind, stmt, &msg, err) < 0)
            return err->code;
        if (kind == VIEW_RESOURCE && resource_check_payload(msg, err) < 0) {
            pb_free(msg);
            return err->code;
        }
        if (s->is_for_check && !is_needed_for_check(kind, msg)) {
            pb_free(msg);
        } else if (view_load(s->view, kind, msg) < 0) {
            pb_free(msg);
            return failed(SQLITE_NOMEM, schema_table(kind), err);
        }
    }
    return rc == SQLITE_DONE ? 0 : failed(rc, schema_table(kind), err);
}

static int load_position(struct view *v, sqlite3 *from, struct sw_err *err)
{
    SW_CLEANUP(finalize_ptr) sqlite3_stmt *stmt = NULL;

    if (sqlite3_prepare_v2(from, "SELECT idx, next_key FROM position", -1, &stmt, NULL) !=
            SQLITE_OK ||
        sqlite3_step(stmt) != SQLITE_ROW)
        return sw_err_set(err, SW_E_CORRUPT, "snapshot without a position");
    view_set_position(v, (uint64_t)sqlite3_column_int64(stmt, 0),
                      (uint64_t)sqlite3_column_int64(stmt, 1));
    return 0;
}

/* Snapshots of earlier builds lack the tables of kinds that were added later. */
static bool is_missing(sqlite3 *from, const char *table)
{
    return sqlite3_table_column_metadata(from, "main", table, NULL, NULL, NULL, NULL, NULL, NULL) ==
           SQLITE_ERROR;
}

static int load_tables(struct store *s, sqlite3 *from, struct sw_err *err)
{
    static const char *const claims[] = { "addrs", "ports", "vnis" };
    int r = load_position(s->view, from, err);
    int rc = rows_step(s->st.begin);

    for (unsigned k = 0; r == 0 && k < VIEW_KINDS; k++) {
        const char *table = schema_table((enum view_kind)k);

        if (k != VIEW_TASK && is_missing(from, table))
            continue;
        r = load_objects(s, from, (enum view_kind)k, err);
        if (r == 0 && k != VIEW_TASK)
            r = copy_table(s->db, from, table, err);
    }
    for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(claims); i++)
        r = copy_table(s->db, from, claims[i], err);
    if (r == 0 && rc == SQLITE_DONE)
        rc = rows_step(s->st.commit);
    if (r == 0 && rc != SQLITE_DONE)
        r = sw_err_set(err, SW_E_INTERNAL, "store: commit: %s", sqlite3_errstr(rc));
    return r;
}

static int load(struct store *s, const void *data, size_t len, struct sw_err *err)
{
    sqlite3 *from = NULL;
    int rc = memfile_open(&from);
    int r;

    if (rc == SQLITE_OK)
        rc = sqlite3_deserialize(from, "main", (unsigned char *)(uintptr_t)data, (sqlite3_int64)len,
                                 (sqlite3_int64)len, SQLITE_DESERIALIZE_READONLY);
    if (rc != SQLITE_OK)
        r = sw_err_set(err, SW_E_INTERNAL, "store: open: %s", sqlite3_errstr(rc));
    else
        r = schema_check(from, err);
    if (r == 0)
        r = load_tables(s, from, err);
    (void)sqlite3_close(from);
    return r;
}

static int new_store(struct store **out, const void *data, size_t len, bool is_for_check,
                     struct sw_err *err)
{
    struct view *view = view_new();
    struct store *s = NULL;
    int r = view != NULL ? store_new(&s, view, err) : sw_err_set(err, -ENOMEM, "create a view");

    if (s != NULL) {
        s->is_for_check = is_for_check;
        r = load(s, data, len, err);
    }
    if (s == NULL || r < 0) {
        store_free(s);
        view_free(view);
        return sw_err_wrap(err, "restore a snapshot of %zu bytes", len);
    }
    s->owns_view = true;
    *out = s;
    return 0;
}

int store_load(struct store **out, const void *data, size_t len, struct sw_err *err)
{
    return new_store(out, data, len, false, err);
}

int store_check(const void *data, size_t len, struct sw_err *err)
{
    struct store *s = NULL;
    int r = new_store(&s, data, len, true, err);

    store_free(s);
    return r;
}

void store_swap(struct store *s, struct store *loaded)
{
    struct store was = *s;

    s->db = loaded->db;
    s->st = loaded->st;
    s->pending = NULL;
    loaded->db = was.db;
    loaded->st = was.st;
    loaded->pending = was.pending;
    view_swap(s->view, loaded->view);
    view_told_reset(s->view);
}

int store_restore(struct store *s, const void *data, size_t len, struct sw_err *err)
{
    struct store *loaded = NULL;
    int r = store_load(&loaded, data, len, err);

    if (loaded != NULL)
        store_swap(s, loaded);
    store_free(loaded);
    return r;
}

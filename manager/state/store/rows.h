/* SPDX-License-Identifier: Apache-2.0
 * rows.h - one object to its rows. */
#ifndef SWARM_MANAGER_STATE_STORE_ROWS_H
#define SWARM_MANAGER_STATE_STORE_ROWS_H

#include "manager/state/store/schema.h"

/* Each returns SQLITE_DONE, SQLITE_CONSTRAINT (or an extended code of it) with @what naming what is
 * double, or another SQLite code. */
struct rows {
    sqlite3 *db;
    struct statements *st;
    const char *what;      /* set on SQLITE_CONSTRAINT: "address", "port", ... */
    struct sw_map changed; /* keys of the tasks whose addresses this transaction has changed */
    struct sw_map
        created; /* hash of the id -> the id of a task that this transaction has created */
};

/** rows_fini() - at the end of the transaction. */
void rows_fini(struct rows *r);

/* For all kinds except tasks. The column "data" of a resource stays empty. */
[[nodiscard]] int rows_write(struct rows *r, enum view_kind kind, const void *msg, bool create);
[[nodiscard]] int rows_delete(struct rows *r, enum view_kind kind, uint64_t key);

/* A task has rows only for its addresses. @stored is the task before this transaction. */
[[nodiscard]] int rows_create_task(struct rows *r, const struct view *v, const Swarm__V1__Task *t);
[[nodiscard]] int rows_update_task(struct rows *r, const Swarm__V1__Task *stored,
                                   const Swarm__V1__Task *t);
/** rows_end_task() - release the addresses of a task that has ended. It stays in the view. */
[[nodiscard]] int rows_end_task(struct rows *r, const Swarm__V1__Task *stored);
[[nodiscard]] int rows_delete_task(struct rows *r, const Swarm__V1__Task *stored);
/** rows_task_addresses() - how many addresses @t holds; none once it has ended. */
size_t rows_task_addresses(const Swarm__V1__Task *t);

/** rows_decode() - the object in the current row of schema_select_objects(). @out: returned, release
 * with pb_free(). Return: 0; SW_E_PROTOCOL; SW_E_CORRUPT; -ENOMEM. */
[[nodiscard]] int rows_decode(enum view_kind kind, sqlite3_stmt *stmt, void **out,
                              struct sw_err *err);
[[nodiscard]] int rows_step(sqlite3_stmt *s); /* step and reset */

#endif

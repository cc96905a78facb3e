/* SPDX-License-Identifier: Apache-2.0
 * schema.h - tables and prepared statements of the store. */
#ifndef SWARM_MANAGER_STATE_STORE_SCHEMA_H
#define SWARM_MANAGER_STATE_STORE_SCHEMA_H

#include <sqlite3.h>

#include "common/base/err.h"
#include "manager/view/view.h"

#define STORE_FORMAT         1
#define STORE_APPLICATION_ID 0x5357524d /* "SWRM" */

struct statements {
    sqlite3_stmt *begin, *commit, *rollback;
    sqlite3_stmt *insert[VIEW_KINDS], *update[VIEW_KINDS], *erase[VIEW_KINDS]; /* not for tasks */
    sqlite3_stmt *claim_addr, *release_addrs;
    sqlite3_stmt *claim_port, *release_ports;
    sqlite3_stmt *claim_vni, *release_vni;
};

[[nodiscard]] int schema_create(sqlite3 *db, struct sw_err *err);
[[nodiscard]] int schema_check(sqlite3 *db, struct sw_err *err); /* is this a database of ours? */
[[nodiscard]] int schema_prepare(sqlite3 *db, struct statements *st, struct sw_err *err);
void schema_finalize(struct statements *st);

/** schema_table() - the name of the table that holds objects of @kind. */
const char *schema_table(enum view_kind kind);
/** schema_select_objects() - a query for all objects of @kind in order of keys; see rows_decode().
 * @out: returned, release with sqlite3_finalize(). Return: 0; SW_E_INTERNAL. */
[[nodiscard]] int schema_select_objects(sqlite3 *db, enum view_kind kind, sqlite3_stmt **out,
                                        struct sw_err *err);

#endif

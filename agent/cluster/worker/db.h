/* SPDX-License-Identifier: Apache-2.0
 * db.h - the table "tasks" of the node's database: each assigned task with its last status and its
 * container. Private to the folder and to the migration. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_DB_H
#define SWARM_AGENT_CLUSTER_WORKER_DB_H

#include <stdint.h>

#include "agent/container/db.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct db {
    sqlite3 *sql;
    sqlite3_stmt *put, *status, *container, *erase, *all;
};

/** db_open() - @sql: borrowed. */
[[nodiscard]] int db_open(struct db *db, sqlite3 *sql, struct sw_err *err);
void db_close(struct db *db);
[[nodiscard]] int db_put(struct db *db, const Swarm__V1__AssignedTask *t);
[[nodiscard]] int db_status(struct db *db, uint64_t key, const Swarm__V1__TaskStatus *s);
/** db_container() - fails also when there was no room for the task itself. */
[[nodiscard]] int db_container(struct db *db, uint64_t key, const char *container_id,
                               const char *image_id);
[[nodiscard]] int db_erase(struct db *db, uint64_t key);
/** db_each() - every row; assigned and status are owned by the visitor; status may be NULL. */
[[nodiscard]] int db_each(struct db *db,
                          void (*visit)(void *arg, Swarm__V1__AssignedTask *t,
                                        Swarm__V1__TaskStatus *s, const char *container_id,
                                        const char *image_id),
                          void *arg, struct sw_err *err);

#endif
